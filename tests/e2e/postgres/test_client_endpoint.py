"""Tenants and logins behind the PgBouncer of docs/pooler.md."""

import socket
from contextlib import closing
from dataclasses import replace

import psycopg
import pytest

from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.postgres import PostgresServer
from tests.app.running import until
from tests.docs.pages import fenced, section
from tests.e2e.postgres.pooler_recipe import PAGE, Pooler, prepare_server
from tests.login.house import House
from tests.rotation.account import Account
from tests.tenant.world import BASE, INSTANCES


@pytest.fixture(scope="module")
def street(openbao, authority, tmp_path_factory):
    with (
        PostgresServer.start(tmp_path_factory.mktemp("pooled"), authority) as server,
        House(server, openbao, authority, tmp_path_factory.mktemp("street")) as made,
    ):
        made._servers.keepers = keepers = prepare_server(server)  # noqa: SLF001
        made.config = replace(made.config, connect_roles=keepers)
        made.deploy(BASE)
        made.make_instance()
        yield made


@pytest.fixture
def house(street):
    street.annotate("shared", kind=INSTANCES, client_endpoint=None)
    street.begin()
    street.born()
    return street


@pytest.fixture
def pooler(house, authority, request):
    with Pooler(house.postgres, authority, **getattr(request, "param", {})) as started:
        yield started


def point_to(house, address):
    """Set the client endpoint; return the Secret's port and the Ready reason."""
    house.annotate("shared", kind=INSTANCES, client_endpoint=address)
    Account(house).reconcile()
    return int(house.secret()["port"]), house.reason()


def current_user(connection):
    return connection.execute("SELECT current_user").fetchone()[0]


def works(pooler, house, login):
    try:
        with pooler.connect(login, house.name) as connection:
            return current_user(connection) == house.name
    except psycopg.OperationalError:
        return False


both_modes = pytest.mark.parametrize(
    "pooler", [{}, {"pool_mode": "session"}], ids=["transaction", "session"], indirect=True
)


@both_modes
def test_secrets_follow_the_annotation_and_deletion_ends_pooled_sessions(house, pooler):
    direct = house.secret()
    assert point_to(house, pooler.address) == (pooler.port, "Ready"), house.says()
    assert all(pooler.address in house.secret()[key] for key in ("uri", "jdbc-uri", "pgpass"))
    house.effects.clear()
    assert (house.sync(), house.effects) == (house.sync(), [])
    house.hired()
    uri, ca = house.secret_of("reader")["uri"], str(house.postgres.ca_file)
    with (
        closing(psycopg.connect(uri, sslrootcert=ca)) as reader,
        closing(pooler.connect(house.login(), house.name)) as owner,
    ):
        assert (current_user(reader), reader.info.port) == (f"{house.name}_reader", pooler.port)
        owner.execute("BEGIN; CREATE TABLE held ()")
        point_to(house, None)
        assert house.secret() == direct
        house.fire()
        house.delete()
        assert house.settle() == {}
    assert house.asked("SELECT oid FROM pg_database WHERE datname = %s", house.name) == []


@pytest.mark.parametrize(
    ("pooler", "cause"),
    [
        ({"auth_query": "SELECT * FROM missing($1)"}, "rejected the login"),
        ({"auth_type": "plain"}, "auth_type = scram-sha-256"),
        ({"client_tls_sslmode": "disable"}, "TLS"),
    ],
    indirect=["pooler"],
)
def test_a_misconfigured_pooler_does_not_replace_the_secret(house, pooler, cause):
    assert point_to(house, pooler.address) == (house.postgres.port, "Ready")
    assert cause in house.says()[1]


def test_an_untrusted_pooler_does_not_replace_the_secret(house, tmp_path):
    with Pooler(house.postgres, Authority(tmp_path / "other")) as pooler:
        assert point_to(house, pooler.address) == (house.postgres.port, "Ready")
    assert "not signed by the configured CA" in house.says()[1]


