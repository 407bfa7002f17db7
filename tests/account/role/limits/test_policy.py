"""The policy of an Instance, on a real server with a non-superuser admin role."""

import psycopg
import pytest

from hooks.core.instance_options import InstanceOptions
from hooks.core.options import MAX_UNKNOWN, PREFIX
from tests.support.accounts.controller import INSTANCES, LOGINS
from tests.support.accounts.environment import major_version, set_policy
from tests.support.accounts.privileges import close_public_schema
from tests.support.accounts.rotation import Account
from tests.support.faults import FaultInjector


def limits(env, where="true"):
    query = f"SELECT rolconnlimit FROM pg_roles WHERE rolname ~ %s AND {where} ORDER BY rolname"  # noqa: S608
    return env.query_column(query, f"^{env.name}")


def create_with_login(env):
    env.create_ready_tenant()
    close_public_schema(env)
    env.create_ready_login()


def test_roles_have_their_limit_before_they_can_log_in(env):
    set_policy(env, connection_limit="5")
    seen = []
    injector = FaultInjector(before=lambda write: write == "open" and seen.append(limits(env)))
    env.make_tenant()
    env.sync(wrap=injector.services)
    close_public_schema(env)
    env.make_login()
    env.sync("reader", kind=LOGINS, wrap=injector.services)
    assert seen == [[5], [5, 5]]


@pytest.mark.exhaustive
def test_limits_follow_the_annotations_for_logins_and_slots(env):
    create_with_login(env)
    Account(env).start()
    for options, expected in (
        ({"connection_limit": "5"}, 5),
        ({"connection_limit_exceptions": f"team-a/{env.name}=9, team-b/{env.name}=3"}, 9),
        ({"connection_limit_exceptions": f"{env.name}=7"}, 9),
        ({"connection_limit_exceptions": None, "connection_limit": None}, 9),
        ({"connection_limit": "-1"}, -1),
    ):
        set_policy(env, **options)
        env.settle()
        assert env.status().reason == "Ready"
        env.settle_login()
        assert env.status_of("reader").reason == "Ready"
        assert limits(env) == [expected] * 3
    env.sync_instance()
    env.effects.clear()
    env.sync_instance()
    env.sync()
    assert env.effects == []


@pytest.mark.exhaustive
def test_zero_connection_limit_stays_until_remediated(env):
    set_policy(env, connection_limit="5")
    env.create_ready_tenant()
    Account(env).start()
    env.as_superuser("ALTER ROLE {me} CONNECTION LIMIT 0")
    env.settle()
    env.sync_instance()
    assert limits(env) == [0, 0]
    env.postgres.sql(env.ready()["message"].partition(" run ")[2], login=env.postgres.admin)
    env.settle()
    assert env.status().reason == "Ready"
    assert limits(env) == [5, 5]


@pytest.mark.exhaustive
@pytest.mark.matrix
def test_unrelated_problem_does_not_delay_connection_limit(env):
    create_with_login(env)
    env.edit(extensions=["missing"])
    set_policy(env, connection_limit="6")
    env.settle()
    assert env.status().reason == "InvalidSpec"
    assert limits(env) == [6, -1]

    env.force_spec(extensions=["not a name"])
    set_policy(env, connection_limit="4")
    with (
        env.session(env.owner_credentials()) as idle,
        env.session(env.owner_credentials()) as blocker,
    ):
        blocker.execute("BEGIN; ALTER ROLE CURRENT_USER PASSWORD 'uncommitted'")
        env.sync_instance()
        assert limits(env) == [4, 4]
        assert idle.execute("SELECT 1").fetchall() == [(1,)]
        with pytest.raises(psycopg.OperationalError):
            blocker.execute("COMMIT")


def test_replaced_role_is_not_limited(env):
    env.create_ready_tenant()
    env.as_superuser("ALTER ROLE {me} RENAME TO {aside}")
    env.postgres.sql(f"CREATE ROLE {env.name}", login=env.postgres.admin)
    set_policy(env, connection_limit="4")
    env.sync_instance()
    env.settle()
    assert env.status().reason == "Conflict"
    assert limits(env) == [-1]


@pytest.mark.exhaustive
@pytest.mark.parametrize("option", ["connection_limit", "conection_limit", "database_defaults"])
def test_new_role_waits_for_valid_policy(env, option):
    set_policy(env, **{option: "many"})
    response = env.sync_instance()
    assert option.replace("_", "-") in response.ready["message"]
    env.make_tenant()
    env.settle()
    assert env.status().reason == "InstanceNotReady"
    assert limits(env, "rolcanlogin") == []
    set_policy(env, **{option: None})
    env.settle()
    assert env.status().reason == "Ready"


