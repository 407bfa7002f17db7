"""Helpers for tests of a login's privileges."""

import re
import subprocess

import yaml

from hooks.shared import manifests
from tests.support.accounts.controller import LOGINS, NAMESPACE
from tests.support.accounts.environment import CLOSE_PUBLIC_SCHEMA, try_sql
from tests.support.builders import merged
from tests.support.docs.advice import COMMAND
from tests.support.postgres.sqlstates import DENIED, SUCCEEDED

IN_SYNC = "AsSpecified"
MISSING = "MissingPrivileges"
EXCESS = "ExcessPrivileges"
CLOSE_FUNCTIONS = "ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC"


def match_reason(env):
    """Return the reason of PrivilegesMatch; None if the login has no such condition."""
    return manifests.condition(env.login_manifest(), "PrivilegesMatch").get("reason")


def assert_ready_with(env, reason, case=""):
    """Assert that the login is Ready, and that PrivilegesMatch has this reason."""
    status = env.status_of("reader")
    assert status.reason == "Ready", f"{case} {status.message}"
    assert match_reason(env) == reason, f"{case} {status.message}"


def entry(schema, *tables, access="ReadOnly"):
    """Return an entry of spec.grants; without tables, for the whole schema."""
    covered = {"tables": list(tables)} if tables else {"allTables": True}
    return {"schema": schema, "access": access} | covered


def empty_entry(schema, access="ReadOnly"):
    return {"schema": schema, "access": access, "tables": []}


def functions(schema, *names):
    """Return an entry of spec.functionGrants."""
    return {"schema": schema, "functions": list(names)}


def columns(schema, table, *names):
    """Return an entry of spec.columnGrants."""
    return {"schema": schema, "table": table, "columns": list(names)}


def match_of(env):
    """Return the message of PrivilegesMatch."""
    return manifests.condition(env.get(LOGINS, "reader", NAMESPACE), "PrivilegesMatch")["message"]


def advised_functions(message):
    """Return the entries that a message suggests for spec.functionGrants, if any."""
    found = re.search(r"spec\.functionGrants: (\[.*\]\}\])", message)
    return yaml.safe_load(found[1]) if found else None


def set_access(env, access, **lists):
    """Change the login to an access level or to entries and further lists, and reconcile it."""
    is_level = isinstance(access, str)
    spec = (
        {"access": access, "grants": None} if is_level else {"access": "Custom", "grants": access}
    )
    env.edit_login("reader", **spec | {"functionGrants": None, "columnGrants": None} | lists)
    env.settle_login()


def attempt(env, *statements):
    """Run statements as the login; return SUCCEEDED or the first SQLSTATE."""
    with env.session(env.credentials_of("reader")) as session:
        return try_sql(session, *statements)


def allowed(env, *statements):
    """Return the statements that the login may run."""
    with env.session(env.credentials_of("reader")) as session:
        outcomes = {each: try_sql(session, each) for each in statements}
    assert set(outcomes.values()) <= {SUCCEEDED, DENIED}, outcomes
    return [each for each in statements if outcomes[each] == SUCCEEDED]


def reapply(env, message):
    """Apply the `kubectl annotate` command of a message."""
    command = rf"kubectl -n {NAMESPACE} annotate --overwrite pglogin reader (\S+)=(\w+)"
    key, token = re.search(command, message).groups()
    found = env.get(LOGINS, "reader", NAMESPACE)
    env.cluster.replace(merged(found, {"metadata": {"annotations": {key: token}}}))


def follow(env, message, database=""):
    """Run the statements of a message, each as the role that it addresses."""
    server = env.postgres
    roles = {
        "a superuser": server.superuser,
        "role 'postgres'": server.superuser,
        "the admin role": server.admin,
        f"role '{env.name}'": env.owner_credentials(),
    }
    advice = re.findall(rf"(?:[Hh]ave|[Aa]s) ({'|'.join(roles)}),? run {COMMAND}", message)
    assert advice, message
    for who, statements in advice:
        filled = statements.replace("<admin role>", server.admin.name)
        server.sql(filled.encode(), login=roles[who], database=database or env.name)


def dump(env):
    return _as_superuser(env, "pg_dump", "--format=custom")


def can_dump(env, table):
    """Return whether the login can dump a table."""
    done = _run(env, "pg_dump", f"--table={table}", login=env.credentials_of("reader"))
    assert done.returncode == 0 or b"permission denied" in done.stderr, done.stderr
    return done.returncode == 0


def owner_can_dump(env):
    done = _run(env, "pg_dump", login=env.owner_credentials())
    assert done.returncode == 0 or b"permission denied" in done.stderr, done.stderr
    return done.returncode == 0


def restore(env, archive, *options):
    _as_superuser(env, "pg_restore", "--clean", "--if-exists", *options, stdin=archive)


def _as_superuser(env, program, *arguments, stdin=None):
    done = _run(env, program, *arguments, login=env.postgres.superuser, stdin=stdin)
    assert done.returncode == 0, done.stderr
    return done.stdout


def _run(env, program, *arguments, login, stdin=None):
    parameters = env.postgres.parameters(login)
    return subprocess.run(
        [env.postgres.programs / program, f"--dbname={env.name}", *arguments],
        input=stdin,
        capture_output=True,
        check=False,
        env={f"PG{key.upper()}": value for key, value in parameters.items()},
    )


def close_public_schema(env):
    """Allow logins before PostgreSQL 15."""
    if int(env.query_column("SHOW server_version_num")[0]) < 150000:
        env.as_superuser(CLOSE_PUBLIC_SCHEMA, database=env.name)
