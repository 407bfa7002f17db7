"""The interface through which the shared code provisions a Tenant or a PostgreSQLLogin."""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import Protocol

from hooks.account.facts import Provision
from hooks.account.gates import F
from hooks.account.session import AccountSession
from hooks.core.conditions import Condition
from hooks.core.decision import Act, Gate
from hooks.core.manifests import Manifest

Conditions = dict[str, Condition | None]
"""By type. None removes a condition, and a type that is left out stays as it is."""


@dataclass(frozen=True, slots=True)
class KindStatus:
    """What a kind adds to the response of a sync.

    Attributes:
        fields: of the status.
        conditions: other than Ready.
        recheck: the most seconds until the next sync of a Ready object.
    """

    fields: Manifest
    conditions: Conditions = field(default_factory=dict)
    recheck: float = math.inf


class Provisioning(Protocol[F]):
    """What differs between the kinds that have an account; F is the kind's facts."""

    @property
    def gates(self) -> Sequence[Gate[F, Provision]]:
        """The checks in order, each of which can request an action."""

    def urgent(self, facts: F) -> Iterable[Act[Provision]]:
        """Yield actions that run even if a gate is unmet or another action fails.

        It cannot rely on the gates, and must verify ownership itself.
        """

    def refresh(self, facts: F, session: AccountSession) -> F:
        """Observe again after the last action."""

    def owns_database(self, facts: F) -> bool:
        """Return whether the ownership of the account's database is verified."""

    def kv_path(self, parent: Manifest) -> str:
        """Return the path of an object's credential, even if its spec is invalid."""

    def status(self, facts: F) -> KindStatus:
        """Return the kind's part of the status."""
