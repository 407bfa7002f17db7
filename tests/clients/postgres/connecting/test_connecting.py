"""PostgreSQL logins and sessions, and the error for each kind of rejection."""

from dataclasses import replace

import psycopg
import pytest

from hooks.clients import Admin, Credentials, Endpoint, Row, ServerInfo, SessionInfo, SslMode
from hooks.clients.postgres.errors import LimitReached, NotByPassword
from hooks.core.errors import Blocked, EffectError, Misconfigured, Refused, Unavailable
from hooks_demo.servers.postgres import Credentials as ServerLogin
from tests.support.postgres.client import (
    PASSWORD,
    WRONG_PASSWORD,
    ServerEnvironment,
    credentials_of,
    database_endpoint,
    error_of,
    make_role,
    provision,
)
from tests.support.postgres.lifecycle import LOGIN_REJECTED, NO_CONNECT
from tests.support.postgres.relay import Relay
from tests.support.postgres.replication import start_time
from tests.support.postgres.sqlstates import (
    ADMIN_SHUTDOWN,
    CANNOT_CONNECT_NOW,
    INVALID_CATALOG_NAME,
    INVALID_PASSWORD,
    NOT_IN_PREREQUISITE_STATE,
    PROTOCOL_VIOLATION,
    TOO_MANY_CONNECTIONS,
)
from tests.support.server.process import until
from tests.support.tables import rows

pytestmark = pytest.mark.matrix(admin="createrole")


NOT_SCRAM = NotByPassword(
    "PostgreSQL",
    "cannot log in: the server does not ask for a SCRAM password",
    fix="set scram-sha-256 in pg_hba.conf",
)
POOLER = "a connection pooler seems to be in between"
DIRECT = "the controller needs a direct connection"


def log_in(
    env: ServerEnvironment, login: Credentials, endpoint: Endpoint | None = None
) -> EffectError | None:
    return error_of(lambda: env.bind().log_in(endpoint or env.endpoint, login))


@pytest.mark.matrix(since=17, before=18)
def test_server_info_reports_version_and_admin_attributes(env: ServerEnvironment) -> None:
    with env.bind().administer(env.endpoint, env.login) as admin:
        assert admin.server() == ServerInfo(
            version="17.10",
            version_num=170010,
            start_time=start_time(env.server),
            standby=False,
            read_only=False,
            awaits_standby=False,
            superuser=False,
            createdb=True,
            createrole=True,
            inherit=True,
            registry_creatable=True,
        )


def test_server_info_reports_unprivileged_role(env: ServerEnvironment) -> None:
    login = make_role(env, "plain", "LOGIN NOINHERIT")
    with env.bind().administer(env.endpoint, login) as session:
        found = session.server()
    assert found.superuser is False
    assert found.createdb is False
    assert found.createrole is False
    assert found.inherit is False
    assert found.registry_creatable is False


def test_registry_owned_by_another_role_is_not_creatable(
    env: ServerEnvironment, admin: Admin
) -> None:
    assert admin.server().registry_creatable is True
    login = make_role(env, "plain", "LOGIN CREATEDB CREATEROLE")
    env.sql("GRANT CREATE ON DATABASE postgres TO {}", login.username)
    with env.bind().administer(env.endpoint, login) as session:
        assert session.server().registry_creatable is False


def test_read_only_default_of_a_tenant_database_is_overridden(
    env: ServerEnvironment, row: Row, admin: Admin
) -> None:
    provision(admin, row)
    env.sql("ALTER DATABASE {} SET default_transaction_read_only = on", row.database)
    env.bind().create_extension(database_endpoint(env, row), credentials_of(row), "hstore")
    assert (
        "hstore" in env.bind().log_in(database_endpoint(env, row), credentials_of(row)).extensions
    )


def test_log_in_returns_session_info(env: ServerEnvironment, row: Row, admin: Admin) -> None:
    provision(admin, row)
    assert env.bind().log_in(database_endpoint(env, row), credentials_of(row)) == SessionInfo(
        role=row.role, database=row.database, extensions=frozenset({"plpgsql"})
    )


@pytest.mark.parametrize("password", [r"""p@ss:/?#[]'"\ %""", "a b c ", "SCRAM-SHA-256$x"])
def test_printable_ascii_password_is_accepted(
    env: ServerEnvironment, row: Row, admin: Admin, password: str
) -> None:
    admin.tenants.rows.insert_row(row)
    login = replace(credentials_of(row), password=password)
    admin.tenants.roles.create_role(row.uid, login)
    admin.tenants.roles.open(row.uid, row.role)
    assert env.bind().log_in(env.endpoint, login).role == row.role


