"""How a PostgreSQLLogin is provisioned."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from hooks.account.facts import Provision
from hooks.account.provisioning import KindStatus, Provisioning
from hooks.account.session import AccountSession
from hooks.account.spec import Config
from hooks.core import manifests
from hooks.core.decision import Act
from hooks.core.manifests import Manifest
from hooks.login import privileges
from hooks.login.facts import LoginFacts, refresh
from hooks.login.gates import PROVISIONING_GATES, owns_database
from hooks.login.status import fields


@dataclass(frozen=True)
class LoginProvisioning(Provisioning[LoginFacts]):
    """An account with privileges in a Tenant's database."""

    config: Config
    gates = PROVISIONING_GATES

    def urgent(self, facts: LoginFacts) -> Iterable[Act[Provision]]:
        return privileges.urgent(facts)

    def refresh(self, facts: LoginFacts, session: AccountSession) -> LoginFacts:
        return refresh(facts, session)

    def owns_database(self, facts: LoginFacts) -> bool:
        return owns_database(facts)

    def kv_path(self, parent: Manifest) -> str:
        tenant = manifests.spec_text(parent, "tenantRef") or ""
        return self.config.kv_path(manifests.namespace(parent), tenant, manifests.name(parent))

    def status(self, facts: LoginFacts) -> KindStatus:
        return KindStatus(fields(facts), privileges.conditions(facts), privileges.recheck(facts))
