"""PgBouncer as docs/guides/pooler.md configures it, in the variation for the installed version."""

import configparser
import io
import re
import signal
import subprocess
from contextlib import contextmanager
from dataclasses import replace
from functools import cache
from secrets import token_hex

import psycopg
from psycopg import sql

from hooks_demo.servers.postgres import Credentials, PostgresServer
from tests.support.accounts.controller import BASE
from tests.support.accounts.environment import TenantEnvironment
from tests.support.docs.pages import DOCS, fenced, section
from tests.support.postgres.pgbouncer import PgBouncer, find_program

PAGE = DOCS / "guides" / "pooler.md"
AUTH_USER = Credentials("pgbouncer", token_hex(16))


@cache
def version():
    printed = subprocess.check_output([find_program(), "--version"], text=True)
    return tuple(map(int, re.findall(r"\d+", printed)[:2]))


def has_auth_dbname():
    return version() >= (1, 21)


def _blocks(language):
    recipe = section(PAGE, "Set up PgBouncer")
    if not has_auth_dbname():
        recipe += section(DOCS / "reference" / "poolers.md", "Without auth_dbname")
    return [block.text for block in fenced(recipe, language)]


def prepare_server(server):
    """Run the recipe's SQL, and return the roles for CONNECT_KEEPERS."""
    grant = reader = "GRANT pg_read_all_data TO pgbouncer"
    if server.sql("SELECT to_regrole('pg_read_all_data')") == [(None,)]:
        reader = "ALTER ROLE pgbouncer SUPERUSER"  # the variation does not support PostgreSQL 13
    for statements in _blocks("sql"):
        server.sql(statements.replace("hooks_admin", server.admin.name).replace(grant, reader))
    server.sql(sql.SQL("ALTER ROLE pgbouncer PASSWORD {}").format(AUTH_USER.password))
    return frozenset() if has_auth_dbname() else frozenset({AUTH_USER.name})


@contextmanager
def pooled_environment(openbao, authority, directory, max_connections, programs=None):
    settings = {"max_connections": str(max_connections)}
    with (
        PostgresServer.start(
            directory / "server", authority, settings=settings, programs=programs
        ) as server,
        TenantEnvironment(server, openbao, authority, directory) as environment,
    ):
        environment._servers.keep_connect = keep_connect = prepare_server(server)  # noqa: SLF001
        environment.config = replace(environment.config, connect_roles=keep_connect)
        environment.set_base_path(BASE)
        environment.make_instance()
        yield environment


class Pooler(PgBouncer):
    def __init__(self, server, authority, route="", **settings):
        self._route = route
        self._server, self._settings = server, settings
        super().__init__(server, authority, "", "")
        self.address = f"localhost:{self.port}"

    def connect(self, login, database):
        parameters = self._server.parameters(login, database=database) | {"port": self.port}
        return psycopg.connect(**parameters, autocommit=True, prepare_threshold=None)

    def console(self, *commands):
        with self.connect(AUTH_USER, "pgbouncer") as connection:
            for command in commands:
                connection.execute(command)

    def point_to(self, server):
        """Change the server under [databases], and reload."""
        self._server = server
        self._write("pgbouncer.ini", self._config(server))
        self.console("RELOAD")

    def present(self, certificate):
        """Present another certificate to new clients."""
        self._write("server.crt", certificate.cert.read_text())
        self._write("server.key", certificate.key.read_text())
        reloads = self._log.read_text().count("re-reading config")
        self._process.send(signal.SIGHUP)
        self._process.wait_until(lambda: self._log.read_text().count("re-reading config") > reloads)

    def stop(self):
        print(self._process.tail(60))  # noqa: T201  shown if the test fails
        self._process.kill()  # on SIGTERM, newer versions wait for their clients
        super().stop()

    def _config(self, server, *_):
        self._write("users.txt", f'"{AUTH_USER.name}" "{AUTH_USER.password}"\n')
        self._write("ca.crt", server.ca_file.read_text())
        config = configparser.ConfigParser(interpolation=None)
        written = io.StringIO()
        for block in _blocks("ini"):
            config.read_string(block.replace("/etc/pgbouncer", str(self._home)))
        if not has_auth_dbname():
            del config["pgbouncer"]["auth_dbname"]
        if version() < (1, 24):
            del config["pgbouncer"]["max_user_client_connections"]
        config["databases"]["*"] = f"host={server.host} port={server.port} {self._route}"
        local = {"listen_addr": "127.0.0.1", "listen_port": self.port, "unix_socket_dir": ""}
        config.read_dict({"pgbouncer": local | self._settings})
        config.write(written)
        return written.getvalue()
