"""An import causes no failed logins, directly or through PgBouncer, on every version."""

import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import psycopg
import pytest

from tests.support.accounts.adoption import (
    IMPORT,
    PASSWORD,
    adopt,
    create_role,
    create_unmanaged,
    verifier,
)
from tests.support.accounts.environment import TenantEnvironment
from tests.support.faults import FaultInjector, Killed
from tests.support.postgres.pgbouncer import PgBouncer


class ExistingPooler(PgBouncer):
    """Has the owner's verifier in its auth_file, and looks other roles up with auth_query."""

    def __init__(self, env, authority):
        self._user = create_role(env, f"{env.name}_auth").name
        self._users = f'"{self._user}" "{PASSWORD}"\n"{env.name}" "{verifier(env)}"\n'
        env.as_superuser(
            "CREATE FUNCTION public.lookup(name, OUT name, OUT text) SECURITY DEFINER LANGUAGE sql"
            " AS 'SELECT usename, passwd FROM pg_catalog.pg_shadow WHERE usename = $1'",
            database=env.name,
        )
        super().__init__(env.postgres, authority, "session", "extra_float_digits")

    def _config(self, *arguments):
        self._write("users.txt", self._users)
        # Without a lifetime, each client causes a new login on the server.
        return f"""{super()._config(*arguments)}
            auth_user = {self._user}
            auth_query = SELECT * FROM public.lookup($1)
            server_lifetime = 0
            """  # noqa: S608  a configuration file


@contextmanager
def reconnecting(database, clients):
    """Log in continuously, and once more after the block; any failure is raised."""
    stop = threading.Event()
    logins = Counter()

    def run(user, port):
        is_last = False
        while not is_last:
            is_last = stop.wait(0.01)
            target = f"host=127.0.0.1 port={port} dbname={database} user={user} connect_timeout=30"
            with psycopg.connect(target, password=PASSWORD) as connection:
                connection.execute("CREATE TEMP TABLE t ()")
            logins[user, port] += 1

    with ThreadPoolExecutor(len(clients)) as pool:
        futures = [pool.submit(run, *client) for client in clients]
        try:
            yield logins
        finally:
            stop.set()
        for future in futures:
            future.result()


@pytest.mark.matrix
def test_interrupted_import_causes_no_failed_logins(
    postgres, version, openbao, authority, tmp_path
):
    with TenantEnvironment(postgres, openbao, authority, tmp_path) as env:
        env.make_instance()
        owner = create_unmanaged(env, granted=version >= 16)
        analyst = create_role(env, f"{env.name}_analyst")
        stored = verifier(env)
        with ExistingPooler(env, authority) as pooler:
            ports = postgres.port, pooler.port
            clients = [(each.name, port) for each in (owner, analyst) for port in ports]
            with reconnecting(env.name, clients) as logins:
                for write in (0, 0, 0, 1):  # a repetition skips the completed writes to OpenBao
                    env.settle()
                    assert env.status().reason == "Conflict"
                    with pytest.raises(Killed):
                        adopt(env, *IMPORT, injector=FaultInjector("killed after", at=write))
                adoption = adopt(env, *IMPORT)
                assert adoption.code == 0
                env.settle()
                assert env.status().reason == "Ready"
        assert all(logins[client] > 1 for client in clients)
        assert verifier(env) == stored
        assert env.secret()["password"] == PASSWORD
