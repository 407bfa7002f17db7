"""Tenants and logins on a cluster whose controller a test stops and replaces."""

from contextlib import contextmanager
from pathlib import Path
from secrets import token_hex
from tempfile import mkdtemp

from hooks.account.secret.external_secret import STALE_REFRESH
from hooks.core.options import PREFIX
from hooks.shared import manifests
from tests.support.cluster import pod
from tests.support.cluster.installation import NAMESPACE
from tests.support.cluster.operation import Operation
from tests.support.cluster.tenants import create_ready_tenant, login
from tests.support.docs.pages import ROOT
from tests.support.server.process import until

TEAM = "team-a"
INTERVAL = 5


@contextmanager
def controller(installation, source=ROOT):
    deployment = installation.administrator.get("deployment", NAMESPACE, "-n", NAMESPACE)
    directory = Path(mkdtemp(dir=installation.directory))
    with pod.running(deployment, directory, installation, source) as running:
        yield Operation(installation, running)


class Account:
    """A Tenant or a login."""

    def __init__(self, operation, found):
        self.operation, self.found = operation, found
        self.target = (found["kind"], manifests.name(found))
        self.secret_name = found["status"]["credential"]["secretRef"]["name"]

    def get(self, kind):
        return self.operation.get(kind, self.secret_name, TEAM)

    def annotate(self, *annotations):
        args = (*self.target, "-n", TEAM, "--overwrite", *annotations)
        self.operation.administrator.kubectl("annotate", *args)

    def values(self):
        return self.operation.secret(TEAM, self.secret_name)

    def sync_until(self, reason):
        def has_reason():
            self.operation.trigger_sync(*self.target, TEAM)
            found = self.operation.get(*self.target, TEAM)
            return manifests.condition(found, "Ready")["reason"] == reason

        until(has_reason)

    def has_pending_refresh(self):
        child = self.get("externalsecret")
        return manifests.annotations(child).get(STALE_REFRESH) == child["status"]["refreshTime"]


def create_accounts(operation):
    operation.administrator.apply(*operation.installation.sample("postgresqlinstance-minimal"))
    operation.await_ready("pginstance", "shared")
    tenant = create_ready_tenant(operation)
    reader = login(tenant, access="ReadOnly")
    operation.administrator.apply(reader)
    ready = operation.await_ready("pglogin", manifests.name(reader), TEAM)
    return [Account(operation, tenant), Account(operation, ready)]


def change_passwords(accounts):
    for account in accounts:
        before = account.values()["password"]
        account.annotate(f"{PREFIX}rotate-now={token_hex(4)}")
        until(lambda: account.values()["password"] != before)  # noqa: B023  called at once
        account.sync_until("Ready")
