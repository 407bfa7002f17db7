"""Tenants and logins behind the PgBouncer of docs/guides/pooler.md."""

import select
import socket
from contextlib import ExitStack, closing, nullcontext

import psycopg
import pytest

from hooks.clients import Credentials
from hooks.clients.instances import endpoint_of
from hooks.clients.postgres import PostgresServers
from hooks.clients.postgres.connecting.idle import MAX_SESSIONS, VerifiedCredentials
from hooks.core.deadline import Deadline
from hooks_demo.external_secrets import EXTERNAL_SECRET
from hooks_demo.servers.certificates import Authority
from metalocal.cluster.kinds import SECRET
from tests.support.accounts.adoption import adopt
from tests.support.accounts.connections import busy, dead_address
from tests.support.accounts.controller import INSTANCES, NAMESPACE
from tests.support.accounts.drill import rebuild
from tests.support.accounts.environment import TenantEnvironment
from tests.support.accounts.rotation import Account
from tests.support.docs.pages import DOCS, fenced, section
from tests.support.docs.quotes import assert_quoted
from tests.support.postgres.pooler_recipe import PAGE, Pooler, pooled_environment
from tests.support.server.process import until


@pytest.fixture(scope="module")
def shared_env(openbao, authority, tmp_path_factory):
    with pooled_environment(openbao, authority, tmp_path_factory.mktemp("env"), 60) as environment:
        yield environment


@pytest.fixture
def env(shared_env):
    shared_env.annotate("shared", kind=INSTANCES, client_endpoint=None)
    shared_env.reset()
    shared_env.create_ready_tenant()
    return shared_env


@pytest.fixture
def pooler(env, authority, request):
    with Pooler(env.postgres, authority, **getattr(request, "param", {})) as started:
        yield started


def point_to(env, address):
    """Set the client endpoint, and reconcile the Tenant."""
    env.annotate("shared", kind=INSTANCES, client_endpoint=address)
    env.sync()
    Account(env).reconcile()


def point_to_until(env, address, condition):
    def attempt():
        point_to(env, address)
        return condition()

    until(attempt)


def secret_port(env):
    return int(env.secret()["port"])


def current_user(connection):
    return connection.execute("SELECT current_user").fetchone()[0]


def works(pooler, env, login):
    try:
        with pooler.connect(login, env.name) as connection:
            return current_user(connection) == env.name
    except psycopg.OperationalError:
        return False


both_modes = pytest.mark.parametrize(
    "pooler", [{}, {"pool_mode": "session"}], ids=["transaction", "session"], indirect=True
)


@both_modes
def test_secrets_follow_the_annotation_and_deletion_ends_pooled_sessions(env, pooler):
    direct = env.secret()
    point_to(env, pooler.address)
    assert secret_port(env) == pooler.port, env.status()
    assert env.reason() == "Ready", env.status()
    assert all(pooler.address in env.secret()[key] for key in ("uri", "jdbc-uri", "pgpass"))
    env.annotate(
        secret_keys="DIRECT: $(direct-uri) $(direct-jdbc-uri) $(direct-host):$(direct-port)"
    )
    Account(env).reconcile()
    assert env.secret()["DIRECT"] == "{uri} {jdbc-uri} {host}:{port}".format_map(direct)
    env.annotate(secret_keys=None)
    Account(env).reconcile()
    env.effects.clear()
    first = env.sync()
    second = env.sync()
    assert first == second
    assert env.effects == []
    env.create_ready_login()
    uri = env.secret_of("reader")["uri"]
    ca = str(env.postgres.ca_file)
    with (
        closing(psycopg.connect(uri, sslrootcert=ca)) as reader,
        closing(pooler.connect(env.owner_credentials(), env.name)) as owner,
    ):
        assert current_user(reader) == f"{env.name}_reader"
        assert reader.info.port == pooler.port
        owner.execute("BEGIN; CREATE TABLE held ()")
        point_to(env, None)
        assert env.secret() == direct
        env.delete_login()
        env.delete()
        env.settle()
        assert env.is_deleted()
    assert env.query_column("SELECT oid FROM pg_database WHERE datname = %s", env.name) == []


@pytest.mark.parametrize(
    ("pooler", "cause"),
    [
        ({"auth_query": "SELECT * FROM missing($1)"}, "rejected the login"),
        ({"auth_type": "plain"}, "auth_type = scram-sha-256"),
        ({"client_tls_sslmode": "disable"}, "TLS"),
    ],
    indirect=["pooler"],
)
def test_misconfigured_pooler_does_not_replace_secret(env, pooler, cause):
    point_to(env, pooler.address)
    assert secret_port(env) == env.postgres.port
    assert env.reason() == "Ready"
    assert cause in env.status().message


