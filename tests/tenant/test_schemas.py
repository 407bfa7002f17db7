"""The annotation `schemas`, on a real server."""

import random
import subprocess
from contextlib import ExitStack, suppress

import pytest

from hooks.core.advice import HAND_OVER, HAND_OVER_RISK
from hooks.core.options import PREFIX
from hooks.shared import manifests
from hooks.tenant.options import TenantOptions
from tests.support.accounts.adoption import IMPORT, adopt, create_unmanaged
from tests.support.accounts.environment import major_version, set_policy
from tests.support.accounts.privileges import close_public_schema
from tests.support.accounts.restore import run_adoption
from tests.support.accounts.rotation import Account
from tests.support.docs.advice import POINTER
from tests.support.faults import FAULTS, FaultInjector, Killed


def parse(value):
    return TenantOptions.of({"metadata": {"annotations": {f"{PREFIX}schemas": value}}})


def owners(env):
    """Return the owner of each schema that the database did not start with."""
    query = """
        SELECT nspname, nspowner::regrole::text FROM pg_namespace
        WHERE nspname !~ '^(pg_.*|information_schema|public)$'
    """
    return dict(env.postgres.sql(query, database=env.name))


def declare(env, schemas, **spec):
    env.make_tenant(**{"deletionPolicy": "Delete", **spec})
    env.annotate(schemas=schemas)


def warning(env):
    return manifests.condition(env.tenant(), "Warning").get("message", "")


def sync(env):
    """Sync, and return the actions by name."""
    env.effects.clear()
    env.sync()
    return [type(effect.action).__name__ for effect in env.effects]


@pytest.mark.parametrize(
    "value",
    [
        "a b",
        "[a, b]",
        "- a",
        '"a"',
        "a;b",
        "é",
        "a" * 64,
        "pg_temp",
        "information_schema",
        ",".join(f"s{number}" for number in range(65)),
    ],
    ids=lambda value: value[:20],
)
def test_invalid_lists_are_reported(value):
    assert parse(value).schemas is None
    assert parse(value).invalid == {"schemas"}


def test_parsing_keeps_case_and_ignores_order_repetition_and_separators():
    rng = random.Random(1)  # noqa: S311
    for _ in range(200):
        names = [
            rng.choice("aZ_0") + "".join(rng.choices("aZ_0-", k=rng.choice([0, 1, 62])))
            for _ in range(rng.randrange(6))
        ]
        text = "".join(name + rng.choice([",", " , ", "\r\n", ",\n"]) for name in names)
        assert parse(text).schemas == tuple(sorted(set(names)))


@pytest.mark.matrix
def test_schemas_precede_the_secret_are_recreated_and_never_dropped(env):
    declare(env, "keycloak, Audit-log, user", extensions=["hstore"])
    expected = dict.fromkeys(["keycloak", "Audit-log", "user"], env.name)
    response = env.sync()
    assert len(response.children) == 1
    assert owners(env) == expected
    env.settle()
    assert warning(env) == ""
    assert env.reason() == "Ready"
    actions = sync(env)
    assert actions == []

    env.as_owner("DROP SCHEMA keycloak")
    actions = sync(env)
    assert actions == ["CreateSchemas"]
    assert owners(env) == expected
    assert env.reason() == "Ready"
    for value in ("user", "not valid", "", None):
        env.annotate(schemas=value)
        actions = sync(env)
        assert actions == []
        assert owners(env) == expected
        assert env.reason() == "Ready"


@pytest.mark.exhaustive
@pytest.mark.parametrize("fault", FAULTS)
def test_no_secret_is_published_before_the_schemas_exist(env, fault):
    declare(env, "keycloak")
    injector = FaultInjector()
    injector.before = lambda write: setattr(
        injector, "fault", fault if write == "create_schemas" else None
    )
    with suppress(Killed):
        env.sync(wrap=injector.services)
    assert injector.writes[-1] == "create_schemas"
    assert ("ExternalSecret" in env.resources()) == (fault == "done twice")
    env.settle()
    assert env.status().reason == "Ready"
    assert owners(env) == {"keycloak": env.name}


@pytest.mark.exhaustive
def test_first_secret_waits_for_a_free_connection_but_a_ready_tenant_does_not(env):
    set_policy(env, connection_limit="2")
    declare(env, "keycloak")
    with ExitStack() as sessions:

        def use_all_connections(write="create_schemas"):
            if write == "create_schemas":
                for _ in range(2):
                    sessions.enter_context(env.session(env.owner_credentials()))

        env.sync(wrap=FaultInjector(before=use_all_connections).services)
        env.settle()
        assert "all connections that the role may have are in use" in env.status().message
        assert "ExternalSecret" not in env.resources()
        sessions.close()
        env.settle()
        assert env.status().reason == "Ready"
        assert owners(env) == {"keycloak": env.name}
        use_all_connections()
        env.settle()
        assert env.status().reason == "Ready"


@pytest.mark.parametrize("annotation", [{"schemas": "a b"}, {"schema": "a"}])
def test_database_is_not_created_while_the_list_is_invalid(env, annotation):
    env.make_tenant()
    env.annotate(**annotation)
    env.settle()
    reason, message = env.status()
    assert reason == "InvalidSpec"
    assert env.resources() == {"PostgreSQLTenant"}
    assert message.startswith("a new Tenant is not provisioned while an annotation is invalid")


