"""A login that expires behind the PgBouncer of docs/guides/pooler.md."""

from concurrent.futures import ThreadPoolExecutor

import psycopg
import pytest

from tests.support.accounts.controller import INSTANCES
from tests.support.accounts.expiry import FUTURE, create_expiring_login, expire_in_a_moment
from tests.support.postgres.pooler_recipe import AUTH_USER, Pooler, pooled_environment
from tests.support.server.process import until


@pytest.fixture(scope="module")
def shared_env(openbao, authority, tmp_path_factory):
    with pooled_environment(openbao, authority, tmp_path_factory.mktemp("env"), 60) as environment:
        yield environment


def waiting_users(pooler):
    with pooler.connect(AUTH_USER, "pgbouncer") as console:
        clients = console.execute("SHOW CLIENTS").fetchall()
    return [user for _, user, _, state, *_ in clients if state == "waiting"]


@pytest.mark.parametrize("is_rotating", [False, True], ids=["original role", "slot"])
def test_pooler_admits_no_client_and_serves_none_until_an_extension(env, authority, is_rotating):
    env.create_ready_tenant()
    env.as_owner("CREATE TABLE invoices AS SELECT 1 AS id")
    settings = {"pool_mode": "transaction", "server_login_retry": "1"}
    with ThreadPoolExecutor() as threads, Pooler(env.postgres, authority, **settings) as pooler:
        env.annotate("shared", kind=INSTANCES, client_endpoint=pooler.address)
        account = create_expiring_login(env)
        credentials = account.start() if is_rotating else account.credentials()
        secret = env.secret_of("reader")
        with (
            pooler.connect(credentials, env.name) as client,
            pooler.connect(env.owner_credentials(), env.name) as owner,
        ):
            client.execute("TABLE invoices")
            owner.execute("BEGIN; INSERT INTO invoices VALUES (2)")

            expire_in_a_moment(account)
            with pytest.raises(psycopg.OperationalError, match=r"no such user|authentication"):
                pooler.connect(credentials, env.name)
            account.reconcile()
            owner.execute("COMMIT")
            reading = threads.submit(lambda: client.execute("TABLE invoices").fetchall())
            until(lambda: credentials.name in waiting_users(pooler))

            assert not reading.done()
            assert account.condition("Ready").reason == "Expired"
            assert env.secret_of("reader") == secret
            account.annotate(expires_at=FUTURE)
            assert reading.result(timeout=120) == [(1,), (2,)]
