"""The shared PostgreSQL server, and the environment for Tenants and logins on it."""

import pytest

from hooks_demo.servers.postgres import PostgresServer
from hooks_demo.servers.programs import programs
from tests.support.accounts.environment import TenantEnvironment

RELEASES = {13: "13.23", 14: "14.23", 15: "15.18", 16: "16.14", 17: "17.10", 18: "18.6"}


def programs_of(version):
    return programs(f"postgresql={RELEASES[version]}")


@pytest.fixture(scope="session")
def version(request):
    """The major version of the shared servers."""
    return getattr(request, "param", 17)


@pytest.fixture
def admin_kind(request):
    return getattr(request, "param", "createrole")


@pytest.fixture(scope="session")
def postgres(version, authority, tmp_path_factory):
    """A server that logs every statement, so that its log can be searched for passwords."""
    with PostgresServer.start(
        tmp_path_factory.mktemp("postgres"),
        authority,
        settings={"log_statement": "all", "autovacuum": "off"},
        programs=programs_of(version),
    ) as server:
        yield server


@pytest.fixture(scope="module")
def shared_env(postgres, openbao, authority, tmp_path_factory):
    """An environment with a Ready Instance."""
    with TenantEnvironment(postgres, openbao, authority, tmp_path_factory.mktemp("env")) as env:
        env.make_instance()
        yield env
        env.revoke_predefined_roles()


@pytest.fixture
def variant(request):
    """The kind of accounts that the test creates; see the markers `rotated` and `custom`."""
    return getattr(request, "param", "static")


def pytest_generate_tests(metafunc):
    if "env" not in metafunc.fixturenames:
        return
    marker = metafunc.definition.get_closest_marker
    if marker("custom") and metafunc.config.getoption("matrix"):
        custom = pytest.param("custom", marks=pytest.mark.matrix)
        variants = ["static", custom] if marker("matrix") else [custom]
        metafunc.parametrize("variant", variants, indirect=True)
    elif marker("rotated"):
        # CI repeats a single test on rotated accounts, but not a module or each version.
        is_single = marker("rotated") in metafunc.definition.own_markers
        tier = "exhaustive" if is_single and not metafunc.config.getoption("matrix") else "release"
        rotated = pytest.param("rotated", marks=getattr(pytest.mark, tier))
        metafunc.parametrize("variant", ["static", rotated], indirect=True)


@pytest.fixture
def env(shared_env, variant):
    """The module's environment, with an unused Tenant name."""
    shared_env.is_rotated, shared_env.is_custom = variant == "rotated", variant == "custom"
    shared_env.reset()
    return shared_env