def test_a_wrong_endpoint_keeps_the_address_and_passwords_still_change(house, pooler):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        mistakes = {f"127.0.0.1:{closed.getsockname()[1]}": "does not respond", ":": "is invalid"}
        for address, cause in mistakes.items():
            assert point_to(house, address) == (house.postgres.port, "Ready")
            assert cause in house.says()[1]
        point_to(house, pooler.address)
        for address, cause in mistakes.items():
            house.put(username=house.name, password=cause)
            assert point_to(house, address) == (pooler.port, "DependencyUnavailable")
            assert house.secret()["password"] == cause
            assert works(pooler, house, house.login())


def test_ready_follows_an_outage_of_the_pooler(house, pooler):
    point_to(house, pooler.address)
    pooler.console(f"DISABLE {house.name}")
    assert point_to(house, pooler.address) == (pooler.port, "DependencyUnavailable")
    assert house.ready()["status"] == "False"
    house.make_login("new")
    assert house.told("new")[0] == "DependencyUnavailable"
    pooler.console(f"ENABLE {house.name}")
    assert (house.after()[0], house.told("new")[0]) == ("Ready", "Ready")


@pytest.mark.parametrize("pooler", [{"default_pool_size": 1}], indirect=True)
def test_a_full_pool_stays_ready(house, pooler):
    point_to(house, pooler.address)
    with pooler.connect(house.login(), house.name) as busy, busy.transaction():
        house.sync()
    assert house.reason() == "Ready"


@both_modes
def test_rotation_waits_for_idle_connections_and_reuses_slots(house, pooler):
    point_to(house, pooler.address)
    account = Account(house)
    history = [account.credentials(), account.start()]
    assert account.next_interval() == history[-1]
    assert "still has connections" in account.condition()[1]
    for command in (f"RECONNECT {house.name}", "SET server_idle_timeout = 1"):
        pooler.console(command)
        until(lambda: account.next_interval() != history[-1])
        history.append(account.credentials())
        assert [works(pooler, house, each) for each in history[-3:]] == [False, True, True]
    assert history[1].name == history[3].name


def test_a_credential_that_the_pooler_rejects_is_not_published(house, authority):
    query = "SELECT $1::name, {} WHERE $1::name = '{}'"
    (verifier,) = house.asked("SELECT rolpassword FROM pg_authid WHERE rolname = %s", house.name)
    only_original = query.format(f"'{verifier}'", house.name)
    with Pooler(house.postgres, authority, auth_query=only_original) as pooler:
        assert point_to(house, pooler.address) == (pooler.port, "Ready")
        account = Account(house)
        assert account.credentials() == account.start()
    assert "the pooler rejected the login" in account.condition()[1]
    assert house.reason() == "Ready"


def test_clients_of_the_pooler_survive_a_revocation_until_they_are_killed(house, pooler):
    point_to(house, pooler.address)
    leaked = house.login()
    with closing(pooler.connect(leaked, house.name)) as client:
        current_user(client)
        current = Account(house).annotate(rotate_now="leak")
        assert [works(pooler, house, each) for each in (leaked, current)] == [False, True]
        assert current_user(client) == house.name
        (advice,) = fenced(section(PAGE, "After a leak"), "sql")
        pooler.console(*advice.text.replace("orders", house.name).strip().splitlines())
        with pytest.raises(psycopg.OperationalError):
            current_user(client)
    assert works(pooler, house, current)


def test_a_role_at_its_connection_limit_stays_ready(house, pooler):
    point_to(house, pooler.address)
    pooler.console(f"KILL {house.name}", f"RESUME {house.name}")
    with house.session(house.login()):
        house.operator("ALTER ROLE {me} CONNECTION LIMIT 1")
        house.sync()  # PgBouncer remembers the server's refusal, and rejects the next client
        house.sync()
    assert house.reason() == "Ready"