@pytest.mark.parametrize("pooler", [{"auth_query": "SELECT * FROM missing($1)"}], indirect=True)
def test_troubleshooting_shows_a_rejected_login(env, pooler):
    point_to(env, pooler.address)
    message = f"{env.reason()}: {env.ready()['message']}"
    page = DOCS / "operate" / "troubleshooting-logins.md"
    assert_quoted(page, "The pooler rejects the login", message)


def test_untrusted_pooler_does_not_replace_secret(env, tmp_path):
    with Pooler(env.postgres, Authority(tmp_path / "other")) as pooler:
        point_to(env, pooler.address)
        assert secret_port(env) == env.postgres.port
        assert env.reason() == "Ready"
    assert "not signed by the configured CA" in env.status().message


def test_bad_endpoint_keeps_address_and_allows_password_changes(env, pooler):
    with dead_address() as dead:
        mistakes = {dead: "does not respond", ":": "is invalid"}
        for address, cause in mistakes.items():
            point_to(env, address)
            assert secret_port(env) == env.postgres.port
            assert env.reason() == "Ready"
            assert cause in env.status().message
        point_to(env, pooler.address)
        for address, cause in mistakes.items():
            env.put(username=env.name, password=cause)
            point_to(env, address)
            assert secret_port(env) == pooler.port
            assert env.reason() == "DependencyUnavailable"
            assert env.secret()["password"] == cause
            assert works(pooler, env, env.owner_credentials())


def test_ready_follows_an_outage_of_the_pooler(env, pooler):
    point_to(env, pooler.address)
    pooler.console(f"DISABLE {env.name}")
    point_to(env, pooler.address)
    assert secret_port(env) == pooler.port
    assert env.reason() == "DependencyUnavailable"
    assert env.ready()["status"] == "False"
    env.make_login("new")
    env.settle_login("new")
    assert env.status_of("new").reason == "DependencyUnavailable"
    pooler.console(f"ENABLE {env.name}")
    env.settle()
    assert env.status().reason == "Ready"
    env.settle_login("new")
    assert env.status_of("new").reason == "Ready"


@pytest.mark.parametrize(
    ("settings", "cause"),
    [
        ({"auth_query": "SELECT * FROM missing($1)"}, "rejected the login"),
        ({"route": "dbname=postgres"}, "Correct the pooler's routing"),
    ],
)
def test_failed_login_is_the_result_of_a_sync_request(env, pooler, authority, settings, cause):
    point_to(env, pooler.address)
    with Pooler(env.postgres, authority, **settings) as misconfigured:
        point_to(env, misconfigured.address)
        env.request_sync("1")
        response = env.sync()
    assert cause in response.ready["message"]
    assert response.status.get("lastHandledSyncRequest") == "1"


def test_sync_request_waits_for_an_unreachable_pooler(env, pooler):
    point_to(env, pooler.address)
    with dead_address() as dead:
        point_to(env, dead)
        env.request_sync("1")
        response = env.sync()
    assert "does not respond" in response.ready["message"]
    assert "lastHandledSyncRequest" not in response.status


@pytest.mark.parametrize("pooler", [{"default_pool_size": 1}], indirect=True)
def test_tenant_stays_ready_when_pool_is_full(env, pooler):
    point_to(env, pooler.address)
    with pooler.connect(env.owner_credentials(), env.name) as busy, busy.transaction():
        env.sync()
    assert env.reason() == "Ready"


@both_modes
def test_rotation_waits_for_idle_connections_and_reuses_slots(env, pooler):
    point_to(env, pooler.address)
    account = Account(env)
    history = [account.credentials(), account.start()]
    current = account.next_interval()
    assert current == history[-1]
    assert "still has connections" in account.condition().message
    for command in (f"RECONNECT {env.name}", "SET server_idle_timeout = 1"):
        pooler.console(command)
        until(lambda: account.next_interval() != history[-1])
        history.append(account.credentials())
        assert [works(pooler, env, each) for each in history[-3:]] == [False, True, True]
    assert history[1].name == history[3].name


def test_credential_rejected_by_pooler_is_not_published(env, authority):
    query = "SELECT $1::name, {} WHERE $1::name = '{}'"
    (verifier,) = env.query_column("SELECT rolpassword FROM pg_authid WHERE rolname = %s", env.name)
    only_original = query.format(f"'{verifier}'", env.name)
    with Pooler(env.postgres, authority, auth_query=only_original) as pooler:
        point_to(env, pooler.address)
        assert secret_port(env) == pooler.port
        assert env.reason() == "Ready"
        account = Account(env)
        published = account.credentials()
        current = account.start()
        assert current == published
    assert "the pooler rejected the login" in account.condition().message
    assert env.reason() == "Ready"


