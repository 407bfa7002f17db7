"""The test environment for PostgreSQLLogins."""

from __future__ import annotations

import base64

import psycopg

from hooks.core import manifests
from hooks.core.contract import Response
from hooks.core.manifests import Manifest
from hooks_demo.servers.postgres import Credentials
from metalocal.cluster.kinds import SECRET
from tests.builders import merged
from tests.tenant.environment import TenantEnvironment
from tests.tenant.world import LOGINS, NAMESPACE


class LoginEnvironment(TenantEnvironment):
    """An environment in which each test has a Tenant and its logins."""

    def create_ready_login(self, name: str = "reader", **spec: object) -> Manifest:
        """Create a login and bring it to Ready."""
        self.make_login(name, **spec)
        made = self.settle_login(name)
        assert self.login_status(name)[0] == "Ready", self.login_status(name)
        return made

    def settle_login(self, name: str = "reader") -> Manifest:
        return self.settle(name, kind=LOGINS)

    def sync_login(self, name: str = "reader") -> Response:
        return self.sync(name, kind=LOGINS)

    def change(self, name: str, **spec: object) -> None:
        self.cluster.replace(merged(self.get(LOGINS, name, NAMESPACE), {"spec": spec}))

    def request_deletion(self, name: str = "reader") -> None:
        self.cluster.delete(LOGINS, NAMESPACE, name)

    def delete_login(self, name: str = "reader") -> None:
        """Delete a login and finalize it."""
        self.request_deletion(name)
        left = self.settle_login(name)
        assert left == {}, manifests.condition(left, "Ready")

    def login_status(self, name: str) -> tuple[str, str]:
        """Reconcile a login, and return the reason and message of Ready."""
        ready = manifests.condition(self.settle_login(name), "Ready")
        return ready["reason"], ready["message"]

    def secret_of(self, name: str) -> dict[str, str]:
        data = self.get(SECRET, f"{name}-login", NAMESPACE)["data"]
        return {key: base64.b64decode(text).decode() for key, text in data.items()}

    def credentials_of(self, name: str) -> Credentials:
        secret = self.secret_of(name)
        return Credentials(secret["username"], secret["password"])

    def registered(self) -> list[object]:
        """Return the rows of the Tenant's logins, to the last byte."""
        query = (
            "SELECT to_jsonb(l)::text FROM tenant_registry.login l"
            " WHERE database_name = %s ORDER BY uid"
        )
        return self.asked(query, self.name)

    def left_of_logins(self) -> set[str]:
        """Return what remains of the Tenant's logins."""
        roles = "SELECT rolname FROM pg_roles WHERE rolname = ANY(%s)"
        names = [f"{self.name}_{name}" for name in ("reader", "worker")]
        path = f"{self.path}/reader"
        found = {"role"} if self.asked(roles, names) else set()
        found |= {"row"} if self.registered() else set()
        found |= {"credential"} if self.services().credentials.read(path) else set()
        return found


def may(session: psycopg.Connection, *statements: str) -> str:
    """Return 'yes', or the SQLSTATE of the first statement that fails."""
    try:
        for statement in statements:
            session.execute(statement.encode())
    except psycopg.Error as error:
        return error.sqlstate or "lost"
    return "yes"