def test_non_ascii_tenant_password_is_rejected(row: Row, admin: Admin) -> None:
    admin.tenants.rows.insert_row(row)
    login = replace(credentials_of(row), password="pässwörd ☃")
    assert error_of(lambda: admin.tenants.roles.create_role(row.uid, login)) == Refused(
        "PostgreSQL",
        "a Tenant's password must be of printable ASCII characters",
        fix="store one without others, such as a trailing newline",
    )


def test_wrong_password_is_rejected(env: ServerEnvironment) -> None:
    assert log_in(env, replace(make_role(env, "plain"), password="wrong")) == WRONG_PASSWORD
    assert log_in(env, Credentials("nonesuch", PASSWORD)) == WRONG_PASSWORD


def test_empty_password_is_rejected_before_connecting(env: ServerEnvironment) -> None:
    assert log_in(env, replace(env.login, password="")) == Refused(
        "PostgreSQL", "cannot log in: the username or password is empty"
    )


@rows(
    ("kind", "options", "refusal"),
    {
        "pg_hba": ("rejected", "LOGIN", LOGIN_REJECTED),
        "nologin": ("plain", "NOLOGIN", LOGIN_REJECTED),
        "expired": ("plain", "LOGIN VALID UNTIL '2001-01-01'", WRONG_PASSWORD),
        "connection-limit": (
            "plain",
            "LOGIN CONNECTION LIMIT 0",
            LimitReached(
                "PostgreSQL",
                "cannot log in: all connections that the role may have are in use",
                code=TOO_MANY_CONNECTIONS,
            ),
        ),
        "trust": ("trusted", "LOGIN", NOT_SCRAM),
        "password-in-clear": ("clear", "LOGIN", NOT_SCRAM),
    },
)
def test_login_rejections_map_to_specific_errors(
    env: ServerEnvironment, kind: str, options: str, refusal: EffectError
) -> None:
    assert log_in(env, make_role(env, kind, options)) == refusal


@pytest.mark.parametrize("of", ["role", "database"])
def test_exhausted_connection_limit_raises_limit_reached(
    env: ServerEnvironment, row: Row, admin: Admin, of: str
) -> None:
    row = provision(admin, row)
    env.sql(f"ALTER {of} {{}} CONNECTION LIMIT 1", row.database)
    owner = ServerLogin(row.role, credentials_of(row).password)
    parameters = env.server.parameters(owner, database=row.database)
    with psycopg.connect("", **parameters):  # type: ignore[arg-type]  # all are text
        assert log_in(env, credentials_of(row), database_endpoint(env, row)) == LimitReached(
            "PostgreSQL",
            f"cannot log in: all connections that the {of} may have are in use",
            code=TOO_MANY_CONNECTIONS,
        )
        wrong = replace(credentials_of(row), password="wrong")
        assert log_in(env, wrong, database_endpoint(env, row)) == WRONG_PASSWORD


@pytest.mark.parametrize("unverified", ["disable", "require", "verify-ca"])
def test_cleartext_admin_password_requires_verify_full(
    env: ServerEnvironment, unverified: SslMode
) -> None:
    login = make_role(env, "clear")
    with env.bind().administer(env.endpoint, login) as session:
        assert session.server().version_num > 0
    bare = replace(env.endpoint, ssl_mode=unverified)
    with pytest.raises(Refused) as caught, env.bind().administer(bare, login):
        pass
    assert caught.value == NOT_SCRAM


@pytest.mark.parametrize("password", ["a\0b", "\ud800"], ids=["nul", "surrogate"])
def test_password_with_nul_or_surrogate_is_rejected(env: ServerEnvironment, password: str) -> None:
    assert log_in(env, replace(env.login, password=password)) == Refused(
        "PostgreSQL",
        "cannot log in: the username or password contains an invalid character",
    )


def test_unknown_database_is_reported(env: ServerEnvironment) -> None:
    endpoint = replace(env.endpoint, database="host=evil dbname=postgres")
    assert log_in(env, env.login, endpoint) == Misconfigured(
        "PostgreSQL", "cannot log in: the database does not exist", code=INVALID_CATALOG_NAME
    )


def test_missing_connect_and_disallowed_connections_are_distinguished(
    env: ServerEnvironment, row: Row, admin: Admin
) -> None:
    provision(admin, row)
    plain_role = make_role(env, "plain")
    assert log_in(env, plain_role, database_endpoint(env, row)) == NO_CONNECT
    env.sql("ALTER DATABASE {} ALLOW_CONNECTIONS false", row.database)
    assert log_in(env, credentials_of(row), database_endpoint(env, row)) == Blocked(
        "PostgreSQL",
        "cannot log in: the database accepts no connections",
        code=NOT_IN_PREREQUISITE_STATE,
    )


