"""The steps and the plan of an adoption."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Literal

from hooks.account.adoption import STEP_NAMES, StepName
from hooks.clients import Credentials, Role, Row, SessionInfo, StoredCredential
from hooks.clients.postgres.adoption import Dependent, Owner
from hooks.clients.postgres.challenge import Challenge
from hooks.core.errors import EffectError
from hooks.core.manifests import Manifest

LoginState = Literal[
    "nothing to adopt", "no object", "new", "being deleted", "waits for its Tenant"
]
"""Why a login has no steps. A sync creates the role of a `new` one."""


@dataclass(frozen=True, slots=True)
class Choices:
    """The values of --password-stdin and --keep-connect; None if not specified.

    Attributes:
        new_password: `credential` was approved instead of `refill`.
    """

    password: str | None = field(default=None, repr=False)
    keep_connect: frozenset[str] | None = None
    new_password: bool = False


@dataclass(frozen=True, slots=True)
class Findings:
    """What a plan is based on, in addition to the facts of a sync.

    Attributes:
        owner_role: the owner's attributes, if it is not the role in the spec.
        can_record_salt: the registry is migrated.
        previous_credential: what OpenBao holds for the Tenant that `moved` replaces.
        probe: the result of logging in to an unregistered database.
        verified: the credentials that the server accepted, with their verifier's salt.
        is_from_secret: those are the Secret's, because OpenBao has none.
        obstacle: why the Secret's password could not be tested.
    """

    choices: Choices = field(default_factory=Choices)
    owner: Owner | None = None
    owner_role: Role | None = None
    dependents: tuple[Dependent, ...] = ()
    can_record_salt: bool = True
    previous_credential: StoredCredential | EffectError | None = None
    challenge: Challenge | EffectError | None = None
    probe: SessionInfo | EffectError | None = None
    verified: Credentials | None = None
    is_from_secret: bool = False
    obstacle: str | None = None


@dataclass(frozen=True, slots=True)
class Step:
    """A change that an administrator approves by passing its name to --apply."""

    name: StepName
    description: str

    @classmethod
    def for_password(cls, name: StepName, stored: StoredCredential | None) -> Step:
        """Describe the step `refill` or `credential`, given what OpenBao holds."""
        if name == "refill":
            return cls(name, "store the Secret's password, which logs in, in OpenBao")
        if stored and stored.version:
            return cls(
                name,
                "generate a new password; to keep an earlier one, restore its version instead, as"
                " in docs/operate/credentials.md#restore-a-credential",
            )
        return cls(name, "generate a new password")


class Approvable:
    """The steps of one object, which are applied together or not at all."""

    __slots__ = ()
    steps: tuple[Step, ...]

    def has_step(self, *names: StepName) -> bool:
        """Return whether any of these steps is required."""
        return any(step.name in names for step in self.steps)

    def unapproved(self, approved: frozenset[StepName]) -> list[StepName]:
        """Return the required steps that were not approved."""
        if "restored" in approved:  # earlier releases imported with `restored,credential`
            approved |= {"imported"}
        return [name for name in STEP_NAMES if self.has_step(name) and name not in approved]


@dataclass(frozen=True, slots=True)
class LoginPlan(Approvable):
    """What an adoption would do for a PostgreSQLLogin.

    Attributes:
        former, row: its registry row, before and after; None if it has none.
        state: reported if it has neither steps nor problems.
        stored, owner: what OpenBao holds, and the ownership metadata to write there.
        verified: existing credentials to store in OpenBao.
        uid, restored_external_secret: as for a Tenant.
    """

    name: str
    former: Row | None = None
    row: Row | None = None
    steps: tuple[Step, ...] = ()
    problems: tuple[str, ...] = ()
    state: LoginState = "nothing to adopt"
    stored: StoredCredential | None = None
    owner: Mapping[str, str] = field(default_factory=dict)
    verified: Credentials | None = None
    uid: str = ""
    restored_external_secret: Manifest | None = None

    def failed(self, *problems: str) -> LoginPlan:
        """Return the plan with these problems instead of its steps."""
        return replace(self, steps=(), problems=problems)


@dataclass(frozen=True, slots=True)
class Plan(Approvable):
    """What an adoption would do for a Tenant.

    Attributes:
        problems: what must be fixed first. A plan with problems has no steps.
        steps: empty if the Tenant matches its ownership records.
        row, former: the registry row to write, and the one that it replaces. None if a preflight
            check failed.
        logins: applied after the Tenant's own steps, each if its steps are approved too.
        keep: the roles that are granted the database privileges that PUBLIC loses.
        verified: existing credentials to store in OpenBao.
        notes: side effects to report.
        uid: that of the object; empty if it does not exist or was not observed.
        restored_external_secret: its ExternalSecret, if that came from a backup and has no owner.
    """

    problems: tuple[str, ...] = ()
    steps: tuple[Step, ...] = ()
    row: Row | None = None
    former: Row | None = None
    logins: tuple[LoginPlan, ...] = ()
    keep: tuple[str, ...] = ()
    verified: Credentials | None = None
    notes: tuple[str, ...] = ()
    uid: str = ""
    restored_external_secret: Manifest | None = None

    @property
    def required(self) -> frozenset[StepName]:
        """The steps of the Tenant and of its logins."""
        parts: tuple[Approvable, ...] = (self, *self.logins)
        return frozenset(step.name for part in parts for step in part.steps)

    def is_complete(self, approved: frozenset[StepName]) -> bool:
        """Return whether nothing failed and, unless this is a dry run, nothing was left out."""
        parts: tuple[Plan | LoginPlan, ...] = (self, *self.logins)
        return not any(each.problems or (approved and each.unapproved(approved)) for each in parts)


def another_owner(path: str, noun: str) -> str:
    """Return the problem of a credential whose metadata names another object."""
    return (
        f"OpenBao path {path} has another owner: if the credential is this {noun}'s, restore its"
        " metadata, as in docs/operate/credentials.md#ownership-metadata; if it is unused, run"
        " bao kv metadata delete, which destroys all versions"
    )
