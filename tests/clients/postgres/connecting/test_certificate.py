"""Server certificate inspection and TLS errors."""

import os
from collections.abc import Callable, Iterator
from dataclasses import replace
from datetime import UTC, datetime
from ipaddress import ip_address
from pathlib import Path

import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, PrivateFormat
from cryptography.x509 import (
    BasicConstraints,
    CertificateBuilder,
    DNSName,
    IPAddress,
    Name,
    NameAttribute,
    SubjectAlternativeName,
    random_serial_number,
)
from cryptography.x509.oid import NameOID

from hooks.clients import CertificateNames
from hooks.clients.postgres import PostgresServers
from hooks.clients.postgres.connecting.certificate import CertificateExpired
from hooks.clients.postgres.errors import TlsRefused
from hooks.core.deadline import Deadline
from hooks.core.errors import EffectError, Misconfigured, Refused, Unavailable
from hooks_demo.servers.certificates import Authority, CertificateFiles
from hooks_demo.servers.postgres import PostgresServer
from metalocal.processes import free_port
from tests.support.certificates import copy_of_ca
from tests.support.postgres.client import ServerEnvironment, error_of
from tests.support.postgres.relay import Relay

pytestmark = pytest.mark.matrix(admin="createrole")

Present = Callable[[CertificateFiles], None]


@pytest.fixture
def present(server: PostgresServer, authority: Authority) -> Iterator[Present]:
    """A function that replaces the server's certificate until the test ends."""
    yield server.present
    server.present(authority.issue("postgres", dns=["localhost"], ips=["127.0.0.1", "::1"]))


def log_in(env: ServerEnvironment) -> EffectError | None:
    return error_of(lambda: env.bind().log_in(env.endpoint, env.login))


def test_dns_and_ip_sans_are_matched(env: ServerEnvironment) -> None:
    assert env.bind().certificate(env.endpoint) == CertificateNames(
        covers_host=True,
        covers_hostaddr=True,
    )


def test_missing_ip_san_is_reported_but_login_succeeds(
    env: ServerEnvironment, authority: Authority, present: Present
) -> None:
    present(authority.issue("dns-only", dns=["localhost"]))
    assert env.bind().certificate(env.endpoint) == CertificateNames(
        covers_host=True, covers_hostaddr=False
    )
    assert log_in(env) is None


def test_missing_dns_san_is_reported_and_login_fails(
    env: ServerEnvironment, authority: Authority, present: Present
) -> None:
    present(authority.issue("ip-only", ips=["127.0.0.1"]))
    assert env.bind().certificate(env.endpoint) == CertificateNames(
        covers_host=False, covers_hostaddr=True
    )
    assert log_in(env) == TlsRefused(
        "PostgreSQL",
        "the server's certificate is not for this host",
        fix="use a name that it lists, or issue one with this host as a subject alternative name",
    )


def test_common_name_is_ignored(
    env: ServerEnvironment, authority: Authority, present: Present
) -> None:
    present(authority.issue("cn-only", common_name="localhost"))
    assert env.bind().certificate(env.endpoint) == CertificateNames(
        covers_host=False, covers_hostaddr=False
    )


@pytest.mark.parametrize(
    ("pattern", "host", "covered"),
    [
        ("*.db.example.com", "one.db.example.com", True),
        ("*.DB.example.com", "ONE.db.Example.com", True),
        ("*.db.example.com", "db.example.com", False),
        ("*.db.example.com", "a.one.db.example.com", False),
    ],
)
def test_wildcard_matches_only_leftmost_label(
    env: ServerEnvironment,
    authority: Authority,
    present: Present,
    pattern: str,
    host: str,
    *,
    covered: bool,
) -> None:
    present(authority.issue("wildcard", dns=[pattern]))
    endpoint = replace(env.endpoint, host=host)
    assert env.bind().certificate(endpoint).covers_host is covered


def test_expired_certificate_is_rejected(
    env: ServerEnvironment, authority: Authority, present: Present
) -> None:
    problem = "the server's certificate, or an intermediate that it sends, has expired. Renew it"
    expired = CertificateExpired("PostgreSQL", problem)
    present(authority.issue("expired", dns=["localhost"], ips=["127.0.0.1"], expired=True))
    assert error_of(lambda: env.bind().certificate(env.endpoint)) == expired
    assert log_in(env) == expired


