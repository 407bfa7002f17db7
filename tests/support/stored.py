"""Load the state stored by an earlier release into the servers of a test environment.

Each folder in tests/stored is named after a commit, and contains the state that it stored:

registry.sql   the schema of the registry, as pg_dump wrote it
openbao.json   the credentials by their paths, with their ownership metadata
objects.json   the objects with their statuses, and the ExternalSecrets that are their children
druid.json     what was submitted to Druid, by the endpoint that received it
program.sql    the commit's registry statements, if the registry has been migrated since
roles.sql      the server's roles, as pg_dumpall wrote them without passwords, if they were kept
logins.sql     the memberships and privileges of its PostgreSQLLogins, if it had that kind
"""

import json
import re
import subprocess
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import requests
from psycopg import sql

from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks_demo.samples import localized
from hooks_demo.sandbox import NAMESPACE, Sandbox
from hooks_demo.servers.openbao import MOUNT
from hooks_demo.servers.postgres import Credentials, PostgresServer

HERE = Path(__file__).parents[1] / "stored"
COMMITS = sorted(path.parent.name for path in HERE.glob("*/registry.sql"))

_ROLE = "CREATE ROLE {role} LOGIN; GRANT {role} TO CURRENT_USER WITH INHERIT TRUE, SET TRUE"
_DATABASE = "CREATE DATABASE {database} OWNER {role} TEMPLATE template0"
_REVOKE = "REVOKE ALL ON DATABASE {database} FROM PUBLIC"

# The state of a rotation, with this server's OIDs and an interval that has just begun.
_ROTATION = """
    UPDATE tenant_registry.tenant SET rotation = rotation || jsonb_build_object(
        'slots', (SELECT jsonb_object_agg(rolname, oid::int8) FROM pg_roles
            WHERE rotation -> 'slots' ? rolname),
        'since', extract(epoch FROM now())) || %s::jsonb
    WHERE kv_path = %s
"""

Stamps = Mapping[tuple[str, str], str]
"""The stamp of each version of a credential, by its path and its version, such as v1."""


