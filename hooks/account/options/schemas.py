"""The annotation schemas of a Tenant, with which its logins' search paths are compared too."""

import re

from hooks.core.options import PREFIX
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

SCHEMAS = f"{PREFIX}schemas"

_MAX_SCHEMAS = 64


def parse_schemas(text: str) -> tuple[str, ...]:
    """Parse the names, which keep their case. Each ValueError names the fix."""
    entries = [entry.strip() for entry in re.split("[,\n]", text)]
    names = [entry for entry in entries if entry]
    for number, name in enumerate(names, start=1):
        if not re.fullmatch("[A-Za-z0-9_][A-Za-z0-9_-]{0,62}", name):
            raise ValueError(
                f"write entry {number} with up to 63 letters, digits, underscores and hyphens, and"
                " separate entries with commas"
            )
        if name.startswith("pg_") or name == "information_schema":
            raise ValueError(f"remove {name}, which is reserved by PostgreSQL")
    if len(set(names)) > _MAX_SCHEMAS:
        raise ValueError(f"list at most {_MAX_SCHEMAS} schemas")
    return tuple(sorted(set(names)))


def listed_schemas(tenant: Manifest) -> tuple[str, ...]:
    """Return the schemas that a Tenant lists; none while its annotation is invalid."""
    try:
        return parse_schemas(manifests.annotations(tenant).get(SCHEMAS, ""))
    except ValueError:
        return ()