@pytest.mark.parametrize(
    ("years", "has_other_ca", "problem"),
    [
        ((2000, 2001), False, "the CA in POSTGRES_CA_FILE has expired. Replace it"),
        ((2000, 2001), True, "the server's certificate or its CA in POSTGRES_CA_FILE has expired"),
        ((2998, 2999), False, "the server's certificate or its CA is not valid yet"),
    ],
)
def test_ca_outside_its_validity_is_named(env, authority, tmp_path, years, has_other_ca, problem):
    other = Authority(tmp_path).ca_file.read_bytes() if has_other_ca else b""
    ca_file = tmp_path / "copy.pem"
    validity = (datetime(year, 1, 1, tzinfo=UTC) for year in years)
    ca_file.write_bytes(copy_of_ca(authority, *validity).encode() + other)
    client = PostgresServers(ca_file=ca_file).bind(Deadline())
    error = error_of(lambda: client.certificate(env.endpoint))
    assert error.detail.startswith(problem)
    assert error_of(lambda: client.log_in(env.endpoint, env.login)) == error

    ca_file.write_bytes(authority.ca_file.read_bytes() + other)
    assert client.log_in(env.endpoint, env.login).role == env.login.username


@pytest.mark.parametrize(
    ("is_trusted", "detail"),
    [
        (True, "the pooler's certificate is not for this host. Use a name that it lists, or issue"),
        (False, "the pooler's certificate is not signed by the configured CA. Check POSTGRES_CA"),
    ],
)
def test_client_endpoint_is_called_a_pooler(env, authority, present, tmp_path, is_trusted, detail):
    issuer = authority if is_trusted else Authority(tmp_path)
    present(issuer.issue("renamed", dns=["another.example"]))
    error = error_of(lambda: env.bind().log_in_as_client(env.endpoint, env.login))
    assert error.detail.startswith(detail)


def test_certificate_from_unknown_ca_is_rejected(env: ServerEnvironment, tmp_path: Path) -> None:
    client = PostgresServers(ca_file=Authority(tmp_path).ca_file).bind(Deadline())
    untrusted = TlsRefused(
        "PostgreSQL",
        "the server's certificate is not signed by the configured CA",
        fix="check POSTGRES_CA_FILE",
    )
    assert error_of(lambda: client.certificate(env.endpoint)) == untrusted
    assert error_of(lambda: client.log_in(env.endpoint, env.login)) == untrusted


def test_sslmode_require_accepts_untrusted_certificate(
    env: ServerEnvironment, tmp_path: Path
) -> None:
    client = PostgresServers(ca_file=Authority(tmp_path).ca_file).bind(Deadline())
    endpoint = replace(env.endpoint, ssl_mode="require")
    assert client.log_in(endpoint, env.login).role == env.login.username


def test_verify_ca_does_not_compare_names(env: ServerEnvironment) -> None:
    endpoint = replace(env.endpoint, ssl_mode="verify-ca", host="other.example.com")
    assert env.bind().log_in(endpoint, env.login).role == env.login.username


def test_server_without_tls_is_rejected_unless_sslmode_is_disable(env: ServerEnvironment) -> None:
    no_tls = TlsRefused("PostgreSQL", "the server does not offer TLS", fix="turn ssl on there")
    with Relay(env.server.port) as relay:
        relay.refuse_tls()
        endpoint = replace(env.endpoint, port=relay.port)
        assert error_of(lambda: env.bind().certificate(endpoint)) == no_tls
        assert error_of(lambda: env.bind().log_in(endpoint, env.login)) == no_tls
        endpoint = replace(endpoint, ssl_mode="require")
        assert error_of(lambda: env.bind().log_in(endpoint, env.login)) == no_tls
        endpoint = replace(endpoint, ssl_mode="disable")
        assert env.bind().log_in(endpoint, env.login).role == env.login.username