def test_errors_contain_no_username_or_password(env: ServerEnvironment) -> None:
    login = Credentials("secretive_admin", "hush-hush")
    error = log_in(env, login)
    parts: list[str] = []
    cause: BaseException | None = error
    while cause is not None:
        parts.append(repr(cause) + str(cause))
        cause = cause.__cause__ or cause.__context__
    assert not any(word in part for part in parts for word in ("secretive", "hush"))


def test_tenant_database_settings_do_not_affect_admin_session(
    env: ServerEnvironment, row: Row, admin: Admin
) -> None:
    provision(admin, row)
    env.sql("ALTER DATABASE {} SET search_path = evil, public", row.database)
    env.sql("ALTER DATABASE {} SET role = {}", row.database, row.role)
    with env.bind().administer(database_endpoint(env, row), env.login) as session:
        assert session.server().createrole is True
    with env.bind().administer(database_endpoint(env, row), env.superuser) as session:
        assert session.server().superuser is True


@pytest.mark.parametrize("method", ["log_in", "create_extension"])
def test_pooler_that_only_drops_the_options_is_detected(env, monkeypatch, method):
    options = "hooks.clients.postgres.connecting.connection.startup_options"
    monkeypatch.setattr(options, lambda *_, **__: b"")
    connect = getattr(env.bind(), method)
    assert error_of(lambda: connect(env.endpoint, env.login)) == Misconfigured(
        "PostgreSQL", POOLER, fix=DIRECT
    )


def test_connection_pooler_is_detected(env: ServerEnvironment) -> None:
    with Relay(env.server.port) as relay:
        relay.change_process_id()
        endpoint = replace(env.endpoint, ssl_mode="disable", port=relay.port)
        assert log_in(env, env.login, endpoint) == Misconfigured("PostgreSQL", POOLER, fix=DIRECT)


@rows(
    ("code", "text", "refusal"),
    {
        "pooler": (
            PROTOCOL_VIOLATION,
            "unsupported startup parameter: options",
            Misconfigured(
                "PostgreSQL", f"cannot log in: {POOLER}", fix=DIRECT, code=PROTOCOL_VIOLATION
            ),
        ),
        "starting": (
            CANNOT_CONNECT_NOW,
            "Das Datenbanksystem startet",
            Unavailable(
                "PostgreSQL",
                "cannot log in: the server is starting up or shutting down",
                code=CANNOT_CONNECT_NOW,
            ),
        ),
        "password": (
            INVALID_PASSWORD,
            "Passwort-Authentifizierung für Benutzer »admin« fehlgeschlagen",
            WRONG_PASSWORD,
        ),
        "unknown": (
            "ZZ999",
            "secret sentence",
            Blocked(
                "PostgreSQL",
                "cannot log in: the server refused",
                fix="see the server's log for the cause",
                code="ZZ999",
            ),
        ),
    },
)
def test_errors_are_classified_by_sqlstate_in_any_language(
    env: ServerEnvironment, code: str, text: str, refusal: EffectError
) -> None:
    with Relay(env.server.port) as relay:
        relay.answer(code, text)
        endpoint = replace(env.endpoint, ssl_mode="disable", port=relay.port)
        assert log_in(env, env.login, endpoint) == refusal


def test_advisory_lock_is_exclusive_until_session_closes(env: ServerEnvironment) -> None:
    with env.bind().administer(env.endpoint, env.login) as second:
        with env.bind().administer(env.endpoint, env.login) as first:
            first_has_lock = first.try_lock(env.schema)
            assert first_has_lock is True
            second_has_lock = second.try_lock(env.schema)
            assert second_has_lock is False
            second_has_other_lock = second.try_lock(f"{env.schema}-other")
            assert second_has_other_lock is True
        until(lambda: second.try_lock(env.schema))  # released when the backend has exited


@pytest.mark.matrix(since=14)  # older versions of pg_terminate_backend cannot wait
def test_terminated_session_raises_unavailable(env: ServerEnvironment) -> None:
    with env.bind().administer(env.endpoint, env.login) as admin:
        has_lock = admin.try_lock(env.schema)
        assert has_lock
        env.query(
            "SELECT pg_terminate_backend(pid, 5000) FROM pg_locks WHERE locktype = 'advisory'"
            " AND ((classid::int8 << 32) | objid::int8) = hashtextextended(%s, 0)",
            env.schema,
        )
        ended_by_server = error_of(lambda: admin.tenants.roles.role("postgres"))
    assert ended_by_server == Unavailable(
        "PostgreSQL",
        "cannot read the role: the server is starting up, shutting down or ended the session",
        code=ADMIN_SHUTDOWN,
    )
