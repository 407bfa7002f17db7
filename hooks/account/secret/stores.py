"""Choose the store of an ExternalSecret.

The default is the store that `hooks onboard` creates. A store named `openbao` is kept where an
ExternalSecret already refers to it, and used where it is the only SecretStore in the namespace.
"""

from hooks.account.spec import AccountSpec
from hooks.clients import Resource, Services
from hooks.shared.manifests import Manifest

DEFAULT = "database-hooks"
OPENBAO = "openbao"

_STORES = Resource("external-secrets.io", "v1", "secretstores")


def choose(spec: AccountSpec, external: Manifest | None, services: Services) -> str:
    """Return the name of the store; the stores are read only if there is no ExternalSecret."""
    if spec.config.store_name:
        return spec.config.store_name
    if external is not None:
        named = ((external.get("spec") or {}).get("secretStoreRef") or {}).get("name")
        return OPENBAO if named == OPENBAO else DEFAULT
    if spec.config.store_kind != "SecretStore":
        return DEFAULT

    def exists(name: str) -> bool:
        return services.kubernetes.get(_STORES, name, spec.identity.namespace) is not None

    return OPENBAO if not exists(DEFAULT) and exists(OPENBAO) else DEFAULT
