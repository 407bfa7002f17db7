"""Endpoints with an unspecified hostaddr: DNS resolution and certificate verification."""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from hooks.clients import Credentials, Endpoint
from hooks.clients.postgres.errors import TlsRefused
from hooks.core.errors import Refused, Unavailable
from hooks_demo.servers import postgres
from hooks_demo.servers.certificates import Authority
from tests.support.dns import Names
from tests.support.postgres.client import WRONG_PASSWORD, ServerEnvironment, error_of, make_role
from tests.support.postgres.relay import ELSEWHERE, HOST, Elsewhere, Relay


@pytest.fixture
def names(monkeypatch: pytest.MonkeyPatch) -> Names:
    created = Names()
    created.replace_dns(monkeypatch)
    return created


@pytest.fixture
def standby(
    env: ServerEnvironment, authority: Authority, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Iterator[Credentials]:
    """A standby on the same port of another address; yields a role that exists on both servers."""
    monkeypatch.setattr(postgres, "free_port", lambda: env.server.port)
    own = {"listen_addresses": ELSEWHERE}
    certificate = authority.issue("elsewhere", dns=[HOST])
    with Elsewhere.start(tmp_path, authority, settings=own, certificate=certificate) as server:
        login = make_role(env, "both")
        server.sql(f"CREATE ROLE {login.username} LOGIN PASSWORD '{login.password}'")
        [(directory,)] = server.sql("SHOW data_directory")
        (Path(str(directory)) / "standby.signal").touch()
        server.restart()
        yield login


@pytest.fixture
def named(env: ServerEnvironment, authority: Authority) -> Iterator[Endpoint]:
    """An endpoint without a fixed address, whose host name is in the server's certificate."""
    env.server.present(authority.issue("managed", dns=[HOST]))
    yield replace(env.endpoint, host=HOST, hostaddr="::")
    env.server.present(authority.issue("postgres", dns=["localhost"], ips=["127.0.0.1", "::1"]))


@pytest.mark.parametrize("unspecified", ["0.0.0.0", "::"])  # noqa: S104  nobody listens there
def test_unspecified_hostaddr_resolves_host(
    env: ServerEnvironment, named: Endpoint, names: Names, unspecified: str
) -> None:
    names[HOST] = ("127.0.0.1",)
    endpoint = replace(named, hostaddr=unspecified)
    assert env.bind().log_in(endpoint, env.login).role == env.login.username
    names[HOST] = (ELSEWHERE,)
    assert isinstance(error_of(lambda: env.bind().log_in(endpoint, env.login)), Unavailable)


def test_certificate_for_another_host_is_rejected(
    env: ServerEnvironment, named: Endpoint, names: Names
) -> None:
    names["other.example.com"] = ("127.0.0.1",)
    endpoint = replace(named, host="other.example.com")
    error = error_of(lambda: env.bind().log_in(endpoint, env.login))
    assert isinstance(error, Refused)
    assert error.problem == "the server's certificate is not for this host"


def test_unresolvable_host_is_reported(
    env: ServerEnvironment, named: Endpoint, names: Names
) -> None:
    assert names == {}
    assert error_of(lambda: env.bind().log_in(named, env.login)) == Unavailable(
        "PostgreSQL",
        "spec.endpoint.host has no address",
        fix="correct it, or see whether the cluster's DNS works",
    )


def test_pooler_is_reached_at_its_own_address(
    env: ServerEnvironment, named: Endpoint, names: Names
) -> None:
    names[HOST] = (ELSEWHERE,)
    server = replace(named, host="localhost", hostaddr="127.0.0.1")
    with Relay(env.server.port, at=ELSEWHERE) as pooler:
        session = env.bind().log_in_as_client(server.at(HOST, pooler.port), env.login)
    assert session.role == env.login.username
    assert pooler.accepted == 1


def test_chain_of_the_first_address_that_responds_decides(
    env: ServerEnvironment,
    named: Endpoint,
    names: Names,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    names[HOST] = (ELSEWHERE, "127.0.0.1")
    env.bind().verify_chain(named, peer="server")
    monkeypatch.setattr(postgres, "free_port", lambda: env.server.port)
    untrusted = Authority(tmp_path / "untrusted")
    with Elsewhere.start(tmp_path, untrusted, settings={"listen_addresses": ELSEWHERE}):
        error = error_of(lambda: env.bind().verify_chain(named, peer="server"))
    assert isinstance(error, TlsRefused)


def is_standby(env: ServerEnvironment, endpoint: Endpoint, login: Credentials) -> bool:
    with env.bind().administer(endpoint, login) as admin:
        return admin.server().standby


def test_primary_is_preferred_among_resolved_addresses(
    env: ServerEnvironment, named: Endpoint, names: Names, standby: Credentials
) -> None:
    names[HOST] = ("127.0.0.3", ELSEWHERE, "127.0.0.1")
    assert not is_standby(env, named, standby)
    names[HOST] = ("127.0.0.3", ELSEWHERE)
    assert is_standby(env, named, standby)
    env.sql("ALTER ROLE {} PASSWORD 'another'", standby.username)
    names[HOST] = (ELSEWHERE, "127.0.0.1")
    assert error_of(lambda: env.bind().log_in(named, standby)) == WRONG_PASSWORD
