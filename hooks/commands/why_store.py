"""What `hooks why` adds about the store of a Secret that is not projected.

The controller may not read OpenBao's roles and policies, so an administrator gets the commands.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from shlex import quote

from hooks.account.spec import login_child_name
from hooks.clients import EXTERNAL_SECRETS, Kubernetes
from hooks.commands import kinds, onboard
from hooks.core import messages
from hooks.core.conditions import READY
from hooks.core.errors import Remedy, read_or_error
from hooks.diagnosis import Diagnosis, kubectl
from hooks.settings import Settings
from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks.tenant.spec import child_name

_CLUSTER_STORE = "ClusterSecretStore"
_RETRY = (
    "after a repair, External Secrets can take seven minutes to try again: see"
    " docs/operate/troubleshooting.md#the-secret-is-not-updated-after-a-repair"
)


def with_store(
    why: Diagnosis, manifest: Manifest, kubernetes: Kubernetes, settings: Settings | None
) -> Diagnosis:
    """Report a missing store, and list the commands, first the one that shows the cause.

    `settings` are those of the controller, or None outside its Pod.
    """
    if why.next_step() is not Remedy.INSPECT_STORE:
        return why
    namespace = manifests.namespace(manifest)
    child_name = _child_name(manifest)
    child = read_or_error(lambda: kubernetes.get(EXTERNAL_SECRETS, child_name, namespace))
    short = kinds.BY_NAME[manifest["kind"]].short
    describe_parent = f"{kubectl(manifest)} describe {short} {manifests.name(manifest)}"
    describe_child = f"{kubectl(manifest)} describe externalsecret {child_name}"
    # If Metacontroller cannot create or update the child, the cause is in the parent's Events.
    if child is None:
        return replace(why, commands=(describe_parent, messages.RUN_CHECK))
    state = manifests.condition(child, READY).get("status") if isinstance(child, dict) else None
    describe = (describe_parent, describe_child) if state == "True" else (describe_child,)
    if state != "True":
        why = replace(why, details={**why.details, "retry": _RETRY})
    reference = _section(child, "spec", "secretStoreRef")
    kind = reference.get("kind")
    name = str(reference.get("name") or "")
    general = (messages.EXTERNAL_SECRETS_LOG, messages.RUN_CHECK)
    if kind not in ("SecretStore", _CLUSTER_STORE) or not name:
        return replace(why, commands=(*describe, *general))
    is_shared = kind == _CLUSTER_STORE
    resource = replace(EXTERNAL_SECRETS, plural=f"{kind.lower()}s")
    store = read_or_error(lambda: kubernetes.get(resource, name, "" if is_shared else namespace))
    if store is None:
        fix = "see docs/start/openbao.md#secret-stores"
        missing = {"secretStore": f"{kind} {name} does not exist: {fix}"}
        why = replace(why, details={**why.details, **missing})
    if is_shared:
        show_store = f"kubectl describe clustersecretstore {quote(name)}"
        return replace(why, commands=(*describe, show_store, *general, *_checks(store, settings)))
    show_store = f"{kubectl(manifest)} get secretstore"
    create_store = f"{messages.PLUGIN} onboard {namespace}  # if there is none; prints a script"
    return replace(why, commands=(*describe, show_store, create_store, *general))


def _child_name(manifest: Manifest) -> str:
    name = manifests.name(manifest)
    instance = manifests.spec_text(manifest, "instanceRef")
    return child_name(instance, name) if instance else login_child_name(name)


def _checks(store: object, settings: Settings | None) -> Iterator[str]:
    """Yield the commands for the role of a store or, if it was not read, for the default role."""
    vault = _section(store, "spec", "provider", "vault")
    if login := _section(vault, "auth", "kubernetes"):
        mount = login.get("mountPath") or "kubernetes"
        role = login.get("role")
        namespace = vault.get("namespace")
    elif settings is not None and not isinstance(store, dict):
        mount = onboard.auth_mount(settings)
        role = onboard.all_namespaces_role(settings)
        namespace = settings.openbao_namespace
    else:
        return
    option = f" -namespace={quote(namespace)}" if namespace else ""
    path = quote(f"auth/{mount}/role/{role}")
    yield f"bao read{option} {path}"
    policy = f"bao read{option} -field=token_policies {path} | tr -d '[]'"
    yield f'bao policy read{option} "$({policy})"'
    accessor = f"bao read{option} -field=accessor {quote(f'sys/auth/{mount}')}"
    yield f"{accessor}  # the policy must contain this"
    if settings is not None:
        yield f"{messages.PLUGIN} onboard --all-namespaces  # prints a script that repairs both"


def _section(value: object, *keys: str) -> Manifest:
    """Return a nested mapping; it is empty if the object is missing or was not read."""
    for key in keys:
        value = value.get(key) if isinstance(value, dict) else None
    return value if isinstance(value, dict) else {}
