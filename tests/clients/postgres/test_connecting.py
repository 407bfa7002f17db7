"""Logging in: who is let in, and how each refusal reads."""

from __future__ import annotations

import secrets
from dataclasses import replace

import psycopg
import pytest

from hooks.clients import Admin, Credentials, Endpoint, Row, ServerInfo, SessionInfo, SslMode
from hooks.clients.postgres.errors import LimitReached, NotByPassword
from hooks.core.errors import Blocked, Denied, EffectError, Misconfigured, Refused, Unavailable
from hooks_demo.servers.postgres import Credentials as ServerLogin
from tests.app.running import until
from tests.clients.postgres.conftest import ServerEnvironment, ended, inside, provide, tenant
from tests.clients.postgres.relay import Relay
from tests.tables import rows

PASSWORD = "correct horse"

WRONG = Refused(
    "PostgreSQL",
    "cannot log in: the username or password is wrong, or the password has expired",
    code="28P01",
)
NOT_LET_IN = Refused(
    "PostgreSQL",
    "cannot log in: the server rejects this role: see pg_hba.conf, or it has NOLOGIN",
    code="28000",
)
NOT_SCRAM = NotByPassword(
    "PostgreSQL",
    "cannot log in: the server does not ask for a SCRAM password: set scram-sha-256 in pg_hba.conf",
)
POOLER = "a connection pooler seems to be in between; the controller needs a direct connection"


def make_role(env: ServerEnvironment, kind: str, options: str = "LOGIN") -> Credentials:
    """Make a role with PASSWORD; see HBA for the kinds."""
    name = f"{kind}_{secrets.token_hex(4)}"
    env.sql(f"CREATE ROLE {{}} PASSWORD '{PASSWORD}' {options}", name)
    return Credentials(name, PASSWORD)


def log_in(
    env: ServerEnvironment, login: Credentials, endpoint: Endpoint | None = None
) -> EffectError | None:
    return ended(lambda: env.bind().log_in(endpoint or env.endpoint, login))


def test_the_server_tells_about_itself_and_the_admin(env: ServerEnvironment) -> None:
    with env.bind().administer(env.endpoint, env.login) as admin:
        assert admin.server() == ServerInfo(
            version="17.10",
            version_num=170010,
            standby=False,
            read_only=False,
            awaits_standby=False,
            superuser=False,
            createdb=True,
            createrole=True,
            inherit=True,
            registry_creatable=True,
        )


def test_a_role_without_rights_is_told_so(env: ServerEnvironment) -> None:
    login = make_role(env, "plain", "LOGIN NOINHERIT")
    with env.bind().administer(env.endpoint, login) as session:
        found = session.server()
    assert (found.superuser, found.createdb, found.createrole, found.inherit) == (
        False,
        False,
        False,
        False,
    )
    assert found.registry_creatable is False


