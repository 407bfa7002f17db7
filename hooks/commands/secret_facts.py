"""What a Tenant or login and its ExternalSecret show about their Secret, which is not read.

The plugin cannot import `hooks.account`, so tests compare these results with what that renders.
"""

from datetime import datetime

from hooks.commands import kinds
from hooks.shared import manifests
from hooks.shared.manifests import Manifest


def child_name(account: Manifest) -> str:
    """Return the name of the ExternalSecret of a Tenant or login."""
    name = manifests.name(account)
    if account["kind"] == kinds.LOGIN.name:
        return f"{name}-login"
    return f"{manifests.spec_text(account, 'instanceRef')}-{name}-postgresql"


def secret_name(account: Manifest) -> str:
    """Return the Secret's name from the spec, because the status lacks it during a Conflict."""
    return section(account, "spec", "credential").get("secretName") or child_name(account)


def target_name(external: Manifest) -> str:
    """Return the name of the Secret that any ExternalSecret writes."""
    return section(external, "spec", "target").get("name") or manifests.name(external)


def stored_at(child: Manifest) -> datetime | None:
    """Return when the vault stored the credential, in whole seconds like the times of Kubernetes.

    Unlike the times of the Secret and of its refresh, this changes only with the credential.
    """
    _, _, created = manifests.annotations(child).get("force-sync", "").partition(" ")
    stored = manifests.timestamp(created) if created.endswith("Z") else None
    return stored.replace(microsecond=0) if stored else None


def templates(child: Manifest) -> dict[str, str]:
    """Return the template of each key of the Secret."""
    return section(child, "spec", "target", "template", "data")


def keys_with(child: Manifest, field: str) -> set[str]:
    """Return the keys of the Secret that contain the credential's `username` or `password`."""
    return {key for key, template in templates(child).items() if "{{ ." + field in template}


def is_rotating(child: Manifest) -> bool:
    """Return whether the username can change; only then is the credential read as a whole."""
    return bool(section(child, "spec").get("dataFrom"))


def section(value: object, *keys: str) -> Manifest:
    """Return a nested mapping; it is empty if the object is missing or was not read."""
    for key in keys:
        value = value.get(key) if isinstance(value, dict) else None
    return value if isinstance(value, dict) else {}
