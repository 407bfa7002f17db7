"""Secrets survive a restored OpenBao, a broken store and an upgrade, with refreshes running."""

from contextlib import contextmanager
from secrets import token_hex

from hooks.core.options import PREFIX
from hooks.shared import manifests
from hooks_demo.servers.openbao import MOUNT
from tests.e2e.faults.accounts import INTERVAL, TEAM, change_passwords, controller, create_accounts
from tests.support import history
from tests.support.accounts.vault_backup import VaultBackup
from tests.support.cluster import third_party
from tests.support.cluster.tenants import log_in, run_adopt
from tests.support.docs.pages import ROOT
from tests.support.server.process import until

RELEASE_0_4_0 = "7d054369"


def periodic_copy(account):
    """Project the account's credential every second, and return the name of the copy."""
    operation = account.operation
    name = f"copy-{token_hex(4)}"
    spec = account.get("externalsecret")["spec"]
    spec |= {"refreshPolicy": "Periodic", "refreshInterval": "1s"}
    spec["target"]["name"] = name
    meta = {"name": name, "namespace": TEAM}
    kind = {"apiVersion": "external-secrets.io/v1", "kind": "ExternalSecret"}
    operation.administrator.apply({**kind, "metadata": meta, "spec": spec})
    operation.await_ready("externalsecret", name, TEAM)
    return name


def await_refreshes(operation, name, count):
    times = set()

    def has_refreshed():
        times.add(operation.get("externalsecret", name, TEAM)["status"]["refreshTime"])
        return len(times) > count

    until(has_refreshed)


def test_restored_openbao_leaves_secrets_working_and_is_refilled(cluster):
    with controller(cluster) as operation:
        accounts = create_accounts(operation) + create_accounts(operation)
        for rotating in accounts[2:]:
            rotating.annotate(f"{PREFIX}rotate-every=30d")
            until(lambda: "dataFrom" in rotating.get("externalsecret")["spec"])  # noqa: B023  as above
        older = accounts[0].values()
        backup = VaultBackup(cluster.openbao)
        change_passwords(accounts)
        copy = periodic_copy(accounts[0])
        current = [each.values() for each in accounts]

        until(lambda: not any(each.has_pending_refresh() for each in accounts))
        backup.restore()
        await_refreshes(operation, copy, INTERVAL + 2)
        assert operation.secret(TEAM, copy) == older
        assert [each.values() for each in accounts] == current

        for tenant in accounts[::2]:
            tenant.sync_until("Conflict")
            adoption = run_adopt(operation, tenant.found, "--apply=refill")
            assert adoption.code == 0
        for account in accounts:
            account.sync_until("Ready")
            assert log_in(operation, account.found).user == account.found["status"]["loginRole"]
        assert [each.values() for each in accounts] == current


@contextmanager
def unreadable(account):
    """Keep External Secrets from reading an account's credential, without its store changing."""
    openbao = account.operation.installation.openbao
    policies = openbao.client(openbao.root_token).sys
    rules = {
        name: policies.read_policy(name)["rules"] for name in policies.list_policies()["policies"]
    }
    readers = {name: text for name, text in rules.items() if text and "update" not in text}
    path = f"{MOUNT}/data/{third_party.BASE_PATH}/{TEAM}/{account.target[1]}"
    denial = f'path "{path}" {{ capabilities = ["deny"] }}'
    for name, text in readers.items():
        policies.create_or_update_policy(name, f"{text}\n{denial}")
    try:
        yield
    finally:
        for name, text in readers.items():
            policies.create_or_update_policy(name, text)


def is_failing(account):
    return manifests.condition(account.get("externalsecret"), "Ready")["status"] == "False"


def test_broken_store_and_failed_refresh_are_noticed_and_recover(cluster):
    with controller(cluster) as operation:
        tenant, _ = create_accounts(operation)
        before = tenant.values()
        kubectl = operation.administrator.kubectl
        with unreadable(tenant):
            tenant.sync_until("CredentialProjectionFailed")
        tenant.sync_until("Ready")

        patch = ("patch", "secret", tenant.secret_name, "-n", TEAM, "--type=merge", "-p")
        with unreadable(tenant):
            kubectl(*patch, '{"data":{"added":"eA=="}}')
            until(lambda: is_failing(tenant))
            kubectl(*patch, '{"data":{"added":null}}')
        tenant.sync_until("Ready")
        assert tenant.values() == before
        assert not is_failing(tenant)


def test_upgrade_from_0_4_0_and_rollback_change_no_secret(cluster, tmp_path):
    history.export(RELEASE_0_4_0, tmp_path, "hooks")
    with controller(cluster, tmp_path) as operation:
        accounts = create_accounts(operation)
    before = [each.get("secret") for each in accounts]
    for source, policy in ((ROOT, "OnChange"), (tmp_path, "Periodic")):
        with controller(cluster, source) as operation:
            for account in accounts:
                account.operation = operation
                until(lambda: converted(account, policy))  # noqa: B023  as above
        assert [each.get("secret") for each in accounts] == before


def converted(account, policy):
    account.sync_until("Ready")
    child = account.get("externalsecret")
    is_labelled = "velero.io/exclude-from-backup" in child["metadata"]["labels"]
    is_synced = child["status"]["syncedResourceVersion"].startswith(
        f"{manifests.generation(child)}-"
    )
    return is_synced and (child["spec"]["refreshPolicy"], is_labelled) == (
        policy,
        policy == "OnChange",
    )
