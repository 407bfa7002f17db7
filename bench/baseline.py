"""The baseline: the hooks' remote calls made directly with requests and psycopg.

It is what a minimal script without error handling would do.
"""

import json
from typing import Any

import psycopg
import requests
import yaml
from psycopg import sql
from psycopg.rows import TupleRow

from bench.testbed import INSTANCE, Testbed
from hooks.clients import EXTERNAL_SECRETS, INSTANCES, Resource
from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks_demo.sandbox import BASE_PATH, NAMESPACE
from hooks_demo.servers.openbao import MOUNT
from hooks_demo.servers.postgres import Credentials

OK, NOT_FOUND = 200, 404
SECRETS = Resource("", "v1", "secrets")
ADMIN_SECRET = "shared-admin"  # noqa: S105  the name of an object

POOLER_CHECK = "SELECT pg_backend_pid(), current_setting('search_path')"
ROW = """
    SELECT uid::text, instance_uid::text, instance_name, namespace, name, database_name,
        role_name, kv_path, secret_name, state, database_oid, role_oid, extensions
    FROM tenant_registry.tenant WHERE uid = %s
"""
CLAIMS = ROW.replace("uid = %s", "database_name = %s OR role_name = %s")
ROLE = """
    SELECT oid, rolcanlogin, coalesce(rolvaliduntil <= now(), false), rolconnlimit,
        rolsuper OR rolcreatedb OR rolcreaterole OR rolreplication OR rolbypassrls,
        pg_has_role(oid, 'USAGE') AND pg_has_role(oid, 'SET')
    FROM pg_roles WHERE rolname = %s
"""
DATABASE = """
    SELECT d.oid, d.datdba, d.datallowconn, d.datconnlimit, d.datistemplate,
        ARRAY(SELECT a.privilege_type
            FROM aclexplode(coalesce(d.datacl, acldefault('d', d.datdba))) a
            WHERE a.grantee = 0)
    FROM pg_database d WHERE d.datname = %s
"""
SESSION_INFO = (
    "SELECT current_user::text, current_database()::text,"
    " ARRAY(SELECT extname::text FROM pg_extension)"
)


class Baseline:
    """Direct clients. HTTP connections are reused; PostgreSQL connections are not."""

    def __init__(self, testbed: Testbed) -> None:
        sandbox = testbed.sandbox
        self._postgres = sandbox.postgres
        self._kv = f"{sandbox.openbao.address}/v1"
        self._kv_session = _session(sandbox.authority.ca_file.as_posix())
        self._kv_session.headers["X-Vault-Token"] = testbed.token_file.read_text()
        config = yaml.safe_load(sandbox.kubeconfig.read_text())
        self._kubernetes = str(config["clusters"][0]["cluster"]["server"])
        self._kubernetes_session = _session(sandbox.authority.ca_file.as_posix())
        token = config["users"][0]["user"]["token"]
        self._kubernetes_session.headers["Authorization"] = f"Bearer {token}"

    def idle(self, tenant: Manifest) -> None:
        """Make the calls of an idle Tenant sync, in the same order."""
        namespace, name = manifests.namespace(tenant), manifests.name(tenant)
        secret = f"{INSTANCE}-{name}-postgresql"
        self.get(INSTANCES, INSTANCE)
        self.get(SECRETS, ADMIN_SECRET, NAMESPACE)
        with self.connect(self._postgres.admin) as admin:
            admin.execute(POOLER_CHECK).fetchall()
            observe(admin, manifests.uid(tenant), name)
            login = self.read_credentials(f"{namespace}/{name}")
            self.get(EXTERNAL_SECRETS, secret, namespace)
            self.get(SECRETS, secret, namespace)
            assert login, name
            with self.connect(login, database=name) as session:
                session.execute(POOLER_CHECK).fetchall()
                session.execute(SESSION_INFO).fetchall()

    def get(self, resource: Resource, name: str, namespace: str = "") -> Manifest:
        """Read one object of the Kubernetes API."""
        parts = ["apis", resource.group] if resource.group else ["api"]
        parts += [resource.version, *(("namespaces", namespace) if namespace else ())]
        path = "/".join([*parts, resource.plural, name])
        response = self._kubernetes_session.get(f"{self._kubernetes}/{path}", timeout=5)
        assert response.status_code == OK, response.text
        found: Manifest = json.loads(response.content)
        return found

    def kv(self, method: str, path: str, body: object = None) -> Any:  # noqa: ANN401  JSON
        """Send a request to OpenBao; return None for a 404."""
        response = self._kv_session.request(method, f"{self._kv}/{path}", json=body, timeout=5)
        if response.status_code == NOT_FOUND:
            return None
        response.raise_for_status()
        return json.loads(response.content) if response.content else {}

    def read_credentials(self, tenant: str) -> Credentials | None:
        """Read credentials. A missing entry costs three calls, a reserved one two."""
        found = self.kv("GET", f"{MOUNT}/data/{BASE_PATH}/{tenant}")
        if found is None:
            if self.kv("GET", f"{MOUNT}/metadata/{BASE_PATH}/{tenant}") is None:
                self.read_mount()
            return None
        data = found["data"]["data"]
        return Credentials(data["username"], data["password"])

    def read_mount(self) -> None:
        """Read the mount's configuration, as the hooks do before each write."""
        self.kv("GET", f"sys/internal/ui/mounts/{MOUNT}")

    def connect(
        self, login: Credentials, database: str = "postgres"
    ) -> psycopg.Connection[TupleRow]:
        """Log in to PostgreSQL over TLS."""
        parameters: dict[str, Any] = self._postgres.parameters(login, database=database)
        return psycopg.connect(**parameters, autocommit=True)

    def connect_admin(self) -> psycopg.Connection[TupleRow]:
        """Log in as the administrator."""
        return self.connect(self._postgres.admin)


def observe(admin: psycopg.Connection[TupleRow], uid: str, name: str) -> None:
    """Run the catalog queries of a sync, for a Tenant whose database and role share its name."""
    admin.execute(ROW, [uid]).fetchall()
    admin.execute(CLAIMS, [name, name]).fetchall()
    admin.execute(ROLE, [name]).fetchall()
    admin.execute(DATABASE, [name]).fetchall()


def compose(statement: str, name: str, **parts: sql.Composable) -> sql.Composed:
    """Compose a statement about a database or role."""
    return sql.SQL(statement).format(name=sql.Identifier(name), **parts)


def _session(ca_file: str) -> requests.Session:
    session = requests.Session()
    session.trust_env = False
    session.verify = ca_file
    return session