def revoke(env):
    Account(env).annotate(rotate_now="leak")


def recreate_tenant(env):
    env.delete()
    env.settle()
    assert env.is_deleted()
    env.create_ready_tenant()


def move_tenant(env):
    database = env.name
    env.edit(deletionPolicy="Retain")
    env.delete()
    env.settle()
    env.name = f"{database}-next"
    env.make_tenant(database=database, loginRole=database)
    adoption = adopt(env, "--apply=moved")
    assert f"run KILL {database}; RESUME {database};\n" in adoption.output
    env.settle()
    assert env.status().reason == "Ready"


def recreate_login(env):
    env.delete_login()
    env.create_ready_login()


@pytest.mark.variants("release")
@pytest.mark.parametrize("change", [revoke, recreate_tenant, move_tenant, recreate_login])
def test_idle_pooler_client_outlives_its_password_until_it_is_killed(env, pooler, change):
    database = env.name
    is_login = change is recreate_login
    point_to(env, pooler.address)
    if is_login:
        env.create_ready_login()
    credentials = (lambda: env.credentials_of("reader")) if is_login else env.owner_credentials
    old = credentials()
    with closing(pooler.connect(old, database)) as client:
        current_user(client)
        change(env)
        with pytest.raises(psycopg.OperationalError):
            pooler.connect(old, database)
        with pooler.connect(credentials(), database) as successor:
            assert current_user(successor) == old.name
        assert current_user(client) == old.name
        (advice,) = fenced(section(PAGE, "Disconnect the pooler's clients"), "sql")
        pooler.console(*advice.text.replace("orders", database).strip().splitlines())
        with pytest.raises(psycopg.OperationalError):
            current_user(client)
    with pooler.connect(credentials(), database) as successor:
        assert current_user(successor) == old.name


@pytest.mark.parametrize("pooler", [{"client_idle_timeout": 1}], indirect=True)
def test_idle_timeout_disconnects_a_forgotten_client(env, pooler):
    with closing(pooler.connect(env.owner_credentials(), env.name)) as client:
        current_user(client)
        until(lambda: select.select([client.fileno()], [], [], 0)[0])
        with pytest.raises(psycopg.OperationalError):
            current_user(client)


def settle_until_ready(env):
    def attempt():
        env.settle()
        return env.reason() == "Ready"

    until(attempt)


def conditions(env):
    return {each["type"]: each["reason"] for each in env.tenant()["status"]["conditions"]}


POSTPONED = {"Ready": "Ready", "ClientEndpointVerified": "Postponed"}


def test_postponed_login_keeps_ready_and_secret_and_becomes_a_warning(env, pooler):
    with busy(env):
        point_to(env, pooler.address)
        assert secret_port(env) == env.postgres.port
        assert env.reason() == "Ready"
        assert conditions(env) == POSTPONED
        first = env.sync()
        second = env.sync()
        assert first == second
        response = env.sync()
        assert response.recheck < 60
        env.wait(1800)
        env.sync()
        assert conditions(env) == POSTPONED | {"Warning": "NeedsAttention"}
    point_to_until(
        env, pooler.address, lambda: secret_port(env) == pooler.port and env.reason() == "Ready"
    )
    assert conditions(env) == {"Ready": "Ready"}
    pooler.console(f"DISABLE {env.name}")
    with busy(env):
        point_to(env, pooler.address)
        assert secret_port(env) == pooler.port
        assert env.reason() == "Ready"
    point_to_until(env, pooler.address, lambda: env.reason() == "DependencyUnavailable")
    with busy(env):
        point_to(env, pooler.address)
        assert secret_port(env) == pooler.port
        assert env.reason() == "DependencyUnavailable"


def test_scheduled_rotation_waits_for_a_postponed_login(env, pooler):
    point_to(env, pooler.address)
    account = Account(env)
    published = env.owner_credentials()
    with busy(env):
        current = account.start()
        assert current == published
        assert "waits for the client endpoint" in account.condition().message
    until(lambda: account.reconcile() != published)


@pytest.mark.parametrize("is_retired", [False, True])
def test_revocation_and_turning_rotation_off_do_not_wait(env, pooler, is_retired):
    account = Account(env)
    account.rotate_twice() if is_retired else account.start()
    point_to(env, pooler.address)
    with busy(env):
        original = account.annotate(rotate_every=None)
        assert original.name == env.name
        assert conditions(env)["Ready"] == "Ready"
        current = account.annotate(rotate_now="leak")
        assert current != original
        assert conditions(env)["Ready"] == "Ready"
    assert works(pooler, env, current)