@pytest.mark.exhaustive
def test_connection_limit_advice_names_annotation_or_original_role(env):
    set_policy(env, connection_limit="2")
    env.create_ready_tenant()
    slot = Account(env).start()
    env.make_login()
    with env.session(slot), env.session(slot):
        env.settle_login()
        assert f"team-a/{env.name} raised in annotation" in env.status_of("reader").message
        set_policy(env, connection_limit=None)
        env.settle_login()
        assert f'ALTER ROLE "{env.name}" CONNECTION LIMIT 3' in env.status_of("reader").message


@pytest.mark.exhaustive
def test_max_logins_rejects_only_new_logins(env):
    set_policy(env, max_logins="1")
    create_with_login(env)
    env.make_login("worker")
    for value, reason in (("0", "InvalidSpec"), ("x", "InstanceNotReady"), ("1", "InvalidSpec")):
        set_policy(env, max_logins=value)
        env.settle_login()
        assert env.status_of("reader").reason == "Ready"
        env.settle_login("worker")
        assert env.status_of("worker").reason == reason
    assert len(env.login_rows()) == 1
    env.delete_login()
    env.settle_login("worker")
    assert env.status_of("worker").reason == "Ready"


@pytest.mark.exhaustive
@pytest.mark.matrix
def test_default_timeouts_are_set_once(env):
    set_policy(env, database_defaults="statement_timeout=5min, transaction_timeout=1h")
    create_with_login(env)
    response = env.sync_instance()
    is_reported = "has no transaction_timeout" in response.ready["message"]
    assert is_reported == (major_version(env) < 17)
    for expected in ("5min", "0"):
        with env.session(env.credentials_of("reader")) as session:
            assert session.execute("SHOW statement_timeout").fetchall() == [(expected,)]
        env.as_owner("ALTER DATABASE {me} RESET statement_timeout")
        env.settle()
        assert env.status().reason == "Ready"


@pytest.mark.exhaustive
def test_allowed_attributes_extend_to_slots_but_not_to_logins(env):
    create_with_login(env)
    slot = Account(env).start().name
    for role in (env.name, slot, f"{env.name}_reader"):
        env.as_superuser(f"ALTER ROLE {role} REPLICATION BYPASSRLS")
    set_policy(env, allowed_role_attributes=f"{env.name}=BYPASSRLS")
    env.settle()
    assert env.status().message.endswith('ALTER ROLE "NAME" NOREPLICATION')
    for value in (f"{env.name}=REPLICATION+BYPASSRLS", "a mistake"):
        set_policy(env, allowed_role_attributes=value)
        env.settle()
        assert env.status().reason == "Ready"
        env.settle_login()
        assert env.status_of("reader").reason == "ProvisioningFailed"


@pytest.mark.matrix
def test_replication_role_gets_limit_or_superuser_statement(env):
    env.create_ready_tenant()
    env.as_superuser("ALTER ROLE {me} REPLICATION")
    set_policy(env, allowed_role_attributes=f"{env.name}=REPLICATION", connection_limit="7")
    if major_version(env) < 16:
        statement = f'ALTER ROLE "{env.name}" CONNECTION LIMIT 7'
        env.settle()
        assert env.ready()["message"].endswith(f"Have a superuser run {statement}")
        response = env.sync_instance()
        assert statement in response.ready["message"]
        env.as_superuser(statement)
    env.settle()
    assert env.status().reason == "Ready"
    assert limits(env) == [7]


@pytest.mark.variants("exhaustive")
@pytest.mark.parametrize(
    ("key", "value"),
    [
        (f"{PREFIX}allowed-namespace", "team-a"),
        (f"{PREFIX}allowedNamespaces", "team-a"),
        (f"{PREFIX}namespace-allowlist", "team-a"),
        ("databases.dupan.top/allowed-namespace", "team-a"),
        ("allowed-namespaces", "team-a"),
        (f"{PREFIX}allowed-namespaces", "*, !team-a"),
    ],
)
def test_invalid_allowed_namespaces_blocks_only_new_tenants(env, key, value):
    env.create_ready_tenant()
    instance = env.get(INSTANCES, "shared")
    others = {f"{PREFIX}aa{number}": "" for number in range(MAX_UNKNOWN)}
    for annotations in (others | {key: value}, {key: value}):
        instance["metadata"]["annotations"] = annotations
        instance = env.cluster.replace(instance)
        assert "allowed_namespaces" in InstanceOptions.of(instance).invalid
    response = env.sync_instance()
    assert f"annotation {key} is " in response.ready["message"]
    env.settle()
    assert env.status().reason == "Ready"

    env.name += "new"
    env.make_tenant()
    env.settle()
    assert env.status().reason == "InstanceNotReady"
    assert env.status().message == (
        f"annotation {PREFIX}allowed-namespaces of PostgreSQLInstance shared is invalid or"
        " misspelt: ask its administrator to correct it"
    )
    assert env.resources() == {"PostgreSQLTenant"}
    set_policy(env, allowed_namespaces="team-a")
    env.settle()
    assert env.status().reason == "Ready"
