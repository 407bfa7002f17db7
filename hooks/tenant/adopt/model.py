"""The steps and the plan of an adoption."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Literal, get_args

from hooks.clients import Credentials, Row, SessionInfo
from hooks.clients.postgres.adoption import Dependent, Owner
from hooks.clients.postgres.challenge import Challenge
from hooks.core.errors import EffectError

StepName = Literal["retained", "moved", "restored", "instance", "credential", "lost", "imported"]
STEP_NAMES: tuple[StepName, ...] = get_args(StepName)


@dataclass(frozen=True, slots=True)
class Choices:
    """The values of --password-stdin and --keep-connect; None if not specified."""

    password: str | None = field(default=None, repr=False)
    keep_connect: frozenset[str] | None = None


@dataclass(frozen=True, slots=True)
class Findings:
    """What a plan is based on, in addition to the facts of a sync.

    Attributes:
        can_record_salt: the registry is migrated.
        probe: the result of logging in to an unregistered database.
        verified: the credentials that the server accepted, with their verifier's salt.
    """

    choices: Choices = field(default_factory=Choices)
    owner: Owner | None = None
    dependents: tuple[Dependent, ...] = ()
    can_record_salt: bool = True
    challenge: Challenge | EffectError | None = None
    probe: SessionInfo | EffectError | None = None
    verified: Credentials | None = None


@dataclass(frozen=True, slots=True)
class Step:
    """A change that an administrator approves by passing its name to --apply."""

    word: StepName
    description: str


@dataclass(frozen=True, slots=True)
class Plan:
    """What an adoption would do.

    Attributes:
        problems: what must be fixed first. A plan with problems has no steps.
        steps: empty if the Tenant matches its ownership records.
        row, former: the registry row to write, and the one that it replaces.
        logins: the roles of PostgreSQLLogins whose OIDs have changed.
        login_slots: the rows of PostgreSQLLogins, with the new OIDs of the roles that rotation
            alternates between.
        keep: the roles that are granted the database privileges that PUBLIC loses.
        verified: existing credentials to store in OpenBao.
        notes: side effects to report.
    """

    problems: tuple[str, ...] = ()
    steps: tuple[Step, ...] = ()
    row: Row | None = None
    former: Row | None = None
    logins: tuple[str, ...] = ()
    login_slots: tuple[Row, ...] = ()
    keep: tuple[str, ...] = ()
    verified: Credentials | None = None
    notes: tuple[str, ...] = ()

    def has_step(self, *words: StepName) -> bool:
        """Return whether any of these steps is required."""
        return any(step.word in words for step in self.steps)

    def unapproved(self, approved: frozenset[StepName]) -> list[StepName]:
        """Return the required steps that were not approved."""
        if "restored" in approved:  # earlier releases imported with `restored,credential`
            approved |= {"imported"}
        return [word for word in STEP_NAMES if self.has_step(word) and word not in approved]
