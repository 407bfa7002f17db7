"""The temporary servers of a local run, started on demand and shared by its fixtures."""

import shutil
import signal
import sys
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

from hvac.exceptions import InvalidPath
from psycopg import sql

from hooks.commands.onboard import controller_policy
from hooks.commands.run_hook import NoResponse
from hooks.serving import telemetry
from hooks_demo import variables
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import MOUNT, OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer, installed
from hooks_demo.servers.programs import NotDownloaded
from metalocal.processes import ServerFailed

BASE_PATH = "postgresql"
FIRST_USER_OID = 16384
_INTERRUPTED = 130


class Servers(ExitStack):
    """PostgreSQL and OpenBao. Leaving the `with` block stops them and deletes their data."""

    def __init__(self) -> None:
        super().__init__()
        variables.isolate()
        directory = self.enter_context(tempfile.TemporaryDirectory(prefix="database-hooks-"))
        self.directory = Path(directory)
        self.authority = Authority(self.directory / "tls")
        self.token_file = self.directory / "openbao-token"
        self.token_file.touch(mode=0o600)
        self.postgres: PostgresServer | None = None
        self.openbao: OpenBaoServer | None = None

    def prepare(self, *, with_openbao: bool) -> None:
        """Start the servers in parallel, or empty them if they are already running."""
        with ThreadPoolExecutor() as pool:
            postgres = pool.submit(self._prepare_postgres)
            if with_openbao:
                self._prepare_openbao()
            postgres.result()

    def _prepare_postgres(self) -> None:
        if self.postgres:
            _empty_postgres(self.postgres)
            return
        self.postgres = self.enter_context(
            PostgresServer.start(self.directory / "postgres", self.authority, programs=installed())
        )

    def _prepare_openbao(self) -> None:
        if self.openbao:
            store = self.openbao.client(self.openbao.root_token).secrets.kv.v2
            for path in credential_paths(self.openbao):
                store.delete_metadata_and_all_versions(path, mount_point=MOUNT)
            return
        program = shutil.which("bao")
        self.openbao = self.enter_context(
            OpenBaoServer.start(self.directory / "openbao", self.authority, program=program)
        )
        self.token_file.write_text(self.openbao.token(controller_policy(MOUNT, BASE_PATH)))


@contextmanager
def temporary_servers() -> Iterator[Servers]:
    """Provide the servers, and stop them on an error, SIGINT or SIGTERM."""
    telemetry.setup("warning", stream=sys.stderr)
    previous = signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        with Servers() as servers:
            yield servers
    except (NotDownloaded, ServerFailed, OSError) as error:
        raise NoResponse(str(error)) from error
    except KeyboardInterrupt:
        raise NoResponse("interrupted", _INTERRUPTED) from None
    finally:
        signal.signal(signal.SIGTERM, previous)


def create_admin_database(server: PostgresServer, name: str) -> None:
    """Create the database that an Instance connects to, unless it exists."""
    if not server.sql("SELECT 1 FROM pg_database WHERE datname = %s", [name]):
        server.sql(sql.SQL("CREATE DATABASE {}").format(sql.Identifier(name)), login=server.admin)


def _empty_postgres(server: PostgresServer) -> None:
    admin = server.admin.name
    server.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = %s", [admin])
    statements = server.sql(
        """
        SELECT 1, format('DROP DATABASE %%I WITH (FORCE)', datname) FROM pg_database WHERE oid >= %s
        UNION SELECT 2, format('DROP SCHEMA %%I CASCADE', nspname) FROM pg_namespace
            WHERE pg_get_userbyid(nspowner) = %s
        UNION SELECT 3, 'DROP ROLE ' || string_agg(quote_ident(rolname), ', ' ORDER BY oid DESC)
            FROM pg_roles WHERE oid >= %s AND rolname <> %s HAVING count(*) > 0
        ORDER BY 1
        """,
        [FIRST_USER_OID, admin, FIRST_USER_OID, admin],
    )
    for _, statement in statements:
        server.sql(str(statement).encode())


def credential_paths(server: OpenBaoServer, folder: str = f"{BASE_PATH}/") -> Iterator[str]:
    """Yield every path below a folder."""
    store = server.client(server.root_token).secrets.kv.v2
    try:
        keys = store.list_secrets(folder, mount_point=MOUNT)["data"]["keys"]
    except InvalidPath:
        return
    for key in keys:
        yield from credential_paths(server, folder + key) if key.endswith("/") else [folder + key]
