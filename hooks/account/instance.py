"""The gate for the Instance of an account, and how long a new object waits for a dependency."""

from dataclasses import replace

from hooks.account.facts import Observed, Provision
from hooks.account.reasons import DEPENDENCY_UNAVAILABLE, INSTANCE_NOT_READY
from hooks.core.conditions import RECONCILING
from hooks.core.decision import Evidence, Met, Verdict, Wait
from hooks.core.errors import EffectError
from hooks.core.reads import ABSENT, UNREAD

APPLY_SECONDS = 10
"""How long a new object waits for a dependency that may be applied together with it."""
PROGRESS_SECONDS = 300
"""How long it waits for a dependency that is still being reconciled."""


def instance_ready(name: str, facts: Observed) -> Verdict[Provision]:
    """Check the Instance and its server. One that is being deleted still serves its accounts."""
    instance = facts.instance
    subject = f"PostgreSQLInstance {name}"
    if isinstance(instance, EffectError):
        return Wait.on(instance, reason=DEPENDENCY_UNAVAILABLE)
    assert instance is not UNREAD  # noqa: S101  guaranteed by the order of the gates
    if instance is ABSENT:
        message = f"{subject} does not exist: create it, or correct spec.instanceRef"
        return Wait(INSTANCE_NOT_READY, message, evidence=Evidence.OBSTACLE, grace=APPLY_SECONDS)
    if instance.edited:
        message = f"{subject} was edited, and is being checked again"
        return Wait(RECONCILING, message, evidence=Evidence.NONE)
    if not (instance.usable or instance.deleting):
        message = f"{subject} is not Ready: see its status"
        grace = 0 if instance.failed else PROGRESS_SECONDS
        return Wait(INSTANCE_NOT_READY, message, evidence=Evidence.NONE, grace=grace)
    if isinstance(facts.observation, EffectError):
        failed = Wait.on(facts.observation, reason=INSTANCE_NOT_READY, subject=subject)
        return replace(failed, remedy=None)  # the remedy is for the administrator of the Instance
    return Met()
