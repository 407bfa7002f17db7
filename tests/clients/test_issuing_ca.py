"""A CA file that has the server's issuing CA, but not the root that signed it."""

import pytest
import trustme

from hooks.clients import Credentials, Endpoint
from hooks.clients.druid import DruidClusters
from hooks.clients.druid.values import Router, Untrusted
from hooks.clients.openbao import OpenBao, TokenFile
from hooks.clients.postgres import PostgresServers
from hooks.core.deadline import Deadline
from hooks_demo.druid.server import DruidServer
from hooks_demo.servers.certificates import CertificateFiles
from hooks_demo.servers.openbao import MOUNT
from tests.support.openbao import fault_proxy
from tests.support.postgres.client import error_of


@pytest.fixture
def root():
    return trustme.CA()


@pytest.fixture
def issuer(root):
    return root.create_child_ca()


@pytest.fixture
def ca_file(issuer, tmp_path):
    path = tmp_path / "issuer.pem"
    issuer.cert_pem.write_to_path(path)
    return path


@pytest.fixture
def certificate(issuer, tmp_path):
    issued = issuer.issue_cert("localhost", "127.0.0.1")
    files = CertificateFiles(tmp_path / "server.pem", tmp_path / "server.key")
    files.cert.write_bytes(b"".join(each.bytes() for each in issued.cert_chain_pems))
    issued.private_key_pem.write_to_path(files.key)
    return files


@pytest.fixture
def endpoint(postgres, authority, certificate):
    postgres.present(certificate)
    yield Endpoint(postgres.host, postgres.hostaddr, postgres.port, "postgres", "verify-full")
    postgres.present(authority.issue("postgres", dns=["localhost"], ips=["127.0.0.1", "::1"]))


def test_postgresql_asks_for_the_root(postgres, endpoint, ca_file, root):
    login = Credentials(postgres.admin.name, postgres.admin.password)
    client = PostgresServers(ca_file=ca_file).bind(Deadline())
    of_handshake = error_of(lambda: client.certificate(endpoint))
    of_login = error_of(lambda: client.log_in(endpoint, login))
    assert "Add the root" in of_handshake.detail
    assert of_login == of_handshake

    root.cert_pem.write_to_path(ca_file, append=True)
    session = client.log_in(endpoint, login)
    assert session.role == login.username


def test_openbao_is_trusted(openbao, certificate, ca_file, tmp_path):
    token = tmp_path / "token"
    token.write_text(openbao.root_token)
    with fault_proxy(openbao, certificate.context()) as proxy:
        client = OpenBao(address=proxy.url, mount=MOUNT, auth=TokenFile(token), ca_file=ca_file)
        error = error_of(lambda: client.bind(Deadline()).read("unused"))
    assert error is None


def druid_error(certificate, ca_file):
    with DruidServer(certificate=certificate) as server:
        cluster = DruidClusters(ca_file=ca_file).bind(Deadline()).cluster(Router(server.url), None)
        return error_of(lambda: cluster.running_tasks("any"))


def test_druid_is_trusted(certificate, ca_file):
    assert druid_error(certificate, ca_file) is None


def test_another_issuer_of_the_same_root_is_not_trusted(certificate, ca_file, root):
    root.create_child_ca().cert_pem.write_to_path(ca_file)
    assert isinstance(druid_error(certificate, ca_file), Untrusted)