def signed_with_ed25519(directory: Path) -> CertificateFiles:
    """Create a self-signed certificate for localhost."""
    key = Ed25519PrivateKey.generate()
    name = Name([NameAttribute(NameOID.COMMON_NAME, "ed25519")])
    names = [DNSName("localhost"), IPAddress(ip_address("127.0.0.1"))]
    certificate = (
        CertificateBuilder(name, name, key.public_key(), random_serial_number())
        .not_valid_before(datetime(2000, 1, 1, tzinfo=UTC))
        .not_valid_after(datetime(2038, 1, 1, tzinfo=UTC))
        .add_extension(SubjectAlternativeName(names), critical=False)
        .add_extension(BasicConstraints(ca=True, path_length=None), critical=True)
        .sign(key, None)
    )
    files = CertificateFiles(directory / "ed25519.pem", directory / "ed25519.key")
    files.cert.write_bytes(certificate.public_bytes(Encoding.PEM))
    files.key.write_bytes(
        key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, serialization.NoEncryption())
    )
    return files


def test_ed25519_signature_is_reported_as_unsupported_by_scram(
    env: ServerEnvironment, present: Present, tmp_path: Path
) -> None:
    files = signed_with_ed25519(tmp_path)
    present(files)
    servers = PostgresServers(ca_file=files.cert).bind(Deadline())
    assert error_of(lambda: servers.log_in(env.endpoint, env.login)) == Refused(
        "PostgreSQL",
        "cannot log in: SCRAM does not work with the signature of the server's certificate, such"
        " as Ed25519",
        fix="have it signed by a CA with an RSA or ECDSA key",
    )


def test_closed_port_is_unavailable(env: ServerEnvironment) -> None:
    endpoint = replace(env.endpoint, port=free_port())
    unreachable = Unavailable(
        "PostgreSQL",
        "no connection",
        fix="check that the server is running. If it is, check hostaddr and port in spec.endpoint,"
        " and whether a firewall or NetworkPolicy is in between",
    )
    assert error_of(lambda: env.bind().certificate(endpoint)) == unreachable
    assert error_of(lambda: env.bind().log_in(endpoint, env.login)) == unreachable


def test_missing_ca_file_raises_misconfigured(env: ServerEnvironment, tmp_path: Path) -> None:
    no_ca = PostgresServers(ca_file=None).bind(Deadline())
    assert error_of(lambda: no_ca.log_in(env.endpoint, env.login)) == Misconfigured(
        "PostgreSQL",
        "sslMode verify-full needs a CA",
        fix="set annotation database.ddupan.top/ca-from, or the setting POSTGRES_CA_FILE",
    )
    missing = PostgresServers(ca_file=tmp_path / "ca.pem").bind(Deadline())
    assert error_of(lambda: missing.certificate(env.endpoint)) == Misconfigured(
        "PostgreSQL",
        "POSTGRES_CA_FILE cannot be read, or has no PEM certificate, as when it is saved as UTF-16",
    )


def test_libpq_environment_variables_are_ignored(
    env: ServerEnvironment, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    variables = {
        "PGHOST": "example.com",
        "PGHOSTADDR": "192.0.2.1",
        "PGPORT": "1",
        "PGDATABASE": "nonesuch",
        "PGUSER": "nobody",
        "PGPASSWORD": "wrong",
        "PGPASSFILE": str(tmp_path / "pgpass"),
        "PGOPTIONS": "-c search_path=public",
        "PGSSLMODE": "disable",
        "PGSSLROOTCERT": os.devnull,
        "PGSSLCERT": os.devnull,
        "PGSSLCRL": str(tmp_path / "crl"),
        "PGREQUIREAUTH": "none",
        "PGTARGETSESSIONATTRS": "standby",
        "PGMINPROTOCOLVERSION": "latest",
        "PGDATESTYLE": "German",
        "PGTZ": "Asia/Tokyo",
    }
    with monkeypatch.context() as environment:
        for name, value in variables.items():
            environment.setenv(name, value)
        with env.bind().administer(env.endpoint, env.login) as admin:
            admin.registry.create()
            admin.registry.record_sweep()
            info = admin.registry.info()
    assert info is not None
    assert info.sweep_age is not None
    assert 0 <= info.sweep_age < 60
