"""Create the situations that need an adoption, and run the CLI against a test environment."""

import io
from contextlib import redirect_stderr, redirect_stdout
from types import SimpleNamespace

import psycopg
import pytest

from hooks.__main__ import main
from hooks_demo.servers.postgres import Credentials
from tests.support.accounts.controller import NAMESPACE
from tests.support.faults import FaultInjector
from tests.support.results import CommandResult

PASSWORD = " p@ss:w/rd\\ $1 "
IMPORT = ("--apply", "imported", "--password-stdin")
SCRAM = "SET password_encryption = 'scram-sha-256'"


def create_role(env, name):
    env.as_superuser(SCRAM, f"CREATE ROLE \"{name}\" LOGIN PASSWORD '{PASSWORD}'")
    return Credentials(name, PASSWORD)


def create_unmanaged(env, *, granted=True, **spec):
    """Create a database as a superuser would, and a Tenant that reports a Conflict for it."""
    owner = create_role(env, env.name)
    env.as_superuser("CREATE DATABASE {me} OWNER {me}", "COMMENT ON DATABASE {me} IS 'invoices'")
    if granted:
        env.as_superuser(f"GRANT {{me}} TO {env.postgres.admin.name} WITH ADMIN OPTION")
    env.make_tenant(**spec)
    env.settle()
    assert env.status().reason == "Conflict"
    return owner


def run_cli(env, *arguments, injector=None, stdin=None):
    """Return the exit code and the output of a command. By default, its input is `PASSWORD`."""
    stdin = stdin or io.TextIOWrapper(io.BytesIO(f"{PASSWORD}\n".encode()))
    settings = SimpleNamespace(log_level="INFO", request_seconds=20, paused=False)
    output = io.StringIO()
    services = (injector or FaultInjector()).services(env.services(60))
    with pytest.MonkeyPatch.context() as patch, redirect_stdout(output), redirect_stderr(output):
        patch.setattr("hooks.settings.Settings.from_process", lambda: settings)
        patch.setattr("hooks.serving.telemetry.setup", lambda *_, **__: None)
        patch.setattr("hooks.wiring.services", lambda _, **__: lambda _deadline: services)
        patch.setattr("hooks.wiring.tenant_config", lambda _: env.config)
        patch.setattr("sys.stdin", stdin)
        return CommandResult(main(arguments), output.getvalue())


def adopt(env, *arguments, **options):
    return run_cli(env, "adopt", f"{NAMESPACE}/{env.name}", *arguments, **options)


def verifier(env, role=""):
    return env.query_column(
        "SELECT rolpassword FROM pg_authid WHERE rolname = %s", role or env.name
    )[0]


def has_access(env, login):
    try:
        env.postgres.sql("CREATE TEMP TABLE t ()", database=env.name, login=login)
    except psycopg.OperationalError:
        return False
    return True


def recreate_database_and_role(env):
    """Drop and recreate the database and the role, as restoring a dump does."""
    admin = env.postgres.admin.name
    env.as_superuser(
        "DROP DATABASE {me}",
        "DROP ROLE {me}",
        "CREATE ROLE {me} LOGIN",
        f"GRANT {{me}} TO {admin} WITH ADMIN TRUE, INHERIT TRUE, SET TRUE",
        "CREATE DATABASE {me} OWNER {me}",
    )


def swap_database(env):
    """Rename the database and create another under its name, as after a side-by-side restore."""
    env.as_superuser("ALTER DATABASE {me} RENAME TO {aside}", "CREATE DATABASE {me} OWNER {me}")


def recreate_instance(env):
    env.remove_instance()
    env.make_instance()