def test_somebody_elses_registry_is_not_ours_to_create(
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
    provide(admin, row)
    env.sql("ALTER DATABASE {} SET default_transaction_read_only = on", row.database)
    env.bind().create_extension(inside(env, row), tenant(row), "hstore")
    assert "hstore" in env.bind().log_in(inside(env, row), tenant(row)).extensions


def test_a_login_says_where_it_got(env: ServerEnvironment, row: Row, admin: Admin) -> None:
    provide(admin, row)
    assert env.bind().log_in(inside(env, row), tenant(row)) == SessionInfo(
        role=row.role, database=row.database, extensions=frozenset({"plpgsql"})
    )


@pytest.mark.parametrize("password", [r"""p@ss:/?#[]'"\ %""", "a b c ", "SCRAM-SHA-256$x"])
def test_any_printable_password_will_do(
    env: ServerEnvironment, row: Row, admin: Admin, password: str
) -> None:
    admin.tenants.rows.insert_row(row)
    login = replace(tenant(row), password=password)
    admin.tenants.roles.create_role(row.uid, login)
    admin.tenants.roles.open(row.uid, row.role)
    assert env.bind().log_in(env.endpoint, login).role == row.role


def test_a_tenants_password_with_other_characters_is_refused(row: Row, admin: Admin) -> None:
    admin.tenants.rows.insert_row(row)
    login = replace(tenant(row), password="pässwörd ☃")
    assert ended(lambda: admin.tenants.roles.create_role(row.uid, login)) == Refused(
        "PostgreSQL",
        "a Tenant's password must be of printable ASCII characters: store one without others,"
        " such as a trailing newline",
    )


def test_a_wrong_password_is_refused(env: ServerEnvironment) -> None:
    assert log_in(env, replace(make_role(env, "plain"), password="wrong")) == WRONG
    assert log_in(env, Credentials("nonesuch", PASSWORD)) == WRONG


def test_an_empty_password_is_refused_without_asking(env: ServerEnvironment) -> None:
    assert log_in(env, replace(env.login, password="")) == Refused(
        "PostgreSQL", "cannot log in: the username or password is empty"
    )


@rows(
    ("kind", "options", "refusal"),
    {
        "pg_hba": ("rejected", "LOGIN", NOT_LET_IN),
        "nologin": ("plain", "NOLOGIN", NOT_LET_IN),
        "expired": ("plain", "LOGIN VALID UNTIL '2001-01-01'", WRONG),
        "connection-limit": (
            "plain",
            "LOGIN CONNECTION LIMIT 0",
            LimitReached(
                "PostgreSQL",
                "cannot log in: all connections that the role may have are in use",
                code="53300",
            ),
        ),
        "trust": ("trusted", "LOGIN", NOT_SCRAM),
        "password-in-clear": ("clear", "LOGIN", NOT_SCRAM),
    },
)
def test_a_role_that_may_not_log_in_is_told_apart(
    env: ServerEnvironment, kind: str, options: str, refusal: EffectError
) -> None:
    assert log_in(env, make_role(env, kind, options)) == refusal


@pytest.mark.parametrize("of", ["role", "database"])
def test_a_limit_that_the_owner_has_used_up_is_told_apart(
    env: ServerEnvironment, row: Row, admin: Admin, of: str
) -> None:
    row = provide(admin, row)
    env.sql(f"ALTER {of} {{}} CONNECTION LIMIT 1", row.database)
    owner = ServerLogin(row.role, tenant(row).password)
    parameters = env.server.parameters(owner, database=row.database)
    with psycopg.connect("", **parameters):  # type: ignore[arg-type]  # all are text
        assert log_in(env, tenant(row), inside(env, row)) == LimitReached(
            "PostgreSQL",
            f"cannot log in: all connections that the {of} may have are in use",
            code="53300",
        )
        wrong = replace(tenant(row), password="wrong")
        assert log_in(env, wrong, inside(env, row)) == WRONG


@pytest.mark.parametrize("unverified", ["disable", "require", "verify-ca"])
def test_the_admins_password_goes_in_clear_to_a_server_with_its_name_only(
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
def test_a_password_that_no_server_can_have_is_refused(
    env: ServerEnvironment, password: str
) -> None:
    assert log_in(env, replace(env.login, password=password)) == Refused(
        "PostgreSQL",
        "cannot log in: the username or password contains an invalid character",
    )


def test_an_unknown_database_is_named_as_the_fault(env: ServerEnvironment) -> None:
    endpoint = replace(env.endpoint, database="host=evil dbname=postgres")
    assert log_in(env, env.login, endpoint) == Misconfigured(
        "PostgreSQL", "cannot log in: the database does not exist", code="3D000"
    )


def test_a_database_that_is_closed_to_the_role_or_to_all_is_told_apart(
    env: ServerEnvironment, row: Row, admin: Admin
) -> None:
    provide(admin, row)
    stranger = make_role(env, "plain")
    assert log_in(env, stranger, inside(env, row)) == Denied(
        "PostgreSQL", "cannot log in: the role may not connect to the database", code="42501"
    )
    env.sql("ALTER DATABASE {} ALLOW_CONNECTIONS false", row.database)
    assert log_in(env, tenant(row), inside(env, row)) == Blocked(
        "PostgreSQL", "cannot log in: the database accepts no connections", code="55000"
    )


def test_errors_hold_no_name_and_no_password(env: ServerEnvironment) -> None:
    login = Credentials("secretive_admin", "hush-hush")
    error = log_in(env, login)
    parts: list[str] = []
    cause: BaseException | None = error
    while cause is not None:
        parts.append(repr(cause) + str(cause))
        cause = cause.__cause__ or cause.__context__
    assert not any(word in part for part in parts for word in ("secretive", "hush"))


def test_the_settings_of_a_tenants_database_do_not_steer_the_admin(
    env: ServerEnvironment, row: Row, admin: Admin
) -> None:
    provide(admin, row)
    env.sql("ALTER DATABASE {} SET search_path = evil, public", row.database)
    env.sql("ALTER DATABASE {} SET role = {}", row.database, row.role)
    with env.bind().administer(inside(env, row), env.login) as session:
        assert session.server().createrole is True
    with env.bind().administer(inside(env, row), env.superuser) as session:
        assert session.server().superuser is True


def test_a_pooler_that_lets_us_in_is_noticed(env: ServerEnvironment) -> None:
    with Relay(env.server.port) as relay:
        relay.change_process_id()
        endpoint = replace(env.endpoint, ssl_mode="disable", port=relay.port)
        assert log_in(env, env.login, endpoint) == Misconfigured("PostgreSQL", POOLER)


@rows(
    ("code", "text", "refusal"),
    {
        "pooler": (
            "08P01",
            "unsupported startup parameter: options",
            Misconfigured("PostgreSQL", f"cannot log in: {POOLER}", code="08P01"),
        ),
        "starting": (
            "57P03",
            "Das Datenbanksystem startet",
            Unavailable(
                "PostgreSQL",
                "cannot log in: the server is starting up or shutting down",
                code="57P03",
            ),
        ),
        "password": (
            "28P01",
            "Passwort-Authentifizierung für Benutzer »admin« fehlgeschlagen",
            WRONG,
        ),
        "unknown": (
            "ZZ999",
            "secret sentence",
            Blocked(
                "PostgreSQL",
                "cannot log in: the server refused: see the server's log for the cause",
                code="ZZ999",
            ),
        ),
    },
)
def test_a_code_decides_in_whatever_language_the_server_speaks(
    env: ServerEnvironment, code: str, text: str, refusal: EffectError
) -> None:
    with Relay(env.server.port) as relay:
        relay.answer(code, text)
        endpoint = replace(env.endpoint, ssl_mode="disable", port=relay.port)
        assert log_in(env, env.login, endpoint) == refusal


def test_a_lock_excludes_a_second_session_until_it_is_closed(env: ServerEnvironment) -> None:
    with env.bind().administer(env.endpoint, env.login) as second:
        with env.bind().administer(env.endpoint, env.login) as first:
            assert first.try_lock(env.schema) is True
            assert second.try_lock(env.schema) is False
            assert second.try_lock(f"{env.schema}-other") is True
        until(lambda: second.try_lock(env.schema))  # released when the backend has exited


def test_a_session_that_the_server_ends_is_unavailable(env: ServerEnvironment) -> None:
    with env.bind().administer(env.endpoint, env.login) as admin:
        assert admin.try_lock(env.schema)
        env.query(
            "SELECT pg_terminate_backend(pid, 5000) FROM pg_locks WHERE locktype = 'advisory'"
            " AND ((classid::int8 << 32) | objid::int8) = hashtextextended(%s, 0)",
            env.schema,
        )
        ended_by_server = ended(lambda: admin.tenants.roles.role("postgres"))
    assert ended_by_server == Unavailable(
        "PostgreSQL",
        "cannot read the role: the server is starting up, shutting down or ended the session",
        code="57P01",
    )
