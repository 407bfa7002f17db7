"""Adopt Tenants one after another. A Tenant that fails does not stop the others."""

import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from hooks import wiring
from hooks.clients import Services
from hooks.core.deadline import Deadline
from hooks.core.errors import EffectError
from hooks.settings import Settings
from hooks.tenant.adopt import Busy, Choices, Plan, StepName, Target, adopt, assess, failure

_ATTEMPTS = 20
_PAUSE_SECONDS = 0.5


@dataclass(frozen=True, slots=True)
class Adopter:
    """One run of `hooks adopt`.

    Attributes:
        connect: returns the clients of the external systems, for one deadline.
        approved: the steps in --apply; empty in a dry run.
        is_interrupted: returns whether the user has left, so that no further Tenant is begun.
    """

    settings: Settings
    connect: Callable[[Deadline], Services]
    approved: frozenset[StepName]
    choices: Choices
    is_interrupted: Callable[[], bool]

    def services(self, seconds: float | None = None) -> Services:
        """Return the clients with a new deadline, by default that of one request."""
        return self.connect(Deadline(seconds or self.settings.request_seconds))

    def adopt(self, targets: Sequence[Target], *, by_name: bool = False) -> dict[Target, Plan]:
        """Apply the approved steps, and return the plans.

        Args:
            targets: the Tenants to adopt, each with its logins.
            by_name: the administrator has named the Tenant, so it is never skipped.
        """
        config = wiring.tenant_config(self.settings)
        assessed = {}
        for target, plan in self._adopt_unlocked(targets).items():
            with_risks = assess(plan, self.services(), config, target, self.approved)
            assessed[target] = with_risks.skipping(self.approved, only_logins=by_name)
        return assessed

    def _adopt_unlocked(self, targets: Sequence[Target]) -> dict[Target, Plan]:
        """Adopt each Tenant, and return later to those that a sync has locked."""
        config = wiring.tenant_config(self.settings)
        plans = {}
        for attempt in range(_ATTEMPTS):
            if attempt and targets:
                time.sleep(_PAUSE_SECONDS)  # noqa: TID251  nothing signals the release of a lock
            locked = []
            for each in targets:
                if self.is_interrupted():
                    raise KeyboardInterrupt
                try:
                    plans[each] = adopt(self.services(), config, each, self.approved, self.choices)
                except EffectError as error:
                    plans[each] = failure(self.services(), each, error)
                    if isinstance(error, Busy):
                        locked.append(each)
            targets = locked
        return plans
