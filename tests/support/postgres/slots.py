"""A logical replication slot that is named after a test's Tenant, and its consumer."""

import subprocess
from contextlib import contextmanager

from tests.support.server.process import until

CREATE = "SELECT pg_create_logical_replication_slot(%s, 'pgoutput')"


def is_active(env):
    query = "SELECT active FROM pg_replication_slots WHERE slot_name = %s"
    return env.query_column(query, env.name) == [True]


@contextmanager
def consuming(env):
    login = env.postgres.superuser
    where = f"host=127.0.0.1 port={env.postgres.port} user={login.name} dbname={env.name}"
    command = [env.postgres.programs / "pg_recvlogical", f"--dbname={where}", f"--slot={env.name}"]
    options = ["--start", "--file=-", "--option=proto_version=1", "--option=publication_names=p"]
    with subprocess.Popen([*command, *options], env={"PGPASSWORD": login.password}) as consumer:
        try:
            until(lambda: is_active(env))
            yield
        finally:
            consumer.kill()
    until(lambda: not is_active(env))


@contextmanager
def active_slot(env):
    """Create the slot, and read it during a block."""
    env.postgres.sql(CREATE, [env.name], database=env.name)
    try:
        with consuming(env):
            yield
    finally:
        env.postgres.sql("SELECT pg_drop_replication_slot(%s)", [env.name])
