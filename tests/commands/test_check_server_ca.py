"""`check` reports a CA in the Secrets that expires, or that does not verify the server."""

import socket
import subprocess
from datetime import timedelta

import psycopg
import pytest

from hooks.commands.check import server_ca
from hooks.core.deadline import Deadline
from hooks_demo.servers.certificates import Authority, CertificateFiles
from hooks_demo.servers.postgres import PostgresServer
from tests.support.accounts.instance import InstanceEnvironment
from tests.support.builders import merged
from tests.support.certificates import copy_of_ca, presenting
from tests.support.dns import Names
from tests.support.missing import require
from tests.support.postgres.relay import ELSEWHERE
from tests.support.tables import rows


@pytest.fixture
def env(postgres, openbao, authority, tmp_path):
    found = InstanceEnvironment(postgres, openbao, authority, tmp_path)
    with found.shared_env:
        yield found


def check(env, bundle):
    return server_ca.check(bundle, lambda _: env.shared_env.services(), Deadline())


def check_certificate(env):
    _, found = check(env, env.server.ca_file.read_text())
    assert found.name == "ServerCertificate"
    assert found.subject == "shared"
    return found


def use_pooler(env, port):
    annotations = {"database.ddupan.top/client-endpoint": f"localhost:{port}"}
    env.cluster.replace(merged(env.get(), {"metadata": {"annotations": annotations}}))


def application_connects(server):
    """Connect as examples/orders.yaml does with sslMode require."""
    parameters = server.parameters(server.admin) | {"sslmode": "require"}
    try:
        psycopg.connect(**parameters | {"sslrootcert": str(server.ca_file)}).close()
    except psycopg.OperationalError:
        return False
    return True


@rows(
    ("lifetimes", "state", "reported"),
    {
        "90 days": ([90], "warning", 90),
        "364 days": ([364], "warning", 364),
        "366 days": ([366], "passed", 366),
        "ten years": ([3650], "passed", 3650),
        "a later one of its subject": ([90, 3650], "warning", 90),
    },
)
def test_new_ca_is_a_warning_if_it_ends_within_a_year(env, authority, lifetimes, state, reported):
    now = env.shared_env.now
    bundle = "".join(copy_of_ca(authority, now, now + timedelta(days)) for days in lifetimes)
    (found,) = check(env, bundle)
    assert found.name == "ServerCA"
    assert found.state == state
    assert f"expires at {now + timedelta(reported):%FT%TZ}" in found.message
    assert ("unless a tool updates this file" in found.message) is (state == "warning")


def test_first_of_several_subjects_is_reported(env, authority, tmp_path):
    now = env.shared_env.now
    short = copy_of_ca(Authority(tmp_path / "other"), now, now + timedelta(90))
    (found,) = check(env, authority.ca_file.read_text() + short)
    assert found.state == "warning"


def test_file_without_a_ca_is_not_checked(env, authority):
    certificate = authority.issue("leaf", dns=["localhost"])
    (found,) = check(env, certificate.cert.read_text())
    assert found.state == "not checked"


def test_nothing_is_verified_without_a_ca_file(env):
    env.make(sslMode="require")
    (found,) = check(env, None)
    assert found.name == "ServerCA"
    assert found.state == "not checked"


@pytest.mark.parametrize("mode", ["disable", "verify-ca", "verify-full"])
def test_other_modes_get_no_handshake(env, authority, mode):
    env.make(sslMode=mode)
    found = check(env, authority.ca_file.read_text())
    assert [each.name for each in found] == ["ServerCA"]


@pytest.mark.exhaustive
@pytest.mark.parametrize(("is_trusted", "state"), [(True, "passed"), (False, "warning")])
def test_require_warns_exactly_if_libpq_fails(env, authority, tmp_path, is_trusted, state):
    env.make_admin()
    env.make(sslMode="require")
    issuer = authority if is_trusted else Authority(tmp_path / "other")
    with presenting(env.server, issuer.issue("renamed", dns=["another.example"]), authority):
        env.call()
        found = check_certificate(env)
        connects = application_connects(env.server)
    assert env.status().reason == "Ready"
    assert found.state == state
    assert connects is is_trusted


@pytest.mark.exhaustive
def test_self_signed_certificate_passes_once_it_is_in_the_file(env, authority, tmp_path):
    require("openssl")
    own = CertificateFiles(tmp_path / "own.crt", tmp_path / "own.key")
    request = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=own"
    options = ["-addext", "basicConstraints=CA:FALSE", "-keyout", own.key, "-out", own.cert]
    subprocess.run([*request.split(), *options], check=True, capture_output=True)
    env.make(sslMode="require")
    with presenting(env.server, own, authority):
        before = check_certificate(env)
        env.shared_env.trust(own.cert)
        after = check_certificate(env)
    assert before.state == "warning"
    assert after.state == "passed"


def test_client_endpoint_is_verified_instead_of_the_server(env, tmp_path):
    env.make(sslMode="require")
    with PostgresServer.start(tmp_path / "pooler", Authority(tmp_path / "other")) as pooler:
        use_pooler(env, pooler.port)
        found = check_certificate(env)
    assert found.state == "warning"
    assert found.message.startswith(f"localhost:{pooler.port}: the pooler's certificate is not")


def test_endpoint_that_does_not_respond_is_not_checked(env):
    env.make(sslMode="require")
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        use_pooler(env, closed.getsockname()[1])
        found = check_certificate(env)
    assert found.state == "not checked"


def test_first_address_that_responds_is_verified(env, monkeypatch):
    Names({"db.example.com": (ELSEWHERE, "127.0.0.1")}).replace_dns(monkeypatch)
    env.make(sslMode="require", host="db.example.com", hostaddr="::")
    assert check_certificate(env).state == "passed"


def test_ca_file_without_a_certificate_is_a_warning_that_names_utf_16(env):
    (found,) = check(env, "")
    assert found.state == "warning"
    assert "UTF-16" in found.message
