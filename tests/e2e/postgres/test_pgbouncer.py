"""A pooler is noticed: behind it our locks and settings would be those of somebody else."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hooks.core.errors import Misconfigured
from hooks_demo.servers.certificates import Authority
from tests.clients.postgres.conftest import ended
from tests.e2e.postgres.conftest import VersionEnvironment
from tests.e2e.postgres.pgbouncer import PgBouncer
from tests.e2e.postgres.suits import CREATEROLE, Suits

SUITS = Suits(since=17, before=18, kinds=CREATEROLE)

POOLER = "a connection pooler seems to be in between; the controller needs a direct connection"


@pytest.mark.parametrize("mode", ["session", "transaction"])
@pytest.mark.parametrize(
    ("ignored", "noticed"),
    [
        pytest.param(
            "extra_float_digits",
            Misconfigured("PostgreSQL", f"cannot log in: {POOLER}", code="08P01"),
            id="strict",
        ),
        pytest.param("options", Misconfigured("PostgreSQL", POOLER), id="lenient"),
    ],
)
def test_a_pooler_is_noticed(
    env: VersionEnvironment, authority: Authority, mode: str, ignored: str, noticed: Misconfigured
) -> None:
    with PgBouncer(env.server, authority, mode, ignored) as pooler:
        endpoint = replace(env.endpoint, port=pooler.port)

        def administer() -> None:
            with env.bind().administer(endpoint, env.login):
                pass

        assert ended(administer) == noticed
        assert ended(lambda: env.bind().log_in(endpoint, env.login)) == noticed
        names = env.bind().certificate(endpoint)
    assert (names.covers_host, names.covers_hostaddr) == (True, True)
