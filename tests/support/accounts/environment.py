"""The test environment for Tenants: manual changes, and the resulting server state."""

import base64
import json
import uuid
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from typing import Any

import psycopg
from psycopg import sql
from psycopg.conninfo import make_conninfo

from hooks.clients import StoredCredential
from hooks.core.contract import Response
from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks.tenant.hooks import TenantHooks
from hooks_demo.external_secrets import EXTERNAL_SECRET
from hooks_demo.servers.openbao import MOUNT
from hooks_demo.servers.postgres import Credentials
from metalocal.cluster.kinds import SECRET, ApiKind
from tests.support.accounts.controller import (
    INSTANCES,
    LOGINS,
    NAMESPACE,
    TENANTS,
    Controller,
)
from tests.support.accounts.rotation import Account
from tests.support.builders import merged
from tests.support.docs.pages import POSTGRESQL, blocks
from tests.support.postgres.sqlstates import CONNECTION_FAILURE, SUCCEEDED
from tests.support.results import Status

NOTHING: dict[str, Any] = {"row": [], "role": [], "database": [], "credential": None}
"""The snapshot of a Tenant for which nothing has been created."""

BACKING_RESOURCES = {"role", "login", "database", "credential"}
"""The resources of a Ready Tenant in PostgreSQL and OpenBao, other than its registry row."""

ALL_RESOURCES = {"PostgreSQLTenant", "ExternalSecret", "Secret", "row managed"} | BACKING_RESOURCES
"""All resources of a Ready Tenant."""

CLOSE_PUBLIC_SCHEMA = (
    "ALTER SCHEMA public OWNER TO {me}; REVOKE CREATE ON SCHEMA public FROM PUBLIC"
)
"""Makes the schema as it is since PostgreSQL 15, which allows logins."""


