"""The controller detects a pooler, which would share its session locks and settings."""

from dataclasses import replace

import pytest

from hooks.core.errors import Misconfigured
from hooks_demo.servers.certificates import Authority
from tests.support.postgres.client import ServerEnvironment, error_of
from tests.support.postgres.pgbouncer import PgBouncer
from tests.support.postgres.sqlstates import PROTOCOL_VIOLATION

pytestmark = [pytest.mark.e2e, pytest.mark.matrix(since=17, before=18, admin="createrole")]

POOLER = "a connection pooler seems to be in between"
DIRECT = "the controller needs a direct connection"


@pytest.mark.parametrize("mode", ["session", "transaction"])
@pytest.mark.parametrize(
    ("ignored", "noticed"),
    [
        pytest.param(
            "extra_float_digits",
            Misconfigured(
                "PostgreSQL", f"cannot log in: {POOLER}", fix=DIRECT, code=PROTOCOL_VIOLATION
            ),
            id="strict",
        ),
        pytest.param("options", Misconfigured("PostgreSQL", POOLER, fix=DIRECT), id="lenient"),
    ],
)
def test_pooler_is_detected_as_misconfiguration(
    env: ServerEnvironment, authority: Authority, mode: str, ignored: str, noticed: Misconfigured
) -> None:
    with PgBouncer(env.server, authority, mode, ignored) as pooler:
        endpoint = replace(env.endpoint, port=pooler.port)

        def administer() -> None:
            with env.bind().administer(endpoint, env.login):
                pass

        assert error_of(administer) == noticed
        assert error_of(lambda: env.bind().log_in(endpoint, env.login)) == noticed
        assert error_of(lambda: env.bind().create_extension(endpoint, env.login)) == noticed
        names = env.bind().certificate(endpoint)
    assert names.covers_host is True
    assert names.covers_hostaddr is True
