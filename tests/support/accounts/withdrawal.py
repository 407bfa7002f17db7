"""The check that access is withdrawn, and the transitions that could bring it back."""

import re
from contextlib import contextmanager, suppress
from dataclasses import replace
from itertools import count
from types import SimpleNamespace

import pytest

from hooks.clients.openbao import OpenBao, TokenFile
from hooks.clients.openbao.store import CredentialStore
from hooks.clients.openbao.transport import Transport
from hooks.clients.parents import ParentUnreadable
from hooks.clients.postgres.connecting.connection import PostgresConnection
from hooks.clients.recent import Recent
from hooks.commands.onboard import controller_policy
from hooks.core.deadline import CALL_SECONDS, Deadline
from hooks.core.errors import Unavailable
from hooks_demo.servers.openbao import MOUNT
from tests.support.accounts.adoption import adopt
from tests.support.docs.access import run_sql
from tests.support.docs.advice import commands_in
from tests.support.faults import Killed


def assert_locked_out(leaver):
    """No password that the leaver has kept logs in, and none of their sessions runs a statement."""
    assert leaver.passwords() == []
    assert leaver.sessions() == []


def run_advice(env, message, index=0):
    """Run one of the commands in a message, as the admin role."""
    run_sql(env, commands_in(message)[index], env.postgres.admin)


def replace_recorded_oid(env, slot):
    """Make a slot's OID differ from the recorded one, as a restore from a dump does."""
    for table in ("tenant", "login"):
        env.query_column(
            f"UPDATE tenant_registry.{table}"  # noqa: S608
            " SET rotation = jsonb_set(rotation, ARRAY['slots', %s], '7')"
            " WHERE rotation -> 'slots' ? %s",
            slot,
            slot,
        )


def retain(env):
    """Delete the Tenant, and keep its database."""
    env.edit(deletionPolicy="Retain")
    env.delete()
    env.settle()


def retain_in_another_namespace(env):
    """Retain the database, and make its logins those of another team than the next Tenant's."""
    retain(env)
    statement = "UPDATE tenant_registry.login SET namespace = 'team-z' WHERE database_name = %s"
    env.query_column(statement, env.name)


def move(env, steps):
    """Let a Tenant of another name adopt the retained database, and return the output."""
    database = env.name
    env.name = f"{database}heir"
    try:
        env.make_tenant(database=database, loginRole=database)
        code, output = adopt(env, "--apply", steps)
        assert code == 0, output
    finally:
        env.name = database
    return output


class VaultOutage:
    """Wraps the services of a request, each of whose calls to OpenBao then uses up its timeout."""

    def __init__(self):
        self.calls = 0

    def __call__(self, services):
        deadline = Deadline(clock=lambda: self.calls * CALL_SECONDS)
        transport = SimpleNamespace(send=self._send, reword=str)
        tokens = SimpleNamespace(current=lambda _deadline: "token")
        store = CredentialStore(transport, tokens, MOUNT, frozenset(), deadline)
        return replace(services, credentials=store)

    def _send(self, *_arguments, **_options):
        self.calls += 1
        raise Unavailable("OpenBao", "the request timed out")


def sync_with_slow_vault(account, seconds):
    """Sync by a clock that only the vault's requests advance, and return their number.

    The check of the mount is always due. A request that exceeds the deadline still arrives.
    """
    env = account.env
    requests = []
    exchange = Transport._exchange  # noqa: SLF001

    def slowly(transport, request, deadline, token):
        response = exchange(transport, request, deadline, token)
        requests.append(request)
        if not deadline.left():
            raise Unavailable("OpenBao", "the request timed out")
        return response

    def wrap(_services):
        return env.services(clock=lambda: len(requests) * seconds)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Transport, "_exchange", slowly)
        patch.setattr(env._store, "_checked", Recent())  # noqa: SLF001
        env.sync(account.name, kind=account.kind, wrap=wrap)
    env.project()
    return len(requests)


def sync_until(account, monkeypatch, step, fault):
    """Sync with a fault after this many statements; return whether the sync got that far."""
    env = account.env
    statements = count(1)
    now = [0.0]
    rows = PostgresConnection.rows

    def interrupt(connection, *arguments):
        result = rows(connection, *arguments)
        if next(statements) == step:
            now[0] = 20.0
            if fault == "crash":
                connection.close()
                raise Killed
        return result

    # A login reads its object again when it has the lock, and responds with a 500 if it cannot.
    with monkeypatch.context() as patch, suppress(Killed, ParentUnreadable):
        patch.setattr(PostgresConnection, "rows", interrupt)
        env.sync(account.name, kind=account.kind, wrap=lambda _: env.services(clock=lambda: now[0]))
    return bool(now[0])


@contextmanager
def sealed(env):
    env.openbao.seal()
    try:
        yield lambda services: services
    finally:
        env.openbao.unseal()


@contextmanager
def hanging(_env):
    yield VaultOutage()


@contextmanager
def read_only(env):
    """Yield a wrapper whose token may only read."""
    rules = re.sub(r"\[.*?\]", '["read"]', controller_policy(MOUNT, env.base_path))
    path = env.directory / "read-only"
    path.write_text(env.openbao.token(rules))
    yield using(env.openbao, TokenFile(path))


def using(server, auth, address=""):
    """Return a wrapper that gives a request another client for the vault."""
    address = address or server.address
    client = OpenBao(address=address, mount=MOUNT, auth=auth, ca_file=server.ca_file)
    return lambda services: replace(services, credentials=client.bind(services.deadline))
