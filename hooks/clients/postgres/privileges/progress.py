"""Follow a round of revokes, whose result is needed even if it fails."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from hooks.clients.postgres.privileges.plan import Step


@dataclass(slots=True)
class Progress:
    """What the plans of a round have shown so far.

    Attributes:
        before_first: is called once, when there is something to revoke, and before that is done.
        revoked: the objects on which the role has lost a privilege: those that left the plan.
    """

    before_first: Callable[[], None] = lambda: None
    revoked: set[str] = field(default_factory=set)
    _planned: set[str] | None = None

    def observe(self, steps: Sequence[Step]) -> None:
        """Take note of a plan before it is executed."""
        if self._planned is None and not steps:
            return
        if self._planned is None:
            self.before_first()
        planned = {step.revokes_on for step in steps if step.revokes_on}
        self.revoked |= (self._planned or set()) - planned
        self._planned = planned
