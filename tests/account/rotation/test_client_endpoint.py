"""The next credential is tested at the Instance's client endpoint, and at no other address."""

import pytest

from hooks.clients import Postgres
from hooks.clients.postgres.roles.limits import Limits
from hooks.core.errors import Refused
from tests.support.accounts.environment import set_policy
from tests.support.accounts.rotation import Account
from tests.support.postgres.relay import Relay


@pytest.fixture
def relay(env):
    """The client endpoint, which the Secret has."""
    with Relay(env.postgres.port) as relay:
        set_policy(env, client_endpoint=f"{env.postgres.host}:{relay.port}")
        Account(env).reconcile()
        assert env.secret()["port"] == str(relay.port)
        yield relay


def reject_other_roles(monkeypatch, admitted):
    real = Postgres.log_in_as_client

    def log_in(postgres, endpoint, credentials):
        if credentials.username != admitted:
            raise Refused("PostgreSQL", "the pooler does not know the role")
        return real(postgres, endpoint, credentials)

    monkeypatch.setattr(Postgres, "log_in_as_client", log_in)


@pytest.mark.exhaustive
@pytest.mark.usefixtures("relay")
@pytest.mark.parametrize("schedule", ["30d", None])
def test_role_that_the_pooler_rejects_is_not_published(env, monkeypatch, schedule):
    account = Account(env)
    current = account.start()
    reject_other_roles(monkeypatch, current.name)
    env.annotate(rotate_every=schedule)
    published = account.next_interval()
    assert published == current
    assert "the pooler does not know the role" in account.condition().message


def test_next_password_is_not_sent_to_an_address_that_only_the_secret_has(env, monkeypatch, relay):
    monkeypatch.setattr(Limits, "has_spare_connections", lambda _: False)  # postpones the move
    set_policy(env, client_endpoint=f"{env.postgres.host}:{env.postgres.port}")
    connections = relay.accepted
    published = Account(env).start()
    assert published.name == f"{env.name}_a"
    assert env.secret()["port"] == str(relay.port)
    assert relay.accepted == connections
