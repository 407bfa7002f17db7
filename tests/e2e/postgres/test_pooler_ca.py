"""Renewals of an Instance's own CA, for applications behind a real PgBouncer."""

from datetime import timedelta

from hooks_demo.servers.certificates import Authority
from tests.support.accounts.controller import INSTANCES
from tests.support.accounts.own_ca import (
    Reconnecting,
    ca_of,
    connects,
    propagate,
    put_source,
    reported,
    set_ca_file,
    use_own_ca,
)
from tests.support.builders import merged
from tests.support.certificates import copy_of_ca, issue_local
from tests.support.postgres.pooler_recipe import Pooler, pooled_environment

DAY = timedelta(days=1)


def test_renewals_fail_no_login_through_the_pooler(openbao, authority, tmp_path):
    successor = Authority(tmp_path / "successor")
    seen = []

    def step(action):
        action()
        client.await_attempt()
        propagate(env)
        client.await_attempt()
        seen.append((env.secret()["ca.crt"], "pooler" in reported(env, "Warning")))

    with pooled_environment(openbao, authority, tmp_path, 50) as env:
        renewed = copy_of_ca(authority, env.now - DAY, env.now + 90 * DAY)
        # The pooler verifies the server with its own copy of the CAs.
        env.postgres.ca_file = tmp_path / "both.crt"
        env.postgres.ca_file.write_text(ca_of(authority) + ca_of(successor))
        with Pooler(env.postgres, authority) as pooler:
            env.annotate("shared", kind=INSTANCES, client_endpoint=pooler.address)
            set_ca_file(env, None)
            use_own_ca(env, ca_of(authority))
            env.create_ready_tenant()
            assert env.secret()["port"] == str(pooler.port)

            with Reconnecting(env) as client:
                step(lambda: put_source(env, renewed))
                step(lambda: put_source(env, ca_of(successor)))
                step(lambda: env.postgres.present(issue_local(successor)))
                step(lambda: env.wait(7200))
                step(lambda: pooler.present(issue_local(successor)))
                step(lambda: env.wait(3600))

    both = ca_of(successor) + renewed
    assert client.failures == []
    assert seen == [
        (renewed, False),
        (both, False),
        (both, True),
        (both, True),
        (both, False),
        (ca_of(successor), False),
    ]


def test_secret_does_not_move_to_a_pooler_that_its_ca_rejects(openbao, authority, tmp_path):
    with (
        pooled_environment(openbao, authority, tmp_path, 50) as env,
        Pooler(env.postgres, Authority(tmp_path / "other")) as pooler,
    ):
        required = {"spec": {"endpoint": {"sslMode": "require"}}}
        env.cluster.replace(merged(env.get(INSTANCES, "shared"), required))
        use_own_ca(env, ca_of(authority))
        env.create_ready_tenant()

        env.annotate("shared", kind=INSTANCES, client_endpoint=pooler.address)
        propagate(env)

        assert connects(env)
        assert "the pooler's certificate is not signed" in env.status().message
        pooler.present(issue_local(authority))
        propagate(env)
        assert env.secret()["port"] == str(pooler.port)
