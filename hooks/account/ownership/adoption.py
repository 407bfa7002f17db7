"""The adoption steps, and the advice that names them in a status."""

from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Literal, get_args

from hooks.account.credential import refill
from hooks.account.facts import AccountFacts
from hooks.account.spec import Fix
from hooks.clients import Credentials, Row
from hooks.core import messages
from hooks.core.errors import EffectError, Remedy
from hooks.core.reads import Absent, Unread

StepName = Literal[
    "retained",
    "moved",
    "restored",
    "instance",
    "refill",
    "revert",
    "credential",
    "lost",
    "imported",
]
STEP_NAMES: tuple[StepName, ...] = get_args(StepName)

_CONDITIONS: Mapping[StepName, str] = {
    "retained": "if this {noun} should take over the {asset}",
    "moved": "if this Tenant replaces that Tenant",
    "restored": "if it was restored from a dump",
    "instance": "if it is the same server",
    "refill": "to store the Secret's password in OpenBao",
    "revert": "to set the restored password on the role",
    "credential": "to generate a new password if a dry run finds none to keep",
    "lost": "to start over with an empty database",
}
_EFFECTS: Mapping[StepName, str] = {
    "refill": "an adoption stores the Secret's password in OpenBao",
    "revert": "an adoption sets the restored password on the role",
    "credential": "an adoption generates a new password if a dry run finds none to keep",
    "lost": "an adoption starts over with an empty database",
}


def advice(steps: Collection[StepName], command: str, noun: str, asset: str) -> Fix:
    """Advise the command that applies these steps, and state what each of them assumes."""
    ordered = [step for step in STEP_NAMES if step in steps]
    # Beside a step that has a precondition, what the others change is a caution.
    leading = [step for step in ordered if step not in _EFFECTS] or ordered
    cautions = [_EFFECTS[step] for step in ordered if step not in leading]
    conditions = " and ".join(_CONDITIONS[step] for step in leading).format(noun=noun, asset=asset)
    run = f"{conditions}, run {command} --apply {','.join(ordered)}"
    return Fix(messages.sentences(*cautions, run), Remedy.ADOPT)


def command_for(facts: AccountFacts, tenant: str) -> str:
    """Return the dry run for a Tenant in the account's namespace."""
    return messages.adopt_tenant_command(facts.spec.identity.namespace, tenant)


def password_steps(
    row: Row, credential: object, candidate: Credentials | EffectError | Absent | Unread
) -> list[StepName]:
    """Return the step that gives OpenBao a password for the account, if it needs one."""
    # A Secret that could not be tested may still work.
    if isinstance(candidate, Credentials | EffectError):
        return ["refill"]
    if not (isinstance(credential, EffectError) or refill.usable(credential, row)):
        return ["credential"]
    return ["revert"] if isinstance(credential, refill.Outdated) else []


def with_advice(facts: AccountFacts, **fixes: Fix) -> AccountFacts:
    """Replace the default advice for these cases."""
    return replace(facts, spec=replace(facts.spec, recovery=replace(facts.spec.recovery, **fixes)))