class TenantEnvironment(Controller):
    """Each test has one Tenant, named `name`, and its logins."""

    is_rotated = False
    """Whether each account that a test creates as Ready has also rotated twice."""

    is_custom = False
    """Whether each login has access Custom, with its level on schema public."""

    def reset(self) -> None:
        """Empty the namespace, reset the Instance's annotations, and choose an unused name."""
        instance = self.cluster.get(INSTANCES, None, "shared")
        if instance and instance["metadata"].pop("annotations", None):
            self.cluster.replace(instance)
        for kind in (LOGINS, TENANTS, EXTERNAL_SECRET, SECRET):
            for existing in self.cluster.list(kind, NAMESPACE):
                self.remove(kind, existing)
        # The Instance would report the logins of earlier tests, which were not finalized.
        with suppress(psycopg.errors.UndefinedTable):
            disown = "UPDATE tenant_registry.login SET instance_uid = uid WHERE instance_uid = %s"
            self.postgres.sql(disown, [manifests.uid(instance or {}) or None])
        self.name = f"t{uuid.uuid4().hex[:10]}"
        self.effects.clear()
        self.events.take()

    def revoke_predefined_roles(self) -> None:
        """Undo the tests' grants, which the admin role would inherit in later modules."""
        query = """
            SELECT 'REVOKE ' || roleid::regrole || ' FROM ' || member::regrole FROM pg_auth_members
            WHERE roleid::regrole::text ~ '^pg_' AND member::regrole::text ~ 't[0-9a-f]{10}'
        """
        for (statement,) in self.postgres.sql(query):
            self.postgres.sql(statement)

    def create_ready_tenant(self, **spec: object) -> Manifest:
        """Create a Tenant, by default with policy Delete, and reconcile it until it is Ready."""
        self.make_tenant("", **{"deletionPolicy": "Delete", **spec})
        self.settle()
        assert self.reason() == "Ready", self.status()
        if self.is_custom and major_version(self) < 15:  # such tests run on every version
            self.as_superuser(CLOSE_PUBLIC_SCHEMA, database=self.name)
        return self._rotated(Account(self))

    def _rotated(self, account: Account) -> Manifest:
        if self.is_rotated:
            current = account.rotate_twice()
            assert current.name == f"{account.role}_b"
            self.effects.clear()
        return account.manifest()

    # Status

    def reason(self, name: str = "") -> str:
        """Return the reason of Ready; it is "Ready" while that is True, and only then."""
        ready = self.ready(name)
        assert (ready["status"] == "True") == (ready["reason"] == "Ready")
        return str(ready["reason"])

    def status(self) -> Status:
        """Return the Tenant's Ready condition, with its name replaced by NAME."""
        return Status(self.reason(), self.ready()["message"].replace(self.name, "NAME"))

    # Kubernetes

    @property
    def target(self) -> str:
        """The name of the ExternalSecret and of the Secret."""
        return f"shared-{self.name}-postgresql"

    def child(self) -> Manifest:
        return self.get(EXTERNAL_SECRET, self.target, NAMESPACE)

    def secret(self) -> dict[str, str]:
        return self.secret_named(self.target)

    def secret_named(self, name: str) -> dict[str, str]:
        data = self.get(SECRET, name, NAMESPACE)["data"]
        return {key: base64.b64decode(text).decode() for key, text in data.items()}

    def change_secret(self, **values: str) -> None:
        live = self.get(SECRET, self.target, NAMESPACE)
        encoded = {key: base64.b64encode(text.encode()).decode() for key, text in values.items()}
        self.cluster.replace(merged(live, {"data": encoded}))

    def orphan_secret(self, name: str = "") -> None:
        """Delete an ExternalSecret as `kubectl delete --cascade=orphan` does."""
        secret = self.get(SECRET, name or self.target, NAMESPACE)
        self.cluster.replace(merged(secret, {"metadata": {"ownerReferences": None}}))
        self.remove(EXTERNAL_SECRET, self.get(EXTERNAL_SECRET, name or self.target, NAMESPACE))

    def force_spec(self, **spec: object) -> None:
        """Change the spec, bypassing the API server's validation."""
        self.cluster.load(merged(self.tenant(), {"spec": spec}))

    def lose_status(self, **status: object) -> None:
        self.cluster.replace_status({**self.tenant(), "status": status})

    def remove_instance(self) -> None:
        """Delete the Instance without finalizing it."""
        self.remove(INSTANCES, self.get(INSTANCES, "shared"))

    def remove(self, kind: ApiKind, existing: Manifest) -> None:
        """Delete an object without finalizing it."""
        namespace = manifests.namespace(existing) or None
        name = manifests.name(existing)
        existing["metadata"]["finalizers"] = []
        self.cluster.replace(existing)
        if self.cluster.get(kind, namespace, name) is not None:  # it was not being deleted
            self.cluster.delete(kind, namespace, name)

    # OpenBao

    def set_base_path(self, base_path: str) -> None:
        """Run the hooks with another OPENBAO_BASE_PATH."""
        self.config = replace(self.config, base_path=base_path)
        self.tenants = TenantHooks(self.config, self._record_effect)

    @property
    def path(self) -> str:
        return f"{self.base_path}/{NAMESPACE}/{self.name}"

    @property
    def kv(self) -> Any:
        """A KV v2 client with the root token."""
        return self.openbao.client(self.openbao.root_token).secrets.kv.v2

    def credential(self) -> StoredCredential | None:
        return self.services().credentials.read(self.path)

    def put(self, **values: str) -> None:
        """Write a version as `bao kv put` does."""
        self.kv.create_or_update_secret(self.path, values, mount_point=MOUNT)

    def set_ownership(self, **owner: str) -> None:
        """Write the credential's ownership metadata."""
        self.kv.update_metadata(self.path, custom_metadata=owner, mount_point=MOUNT)

    # PostgreSQL

    def owner_credentials(self) -> Credentials:
        """Return the owner's credentials from OpenBao."""
        credential = self.credential()
        assert credential is not None
        assert credential.credentials is not None
        return Credentials(credential.credentials.username, credential.credentials.password)

    @contextmanager
    def session(self, login: Credentials, database: str = "") -> Iterator[psycopg.Connection]:
        """Open a session, by default in the Tenant's database."""
        parameters = self.postgres.parameters(login, database=database or self.name)
        with psycopg.connect(make_conninfo(**parameters), autocommit=True) as connection:
            yield connection

    def as_owner(self, *statements: str, database: str = "") -> None:
        """Run statements as the owner, by default in its database; {me} is the Tenant's name."""
        self._run(self.owner_credentials(), database or self.name, statements)

    def as_superuser(self, *statements: str, database: str = "postgres") -> None:
        """Run statements as the superuser; {me} is the Tenant's name, {aside} another one."""
        self._run(self.postgres.superuser, database, statements)

    def _run(self, login: Credentials, database: str, statements: tuple[str, ...]) -> None:
        names = {"me": sql.Identifier(self.name), "aside": sql.Identifier(f"aside_{self.name}")}
        with self.session(login, database) as connection:
            for statement in statements:
                connection.execute(sql.SQL(statement).format(**names))

    def query_column(self, query: str, *values: object, database: str = "postgres") -> list[object]:
        """Run a query as the superuser, and return its first column."""
        return [row[0] for row in self.postgres.sql(query, values, database=database)]

    def documented_hba_rules(self) -> list[list[str]]:
        """Return the pg_hba.conf lines of each block in the manual."""
        found = [block.text for block in blocks(POSTGRESQL, "text") if "hostssl" in block.text]
        placeholders = {"10.0.0.0/8": "127.0.0.1/32", "hooks_admin": self.postgres.admin.name}
        for place, here in {**placeholders, "orders": self.name}.items():
            found = [text.replace(place, here) for text in found]
        return [text.splitlines() for text in found]

    def set_hba_rules(self, *lines: str) -> None:
        """Replace pg_hba.conf with these lines and one for the superuser, and restart."""
        (file,) = self.query_column("SHOW hba_file")
        own = "host all postgres 127.0.0.1/32 scram-sha-256"
        write = sql.SQL("COPY (SELECT unnest({}::text[])) TO {}").format([own, *lines], file)
        self.postgres.sql(write)
        self.postgres.restart()

    def extensions(self) -> set[object]:
        """Return the extensions in the Tenant's database, except plpgsql."""
        installed = "SELECT extname FROM pg_catalog.pg_extension WHERE extname <> 'plpgsql'"
        return set(self.query_column(installed, database=self.name))

    # Resulting state

    def snapshot(self) -> dict[str, Any]:
        """Return the exact registry rows, role, database and credential of the Tenant's name."""
        row, role, database = self.postgres.sql(
            "SELECT ARRAY(SELECT to_jsonb(t)::text FROM tenant_registry.tenant t"
            " WHERE me IN (name, database_name) ORDER BY uid),"
            " ARRAY(SELECT to_jsonb(a)::text FROM pg_authid a WHERE rolname = me),"
            " ARRAY(SELECT d::text FROM pg_database d WHERE datname = me)"
            " FROM (SELECT %s::text AS me) AS tenant",
            [self.name],
        )[0]
        return {"row": row, "role": role, "database": database, "credential": self.credential()}

    def resources(self) -> set[str]:
        """Return the names of the Tenant's resources that exist."""
        held = self.snapshot()
        found = {what for what in ("role", "database", "credential") if held[what]}
        found |= {f"row {json.loads(row)['state']}" for row in held["row"]}
        found |= {"login" for role in held["role"] if json.loads(role)["rolcanlogin"]}
        for kind in (TENANTS, EXTERNAL_SECRET, SECRET):
            name = self.name if kind == TENANTS else self.target
            found |= {kind.kind} if self.cluster.get(kind, NAMESPACE, name) else set()
        return found

    def comparable_state(self) -> str:
        """Return the Tenant's state without OIDs, times or its name, for comparing two runs."""
        on_server = self.postgres.sql(
            "SELECT ARRAY(SELECT (state, namespace, name, database_name, role_name, kv_path,"
            " secret_name, extensions, opened,"
            " role_oid = (SELECT oid FROM pg_roles WHERE rolname = role_name),"
            " database_oid = (SELECT oid FROM pg_database WHERE datname = database_name))::text"
            " FROM tenant_registry.tenant WHERE name = me),"
            " ARRAY(SELECT (rolcanlogin, rolsuper, rolcreatedb, rolcreaterole, rolconnlimit)::text"
            " FROM pg_roles WHERE rolname = me),"
            " ARRAY(SELECT (pg_get_userbyid(datdba), datallowconn, datconnlimit, datistemplate,"
            " datacl)::text FROM pg_database WHERE datname = me)"
            " FROM (SELECT %s::text AS me) AS tenant",
            [self.name],
        )[0]
        credential = self.credential()
        status = {} if self.is_deleted() else self.tenant()["status"]
        secret = self.cluster.get(SECRET, NAMESPACE, self.target) or {"data": {}}
        seen = (
            on_server,
            sorted(map(str, self.extensions())) if on_server[2] else [],
            credential and (credential.version, credential.lost, credential.owner["tenant-name"]),
            (status.get("phase"), sorted(secret["data"]), len(self.cluster.list(EXTERNAL_SECRET))),
        )
        return repr(seen).replace(self.name, "NAME")

    # PostgreSQLLogins

    def make_login(self, name: str = "reader", **spec: object) -> Manifest:
        level = {"access": "ReadOnly"} if self.is_custom else {}
        return super().make_login(name, **self._as_variant(level | spec))

    def _as_variant(self, spec: Manifest) -> Manifest:
        if not (self.is_custom and "access" in spec):
            return spec
        grants = [{"schema": "public", "allTables": True, "access": spec["access"]}]
        return spec | {"access": "Custom", "grants": grants}

    def reported_access(self, level: str) -> str:
        """Return status.access of a login that a test has given this level."""
        return "Custom" if self.is_custom else level

    def create_ready_login(self, name: str = "reader", **spec: object) -> Manifest:
        """Create a login and bring it to Ready."""
        self.make_login(name, **spec)
        self.settle_login(name)
        assert self.status_of(name).reason == "Ready", self.status_of(name)
        return self._rotated(Account(self, name))

    def settle_login(self, name: str = "reader") -> None:
        self.settle(name, kind=LOGINS)

    def sync_login(self, name: str = "reader") -> Response:
        return self.sync(name, kind=LOGINS)

    def edit_login(self, name: str, **spec: object) -> None:
        found = self.get(LOGINS, name, NAMESPACE)
        self.cluster.replace(merged(found, {"spec": self._as_variant(spec)}))

    def request_deletion(self, name: str = "reader") -> None:
        self.cluster.delete(LOGINS, NAMESPACE, name)

    def delete_login(self, name: str = "reader") -> None:
        """Delete a login and finalize it."""
        self.request_deletion(name)
        self.settle_login(name)
        assert self.is_login_deleted(name), self.status_of(name)

    def is_login_deleted(self, name: str = "reader") -> bool:
        return self.is_deleted(name, kind=LOGINS)

    def login_manifest(self, name: str = "reader") -> Manifest:
        return self.get(LOGINS, name, NAMESPACE)

    def status_of(self, name: str) -> Status:
        """Return a login's Ready condition."""
        ready = manifests.condition(self.login_manifest(name), "Ready")
        return Status(ready["reason"], ready["message"])

    def secret_of(self, name: str) -> dict[str, str]:
        return self.secret_named(f"{name}-login")

    def credentials_of(self, name: str) -> Credentials:
        secret = self.secret_of(name)
        return Credentials(secret["username"], secret["password"])

    def login_rows(self) -> list[object]:
        """Return the exact registry rows of the Tenant's logins."""
        query = (
            "SELECT to_jsonb(l)::text FROM tenant_registry.login l"
            " WHERE database_name = %s ORDER BY uid"
        )
        return self.query_column(query, self.name)

    def login_resources(self) -> set[str]:
        """Return what remains of the Tenant's logins."""
        roles = "SELECT rolname FROM pg_roles WHERE rolname = ANY(%s)"
        names = [f"{self.name}_{name}" for name in ("reader", "worker")]
        path = f"{self.path}/reader"
        found = {"role"} if self.query_column(roles, names) else set()
        found |= {"row"} if self.login_rows() else set()
        found |= {"credential"} if self.services().credentials.read(path) else set()
        return found


def try_sql(session: psycopg.Connection, *statements: str) -> str:
    """Return SUCCEEDED, or the SQLSTATE of the first statement that fails."""
    try:
        for statement in statements:
            session.execute(statement.encode())
    except psycopg.Error as error:
        return error.sqlstate or CONNECTION_FAILURE
    return SUCCEEDED


def set_policy(env, **options):
    env.annotate("shared", kind=INSTANCES, **options)


def instance_message(env):
    return manifests.condition(env.get(INSTANCES, "shared"), "Ready")["message"]


def major_version(env):
    return int(env.query_column("SHOW server_version_num")[0]) // 10000
