"""An address that leads into a namespace, where `sys/health` does not exist."""

import pytest

from hooks import wiring
from hooks.commands.check import vault as vault_checks
from hooks.core.deadline import Deadline
from hooks.settings import Settings
from tests.support.accounts.environment import TenantEnvironment
from tests.support.accounts.rotation import assert_lifecycle_of_both_kinds
from tests.support.openbao import in_namespace
from tests.support.server.process import TEST_SECONDS, environ

pytestmark = pytest.mark.exhaustive  # the proxy is part of Vault


@pytest.fixture(scope="module")
def proxied(openbao_server, tmp_path_factory):
    with in_namespace(openbao_server, tmp_path_factory.mktemp("proxy")) as server:
        yield server


def test_tenant_and_login_are_created_rotated_and_deleted(postgres, proxied, authority, tmp_path):
    with TenantEnvironment(postgres, proxied, authority, tmp_path) as env:
        env.make_instance()
        env.reset()
        env.create_ready_tenant()
        assert_lifecycle_of_both_kinds(env)
        assert env.resources() | env.login_resources() == set()


def test_check_omits_only_what_health_would_reveal(proxied, tmp_path):
    token = tmp_path / "root"
    token.write_text(proxied.root_token)
    variables = environ(tmp_path) | {
        "OPENBAO_ADDRESS": proxied.address,
        "OPENBAO_AUTH": "token",
        "OPENBAO_TOKEN_FILE": str(token),
    }
    settings = Settings.from_env(variables)
    server = wiring.vault(settings).diagnostics(Deadline(TEST_SECONDS))
    checked = vault_checks.check(settings, server)
    assert {each.name: each.state for each in checked} == {
        "VaultCertificate": "warning",
        "VaultServer": "not checked",
        "VaultActiveNode": "not checked",
        "VaultLogin": "passed",
        "VaultPolicy": "passed",
        "VaultMount": "passed",
    }
