"""Advice for a role or database whose recorded OID now has another name."""

from hooks.core.messages import sentences
from hooks.core.text import statement

REUSED_OID_CAUTION = "if the server was restored from a dump, first check whose it is"
"""A restore assigns new OIDs, so a recorded one can belong to another team's object."""


def advise_renaming_back(kind: str, recorded: str, current: str) -> str:
    """Return the problem, the caution and the statement. `kind` is role or database."""
    rename = statement(t"ALTER {kind.upper():q} {current:i} RENAME TO {recorded:i}")
    return sentences(
        f"{kind} {recorded!r} was renamed to {current!r}",
        REUSED_OID_CAUTION,
        f"to rename it back, run {rename}",
    )
