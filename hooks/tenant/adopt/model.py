"""The steps and the plan of an adoption."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal, get_args

from hooks.clients import Row

Word = Literal["retained", "moved", "restored", "instance", "credential", "lost"]
WORDS: tuple[Word, ...] = get_args(Word)


@dataclass(frozen=True, slots=True)
class Step:
    """A change that an administrator approves by passing its word to --apply."""

    word: Word
    description: str


@dataclass(frozen=True, slots=True)
class Plan:
    """What an adoption would do.

    Attributes:
        problems: what must be fixed first. A plan with problems has no steps.
        steps: empty if the Tenant matches its ownership records.
        row, former: the registry row to write, and the one that it replaces.
        logins: the roles of PostgreSQLLogins whose OIDs have changed.
        login_slots: the rows of PostgreSQLLogins, with the new OIDs of their rotation slots.
    """

    problems: tuple[str, ...] = ()
    steps: tuple[Step, ...] = ()
    row: Row | None = None
    former: Row | None = None
    logins: tuple[str, ...] = ()
    login_slots: tuple[Row, ...] = ()

    def has_step(self, *words: Word) -> bool:
        """Return whether any of these steps is required."""
        return any(step.word in words for step in self.steps)

    def unapproved(self, approved: frozenset[Word]) -> list[Word]:
        """Return the required steps that were not approved."""
        return [word for word in WORDS if self.has_step(word) and word not in approved]