@pytest.mark.matrix
def test_schema_of_another_role_is_a_warning_with_its_fix(env):
    env.create_ready_tenant()
    close_public_schema(env)
    env.as_superuser("CREATE SCHEMA theirs", "CREATE SCHEMA unlisted", database=env.name)
    env.annotate(schemas="theirs, ours, public")
    statement = f'ALTER SCHEMA "theirs" OWNER TO "{env.name}"'
    env.settle()
    assert warning(env) == (
        f"another role owns schema 'theirs'. Remove it from annotation {PREFIX}schemas, and use a"
        f" schema with another name. To transfer it instead, read {HAND_OVER} first."
        f" {HAND_OVER_RISK.capitalize()}. If you accept that, then in database {env.name!r}"
        f" {POINTER}, have a superuser run {statement}"
    )
    assert owners(env) == {"theirs": "postgres", "unlisted": "postgres", "ours": env.name}
    env.as_superuser(statement, database=env.name)
    env.settle()
    assert warning(env) == ""
    assert env.reason() == "Ready"


@pytest.mark.exhaustive
@pytest.mark.matrix
def test_public_is_recreated_before_its_extensions(env):
    declare(env, "public", extensions=["hstore"])
    env.settle()
    assert bool(warning(env)) == (major_version(env) < 15)
    env.as_superuser("DROP SCHEMA public CASCADE", database=env.name)
    env.settle()
    assert warning(env) == ""
    assert env.reason() == "Ready"
    assert env.extensions() == {"hstore"}


@pytest.mark.exhaustive
def test_revoked_create_privilege_is_reported_and_the_secret_is_maintained(env):
    env.create_ready_tenant()
    env.as_owner("REVOKE CREATE ON DATABASE {me} FROM {me}")
    env.annotate(schemas="keycloak")
    env.put(username=env.name, password="another password")
    env.settle()
    reason, message = env.status()
    assert reason == "ProvisioningFailed"
    assert env.secret()["password"] == "another password"
    env.as_owner(message.partition(", run ")[2].replace('"NAME"', "{me}"))
    env.settle()
    assert env.status().reason == "Ready"
    assert owners(env) == {"keycloak": env.name}


@pytest.mark.exhaustive
@pytest.mark.matrix
@pytest.mark.rotated
def test_original_role_owns_the_schemas_and_logins_can_use_them(env):
    env.create_ready_tenant()
    close_public_schema(env)
    env.create_ready_login()
    env.annotate(schemas="keycloak")
    env.settle()
    assert warning(env) == ""
    assert owners(env) == {"keycloak": env.name}
    owner = Account(env)
    owner.sql("CREATE TABLE keycloak.realm AS SELECT 7")
    assert Account(env, "reader").sql("TABLE keycloak.realm") == [(7,)]
    env.delete_login()
    env.delete()
    env.settle()
    assert env.is_deleted()
    assert env.resources() == set()
    assert owner.roles() == []


@pytest.mark.exhaustive
def test_schemas_are_created_only_after_an_import(env):
    owner = create_unmanaged(env)
    env.postgres.sql("CREATE SCHEMA existing", database=env.name, login=owner)
    env.annotate(schemas="existing, added")
    env.settle()
    assert env.status().reason == "Conflict"
    assert owners(env) == {"existing": env.name}
    adoption = adopt(env, *IMPORT)
    assert adoption.code == 0
    response = env.sync()
    assert len(response.children) == 1
    assert owners(env) == {"existing": env.name, "added": env.name}


@pytest.mark.exhaustive
def test_schemas_are_recreated_after_a_server_is_restored_or_a_database_lost(env, restore):
    declare(env, "kept, dropped")
    env.settle()
    env.as_owner("DROP SCHEMA dropped")
    restore()
    env.settle()
    assert env.status().reason == "Conflict"
    assert owners(env) == {"kept": env.name}
    run_adoption(env, "restored")
    expected = {"kept": env.name, "dropped": env.name}
    env.settle()
    assert warning(env) == ""
    assert env.reason() == "Ready"
    assert owners(env) == expected
    env.as_superuser("DROP DATABASE {me}")
    run_adoption(env, "lost")
    env.settle()
    assert warning(env) == ""
    assert env.reason() == "Ready"
    assert owners(env) == expected


@pytest.mark.exhaustive
def test_dump_is_restored_in_one_transaction_before_the_annotation_is_added(env, tmp_path):
    def run_client(program, *arguments):
        login = env.owner_credentials()
        where = f"host=127.0.0.1 port={env.postgres.port} user={login.name} dbname={env.name}"
        command = [env.postgres.programs / program, f"--dbname={where}", *arguments]
        password = {"PGPASSWORD": login.password}
        return subprocess.run(command, env=password, capture_output=True, check=False).returncode

    dump = tmp_path / "dump"
    declare(env, "keycloak")
    env.settle()
    env.as_owner("CREATE TABLE keycloak.realm AS SELECT 7")
    code = run_client("pg_dump", "-Fc", f"--file={dump}")
    assert code == 0
    code = run_client("pg_restore", "--clean", "--single-transaction", dump)
    assert code == 0
    actions = sync(env)
    assert actions == []
    env.settle()
    assert warning(env) == ""

    env.reset()
    env.create_ready_tenant()
    code = run_client("pg_restore", "-O", "-x", "--no-comments", "--single-transaction", dump)
    assert code == 0
    env.annotate(schemas="keycloak")
    actions = sync(env)
    assert actions == []
    env.settle()
    assert warning(env) == ""
    assert owners(env) == {"keycloak": env.name}
