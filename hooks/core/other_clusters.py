"""The cautions that precede advice to take over or destroy what another cluster may be using.

They say "may", because what a lost cluster has left behind looks the same.
"""

from hooks.core.messages import sentences

PAGE = "docs/operate/clusters.md"
_DATABASE_NAMES = "namespace or Tenant name, database and role"


def database_caution(subject: str) -> str:
    """Word the caution for a database or its roles; `subject` is a name or a pronoun."""
    return _caution(subject, _DATABASE_NAMES)


def path_caution(subject: str) -> str:
    """Word the caution for a path in OpenBao."""
    return _caution(subject, "OPENBAO_BASE_PATH")


def _caution(subject: str, names: str) -> str:
    return sentences(
        f"another cluster may be using {subject}",
        f"a separate environment needs its own {names}: see {PAGE}",
    )