@pytest.mark.parametrize("is_adopted", [False, True])
def test_new_account_gets_its_secret_at_once_and_is_ready_after_its_login(env, pooler, is_adopted):
    point_to(env, pooler.address)
    if is_adopted:
        rebuild(env)
        env.settle()
        assert env.status().reason == "Conflict"
        adoption = adopt(env, "--apply=retained,instance")
        assert adoption.code == 0
    else:
        env.reset()
        env.annotate("shared", kind=INSTANCES, client_endpoint=pooler.address)
        env.make_tenant()
    with busy(env):
        env.settle()
        assert secret_port(env) == pooler.port
        assert conditions(env) == {"Ready": "Reconciling", "ClientEndpointVerified": "NotVerified"}
        assert "postponed" in env.status().message
    settle_until_ready(env)
    assert conditions(env) == {"Ready": "Ready"}


def delete_external_secret(env):
    env.cluster.delete(EXTERNAL_SECRET, NAMESPACE, env.target)
    env.project()
    assert env.cluster.get(SECRET, NAMESPACE, env.target) is None


def delete_and_fail_to_recreate(env):
    delete_external_secret(env)
    env.cluster.replace_status(env.tenant() | {"status": env.call(env.tenant()).status})


def restore_without_status(env):
    env.orphan_secret()
    env.lose_status()


@pytest.mark.parametrize("is_busy", [False, True])
@pytest.mark.parametrize(
    "accident",
    [
        delete_external_secret,
        delete_and_fail_to_recreate,
        TenantEnvironment.orphan_secret,
        restore_without_status,
    ],
)
def test_secret_without_external_secret_does_not_move_to_a_dead_pooler(env, accident, is_busy):
    before = env.secret()
    with dead_address() as address, busy(env) if is_busy else nullcontext():
        point_to(env, address)
        accident(env)
        point_to(env, address)
        assert env.reason() == "Ready"
        assert env.secret() == before


@pytest.mark.parametrize("accident", [delete_external_secret, restore_without_status])
def test_secret_without_external_secret_stays_on_the_pooler(env, pooler, accident):
    point_to(env, pooler.address)
    before = env.secret()
    with busy(env):
        accident(env)
        point_to(env, pooler.address)
        assert env.secret() == before


def test_previous_password_in_a_restored_secret_keeps_its_address(env):
    before = env.secret()
    Account(env).start()
    restore_without_status(env)
    env.change_secret(**before)
    with dead_address() as address:
        point_to(env, address)
        assert secret_port(env) == env.postgres.port
        assert env.reason() == "Ready"


@pytest.mark.parametrize(
    "values", [{"host": "{{ .password }}"}, {"port": "65536"}, {"password": "rejected"}]
)
def test_address_of_an_invalid_or_stale_secret_is_not_kept(env, values):
    restore_without_status(env)
    env.change_secret(**values)
    with dead_address() as address:
        point_to(env, address)
        assert "{host}:{port}".format_map(env.secret()) == address


def test_controller_does_not_connect_to_the_address_in_a_secret(env):
    restore_without_status(env)
    with dead_address() as address, socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
        env.change_secret(host="127.0.0.1", port=str(port))
        point_to(env, address)
        assert secret_port(env) == port
        assert env.reason() == "DependencyUnavailable"
        readable, _, _ = select.select([listener], [], [], 0)
        assert readable == []


def test_idle_sessions_of_the_controller_do_not_make_a_server_busy(openbao, authority, tmp_path):
    with (
        pooled_environment(openbao, authority, tmp_path, 25) as env,
        Pooler(env.postgres, authority) as pooler,
    ):
        endpoint = endpoint_of(env.get(INSTANCES, "shared"))
        admin = env.postgres.admin
        verified = VerifiedCredentials("uid", "1", lambda: Credentials(admin.name, admin.password))
        replicas = [PostgresServers(ca_file=authority.ca_file) for _ in range(2)]
        with ExitStack() as stack:
            for replica in replicas * MAX_SESSIONS:
                stack.enter_context(replica.bind(Deadline(120)).administer(endpoint, verified))
        env.annotate("shared", kind=INSTANCES, client_endpoint=pooler.address)
        env.make_tenant()
        settle_until_ready(env)
        assert secret_port(env) == pooler.port
        for replica in replicas:  # each replaces the sessions that were closed
            with replica.bind(Deadline(120)).administer(endpoint, verified) as session:
                assert session.limits.has_spare_connections()
            replica.idle.close()


def test_tenant_stays_ready_at_role_connection_limit(env, pooler):
    point_to(env, pooler.address)
    pooler.console(f"KILL {env.name}", f"RESUME {env.name}")
    with env.session(env.owner_credentials()):
        env.as_superuser("ALTER ROLE {me} CONNECTION LIMIT 1")
        env.sync()  # PgBouncer remembers the server's refusal, and rejects the next client
        env.sync()
    assert env.reason() == "Ready"
