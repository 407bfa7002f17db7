"""An upgrade leaves the passwords, roles and sessions of healthy accounts as they are."""

import subprocess
import sys
from contextlib import ExitStack

import pytest

from hooks.core.contract import Response
from hooks.shared import manifests
from hooks_demo.external_secrets import EXTERNAL_SECRET
from tests.support.accounts.controller import LOGINS, NAMESPACE, TENANTS
from tests.support.accounts.releases import hooks_of
from tests.support.accounts.rotation import Account
from tests.support.docs.access import Leaver
from tests.support.docs.manual import Manual
from tests.support.history import UPGRADED
from tests.support.server.process import until


class PreviousRelease:
    """Reconciles the test's Tenant and its login with the code of an earlier release."""

    def __init__(self, env, commit, directory):
        self._env = env
        self._directory = directory
        self._call = hooks_of(env, commit, directory)
        self._objects = (
            (TENANTS, "tenant", env.name, env.target),
            (LOGINS, "login", "reader", "reader-login"),
        )

    def sync(self):
        """Sync both once, and return whether they are Ready."""
        env = self._env
        reasons = []
        for kind, resource, name, child_name in self._objects:
            parent = env.get(kind, name, NAMESPACE)
            child = env.cluster.get(EXTERNAL_SECRET, NAMESPACE, child_name)
            body = self._call("sync", resource, parent, child)
            env._apply(parent, Response(body["status"], tuple(body["children"])))  # noqa: SLF001
            env.project()
            reasons.append(manifests.condition(body, "Ready")["reason"])
        return reasons == ["Ready", "Ready"]

    def annotate(self, **options):
        for kind, _, name, _ in self._objects:
            self._env.annotate(name, kind=kind, **options)
        self.sync()
        until(self.sync)

    def revoke(self):
        self.annotate(rotate_now="leak")

    def forget(self):
        self.annotate(rotate_now=None)

    def rotate(self):
        self.annotate(rotate_every="5s")
        accounts = Account(self._env), Account(self._env, "reader")
        until(lambda: self.sync() and all(a.credentials().name != a.role for a in accounts))
        self.annotate(rotate_every="30d")

    def adopt(self):
        env = self._env
        env.remove(TENANTS, env.tenant())
        env.make_tenant()
        target = f"{NAMESPACE}/{env.name}"
        command = [sys.executable, "-m", "hooks", "adopt", target, "--apply", "retained"]
        settings = Manual(env, env.directory).settings()
        subprocess.run(command, env=settings, cwd=self._directory, capture_output=True, check=True)
        until(self.sync)


def state(env):
    """Return the exact roles and credentials of the Tenant and its login."""
    query = "SELECT a::text FROM pg_authid a WHERE rolname ~ %s ORDER BY 1"
    store = env.services().credentials
    return env.query_column(query, env.name), store.read(env.path), store.read(f"{env.path}/reader")


@pytest.mark.parametrize("commit", UPGRADED)
@pytest.mark.parametrize(
    "history",
    ["", "rotate", "rotate revoke", "revoke adopt", "revoke forget", "revoke forget adopt"],
)
def test_upgrade_changes_no_password_or_role_and_ends_no_session(env, tmp_path, commit, history):
    previous = PreviousRelease(env, commit, tmp_path)
    env.make_tenant()
    env.make_login()
    until(previous.sync)
    for step in history.split():
        getattr(previous, step)()
    accounts = Account(env), Account(env, "reader")
    before = state(env)

    with ExitStack() as stack:
        clients = Leaver(env, stack)
        for account in accounts:
            clients.keep(account.credentials(), env.name)
            account.reconcile()

        assert state(env) == before
        assert len(clients.sessions()) == 2
    assert [each.condition("Ready").reason for each in accounts] == ["Ready"] * 2
    assert [each.condition("Warning").message for each in accounts] == [None] * 2
