"""After random DDL, grants, restores and access changes, the status agrees with the server.

The oracle is independent of the controller's query: the login runs real statements.
"""

import random

import pytest

from tests.support.accounts.environment import try_sql
from tests.support.accounts.privileges import (
    dump,
    reapply,
    restore,
)
from tests.support.postgres.sqlstates import DENIED, SUCCEEDED, UNDEFINED_TABLE

STEPS = 30
CHANGES = (
    "CREATE TABLE IF NOT EXISTS {table} (i int, j int)",
    "DROP TABLE {table}",
    "GRANT {privilege} ON {table} TO {grantee}",
    "GRANT UPDATE (i) ON {table} TO {grantee}",
    "REVOKE {privilege} ON {table} FROM {grantee}",
    "REVOKE ALL ON ALL TABLES IN SCHEMA {schema} FROM {grantee}",
    "ALTER DEFAULT PRIVILEGES GRANT {privilege} ON TABLES TO {role}",
    "ALTER DEFAULT PRIVILEGES REVOKE {privilege} ON TABLES FROM {role}",
    "ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT TRUNCATE ON TABLES TO {role}",
    "REVOKE USAGE ON SCHEMA app FROM {role}",
)
STATEMENTS = {
    "select": "TABLE {}",
    "insert": "INSERT INTO {} VALUES (1, 1)",
    "update one column": "UPDATE {} SET i = 1",
    "update": "UPDATE {} SET i = 1, j = 1",
    "delete": "DELETE FROM {}",
    "truncate": "TRUNCATE {}",
}
ALLOWED = {"ReadOnly": {"select"}, "ReadWrite": STATEMENTS.keys() - {"truncate"}}
TABLES = "SELECT schemaname || '.' || tablename FROM pg_tables WHERE tableowner = current_user"
FUTURE = ("public.future", "app.future")


def abilities(owner, login):
    """Return what the login can do on each table, including tables that are created now."""
    owner.execute(";".join(f"CREATE TABLE {name} (i int, j int)" for name in FUTURE))
    found = {}
    for (table,) in owner.execute(TABLES).fetchall():
        outcomes = {name: try_sql(login, each.format(table)) for name, each in STATEMENTS.items()}
        assert set(outcomes.values()) <= {SUCCEEDED, DENIED}
        found[table] = {name for name, outcome in outcomes.items() if outcome == SUCCEEDED}
    owner.execute(f"DROP TABLE {', '.join(FUTURE)}")
    return found


def random_change(rng, role):
    schema = rng.choice(["public", "app"])
    return rng.choice(CHANGES).format(
        schema=schema,
        table=f"{schema}.{rng.choice('aab')}",
        privilege=rng.choice(["SELECT", "INSERT", "UPDATE", "DELETE", "TRUNCATE"]),
        grantee=rng.choice([role, role, role, "PUBLIC"]),
        role=role,
    )


def sync_and_compare(env, owner, login, access, history):
    before = abilities(owner, login)
    env.settle_login()
    ready, message = env.status_of("reader")
    after = abilities(owner, login)
    allowed = ALLOWED[access]
    context = (history, after, message)
    lacks = any(allowed - can for can in after.values())
    assert ("exceeds" in message) == any(can - allowed for can in after.values()), context
    assert ("lacks" in message) == lacks, context
    existing = [can for table, can in after.items() if table not in FUTURE]
    assert (ready == "Ready") == any(existing or after.values()), context
    is_widened = history[-1] == "access" and access == "ReadWrite"
    if is_widened or history[-1] == "reapply":
        assert not lacks, context
    else:
        assert all(after[table] <= before[table] for table in after), context
    return message


@pytest.mark.exhaustive
@pytest.mark.matrix
def test_status_matches_effective_privileges(env, version):
    rng = random.Random(version)  # noqa: S311  reproducible
    access = "ReadWrite"
    message = ""
    env.as_owner("CREATE TABLE a (i int, j int); CREATE SCHEMA app CREATE TABLE a (i int, j int)")
    role = env.create_ready_login(access=access)["status"]["loginRole"]
    archive = dump(env)
    history = []
    with (
        env.session(env.owner_credentials()) as owner,
        env.session(env.credentials_of("reader")) as login,
    ):
        for _ in range(STEPS):
            step = rng.choice(["access", "reapply", "dump", "restore", *["sql"] * 6])
            if step == "access":
                access = "ReadOnly" if access == "ReadWrite" else "ReadWrite"
                env.edit_login("reader", access=access)
            elif step == "reapply" and "kubectl" in message:
                reapply(env, message)
            elif step == "dump":
                archive = dump(env)
            elif step == "restore":
                owner.execute("DROP TABLE IF EXISTS app.a, app.b, a, b")
                restore(env, archive)
            else:
                step = random_change(rng, role)
                outcome = try_sql(owner, step)
                assert outcome in (SUCCEEDED, UNDEFINED_TABLE)
            history.append(step)
            message = sync_and_compare(env, owner, login, access, history)