@dataclass(frozen=True, slots=True)
class Stored:
    """The state that one commit stored."""

    commit: str

    @property
    def has_logins(self) -> bool:
        return (HERE / self.commit / "logins.sql").exists()

    @property
    def registry_version(self) -> int:
        return int(re.findall(r"^t\t(\d+)\t", self.text("registry.sql"), re.MULTILINE)[0])

    def text(self, name: str) -> str:
        return (HERE / self.commit / name).read_text()

    def read(self, name: str) -> Any:
        return json.loads(self.text(name))

    def run(
        self, name: str, server: PostgresServer, login: Credentials, schema: str = "tenant_registry"
    ) -> None:
        """Run a file of SQL as this role, on a registry in this schema."""
        parameters = server.parameters(login)
        parameters["database"] = parameters.pop("dbname")
        script = self.text(name).replace("SET transaction_timeout = 0;", "")  # unknown before 17
        subprocess.run(
            [server.programs / "psql", "--no-psqlrc", "--quiet", "--set=ON_ERROR_STOP=1"],
            input=script.replace("tenant_registry", schema),
            text=True,
            check=True,
            capture_output=True,
            env={f"PG{key.upper()}": value for key, value in parameters.items()},
        )

    def put(self, sandbox: Sandbox) -> None:
        """Load all of the state into the environment."""
        self.run("registry.sql", sandbox.postgres, sandbox.postgres.admin)
        self._put_roles(sandbox.postgres)
        self._put_databases(sandbox.postgres)
        if self.has_logins:
            self._put_logins(sandbox.postgres)
        self._put_role_settings(sandbox.postgres)
        self._put_druid(sandbox)
        stamps = self._put_credentials(sandbox)
        self._put_rotations(sandbox.postgres, stamps)
        self._put_objects(sandbox, stamps)

    def _put_roles(self, server: PostgresServer) -> None:
        """Create the roles as the admin role did, and set the passwords of the credentials."""
        credentials = [each["data"] for each in self.read("openbao.json").values()]
        if (HERE / self.commit / "roles.sql").exists():
            existing = f"CREATE ROLE ({server.superuser.name}|{server.admin.name});"
            skipped = rf"(?m){existing}|^\\(un)?restrict .*"
            server.sql(re.sub(skipped, "", self.text("roles.sql")).encode())
        else:
            for each in credentials:
                role = sql.Identifier(each["username"])
                server.sql(sql.SQL(_ROLE).format(role=role), login=server.admin)
        for each in credentials:
            statement = sql.SQL("ALTER ROLE {} PASSWORD {}")
            server.sql(statement.format(sql.Identifier(each["username"]), each["password"]))

    def _put_databases(self, server: PostgresServer) -> None:
        """Create the databases as the admin role did, and record the OIDs."""
        credentials = self.read("openbao.json")
        rows = server.sql(
            "SELECT role_name, database_name, kv_path, extensions FROM tenant_registry.tenant"
        )
        for role, database, path, extensions in rows:
            stored = credentials[path]["data"]
            owner = Credentials(stored["username"], stored["password"])
            names = {"role": sql.Identifier(str(role)), "database": sql.Identifier(str(database))}
            for statement in (_DATABASE, _REVOKE):
                server.sql(sql.SQL(statement).format(**names), login=server.admin)
            for extension in extensions:  # type: ignore[attr-defined]  # an array of texts
                install = sql.SQL("CREATE EXTENSION {}").format(sql.Identifier(extension))
                server.sql(install, login=owner, database=str(database))
        server.sql(
            "UPDATE tenant_registry.tenant SET role_oid = r.oid, database_oid = d.oid"
            " FROM pg_roles r, pg_database d WHERE rolname = role_name AND datname = database_name"
        )

    def _put_logins(self, server: PostgresServer) -> None:
        self.run("logins.sql", server, server.admin)
        server.sql(
            "UPDATE tenant_registry.login SET role_oid = r.oid, rights_in = d.oid"
            " FROM pg_roles r, pg_database d WHERE rolname = role_name AND datname = database_name"
        )

    def _put_role_settings(self, server: PostgresServer) -> None:
        """Set what the registry records; a dump of the roles lacks their settings in a database."""
        rows: list[Any] = server.sql(
            "SELECT role_name, database_name, key, value ->> 0 FROM tenant_registry.tenant t,"
            " jsonb_each(nullif(to_jsonb(t) -> 'role_settings', 'null'))"
        )
        for *names, value in rows:
            statement = sql.SQL("ALTER ROLE {} IN DATABASE {} SET {} = {}")
            server.sql(statement.format(*map(sql.Identifier, names), value))

    def _put_druid(self, sandbox: Sandbox) -> None:
        """Submit the tasks and supervisors, which had started by the time they were stored."""
        assert sandbox.druids.simulator is not None
        sandbox.druids.simulator.behaviour.seconds = 0
        for endpoint, documents in self.read("druid.json").items():
            for document in documents:
                url = f"{sandbox.druids.url}/druid/indexer/v1/{endpoint}"
                requests.post(url, json=document, timeout=5).raise_for_status()

    def _put_credentials(self, sandbox: Sandbox) -> Stamps:
        """Write the credentials up to their stored versions, and return their stamps."""
        kv = sandbox.openbao.client(sandbox.openbao.root_token).secrets.kv.v2
        stamps = {}
        for path, stored in self.read("openbao.json").items():
            last = stored.get("version", 1)
            for version in range(1, last + 1):
                data = stored["data"] | ({} if version == last else {"password": "superseded"})
                written = kv.create_or_update_secret(path, data, mount_point=MOUNT)["data"]
                stamps[path, f"v{version}"] = f"v{version} {written['created_time']}"
            kv.update_metadata(path, custom_metadata=stored["custom_metadata"], mount_point=MOUNT)
        return stamps

    def _put_rotations(self, server: PostgresServer, stamps: Stamps) -> None:
        rows: list[Any] = server.sql(
            "SELECT kv_path, to_jsonb(t) -> 'rotation' FROM tenant_registry.tenant t"
        )
        for path, state in rows:
            if state:
                keys = state.keys() & {"stamp", "revoked_before", "accepted"}
                current = {key: stamps[path, state[key].split()[0]] for key in keys}
                server.sql(_ROTATION, [json.dumps(current), path])

    def _put_objects(self, sandbox: Sandbox, stamps: Stamps) -> None:
        """Load the objects, with the addresses, CA, OIDs and timestamps of this environment."""
        objects = self.read("objects.json")
        replacements = self._replacements(objects, sandbox)
        for child in objects:
            if child["kind"] == "ExternalSecret":
                (source, *_) = child["spec"].get("data") or child["spec"]["dataFrom"]
                path = (source.get("remoteRef") or source["extract"])["key"]
                stamp = manifests.annotations(child)["force-sync"]
                replacements[stamp] = stamps[path, stamp.split()[0]]
        for text, current in replacements.items():
            objects = _replaced(objects, text, current)
        rows = sandbox.postgres.sql(
            "SELECT uid::text, database_oid::int8 FROM tenant_registry.tenant"
        )
        for uid, oid in rows:
            tenant = next(each for each in objects if manifests.uid(each) == uid)
            tenant["status"]["databaseOID"] = oid
        objects = localized(objects, sandbox.local_server, NAMESPACE)
        for manifest in [*sandbox.druids.needed(objects), *objects]:
            namespace = manifests.namespace(manifest)
            if namespace:
                sandbox.cluster.apply(_namespace(namespace))
            sandbox.memory.load(manifest)
        sandbox.projector.reconcile_all()

    def _replacements(self, objects: list[Manifest], sandbox: Sandbox) -> dict[str, str]:
        """Map the stored addresses and CA to those of this environment."""
        first = {each["kind"]: each for each in reversed(objects)}
        port = first["PostgreSQLInstance"]["spec"]["endpoint"]["port"]
        authority = first["ExternalSecret"]["spec"]["target"]["template"]["data"]["ca.crt"]
        address = first["PostgreSQLTenant"]["status"]["credential"]["openBaoURL"]
        current = sandbox.authority.ca_file.read_text()
        return {
            authority: current,
            json.dumps(authority)[1:-1]: json.dumps(current)[1:-1],
            address.partition("/v1/")[0]: sandbox.openbao.address,
            str(port): str(sandbox.postgres.port),
        }


def _namespace(name: str) -> Manifest:
    return {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}


def _replaced(value: Any, text: str, current: str) -> Any:
    """Replace a substring in every string of a JSON value."""
    if isinstance(value, dict):
        return {key: _replaced(each, text, current) for key, each in value.items()}
    if isinstance(value, list):
        return [_replaced(each, text, current) for each in value]
    return value.replace(text, current) if isinstance(value, str) else value
