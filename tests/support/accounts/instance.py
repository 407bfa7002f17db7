"""Test environment for an Instance with a real PostgreSQL server.

Each environment has its own registry schema. Every response is checked for leaks: of any username
or password that the admin Secret has contained, and of the server's error messages.
"""

import base64
import secrets
import uuid
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path

from psycopg import sql

from hooks.core.contract import Request, Response, render
from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer
from metalocal.cluster.kinds import SECRET
from tests.support.accounts.controller import INSTANCES
from tests.support.accounts.environment import TenantEnvironment
from tests.support.builders import INSTANCE_FINALIZER, instance, merged
from tests.support.hook_calls import sync_or_finalize
from tests.support.results import Status

CONTROLLER = "database-hooks"
SECRET_NAME = "shared-login"
SERVER_ERROR_TEXTS = ("FATAL", "ERROR:", "authentication failed for", "hba.conf entry", "psycopg")


def texts(value: object) -> Iterator[str]:
    """Yield every scalar in a JSON value, as a string."""
    if isinstance(value, Mapping):
        for item in value.values():
            yield from texts(item)
    elif isinstance(value, list):
        for item in value:
            yield from texts(item)
    else:
        yield str(value)


class InstanceEnvironment:
    """An API server, with the Instance and the admin Secret that a test creates."""

    def __init__(
        self,
        server: PostgresServer,
        openbao: OpenBaoServer,
        authority: Authority,
        directory: Path,
    ) -> None:
        self.server = server
        self.schema = f"registry_{uuid.uuid4().hex[:12]}"
        self.hidden: set[str] = set()
        self.shared_env = TenantEnvironment(
            server, openbao, authority, directory, schema=self.schema
        )
        self.cluster, self.effects, self.api = (
            self.shared_env.cluster,
            self.shared_env.effects,
            self.shared_env.api,
        )

    # The admin

    def make_admin(self, attributes: str = "CREATEDB CREATEROLE") -> str:
        """Create an admin role, store its credentials in the Secret, and return its name."""
        name = f"keeper_{uuid.uuid4().hex[:10]}"
        self.superuser(f"CREATE ROLE {{}} LOGIN {attributes}", name)
        self.superuser("GRANT CREATE ON DATABASE postgres TO {}", name)
        self.use(name, self.new_password(name))
        return name

    def new_password(self, name: str) -> str:
        """Set a random password for a role, and return it."""
        password = secrets.token_urlsafe(24)
        statement = sql.SQL("ALTER ROLE {} PASSWORD {}")
        self.server.sql(statement.format(sql.Identifier(name), sql.Literal(password)))
        return password

    def use(self, name: str, password: str) -> None:
        """Store credentials in the admin Secret."""
        self.write_secret({"username": name.encode(), "password": password.encode()})

    def write_secret(self, data: Mapping[str, bytes]) -> None:
        """Create the admin Secret, or replace its data."""
        for value in data.values():
            with suppress(UnicodeDecodeError):
                self.hidden |= {value.decode()} - {""}
        encoded = {key: base64.b64encode(value).decode() for key, value in data.items()}
        meta = {"name": SECRET_NAME, "namespace": CONTROLLER}
        secret = {"apiVersion": "v1", "kind": "Secret", "metadata": meta, "data": encoded}
        existing = self.cluster.get(SECRET, CONTROLLER, SECRET_NAME)
        if existing is None:
            self.cluster.create(secret)
        else:
            self.cluster.replace(existing | {"data": encoded})

    def superuser(self, statement: str, *names: str) -> list[tuple[object, ...]]:
        """Run a statement as the superuser, with names quoted."""
        return self.server.sql(sql.SQL(statement).format(*map(sql.Identifier, names)))

    # The Instance

    def make(self, **endpoint: object) -> Manifest:
        """Create an Instance of the server."""
        bare = instance(metadata={"uid": None, "generation": None}, status=None)
        bare["metadata"]["finalizers"] = [INSTANCE_FINALIZER]
        here = {
            "host": self.server.host,
            "hostaddr": self.server.hostaddr,
            "port": self.server.port,
        }
        bare["spec"]["endpoint"] |= here | endpoint
        bare["spec"]["adminCredentialRef"]["name"] = SECRET_NAME
        return self.cluster.create(bare)

    def edit(self, **endpoint: object) -> None:
        """Change spec.endpoint."""
        self.cluster.replace(merged(self.get(), {"spec": {"endpoint": endpoint}}))

    def get(self) -> Manifest:
        """Return the Instance as it is now."""
        found = self.cluster.get(INSTANCES, None, "shared")
        assert found is not None
        return found

    def call(self, *, seconds: float = 20) -> Response:
        """Call sync, or finalize once it is being deleted, and write the status."""
        parent = self.get()
        finalizing = manifests.deleting(parent)
        own = {"metadata": {"name": INSTANCE_FINALIZER.partition("compositecontroller-")[2]}}
        request = Request(parent=parent, finalizing=finalizing, controller=own)
        response = sync_or_finalize(
            self.shared_env.instances, request, self.shared_env.services(seconds)
        )
        render(response, kinds=frozenset(), finalizing=finalizing)
        reported = "\n".join(texts([response.status, *map(repr, self.effects)]))
        assert [word for word in (*self.hidden, *SERVER_ERROR_TEXTS) if word in reported] == []
        assert response.status or response.finalized, "status() would return the previous status"
        if response.status:
            self.cluster.replace_status(self.get() | {"status": response.status})
        return response

    def status(self) -> Status:
        """Return the Instance's Ready condition."""
        ready = manifests.condition(self.get(), "Ready")
        return Status(ready["reason"], ready["message"])
