"""A refused password on a real API server, and on the real External Secrets if one is given."""

from hooks.shared import manifests
from hooks_demo.servers.openbao import MOUNT
from tests.support.cluster.tenants import create_ready_tenant, log_in
from tests.support.cluster.third_party import BASE_PATH
from tests.support.server.process import until


def test_refused_password_does_not_reach_the_secret(shared):
    tenant = create_ready_tenant(shared)
    installed = shared.installation
    kubectl = shared.administrator.kubectl
    name = manifests.name(tenant)
    target = f"shared-{name}-postgresql"
    path = f"{BASE_PATH}/team-a/{name}"
    kv = installed.openbao.client(installed.openbao.root_token).secrets.kv.v2
    before = shared.secret("team-a", target)

    def store(password):
        kv.create_or_update_secret(
            path, {"username": name, "password": password}, mount_point=MOUNT
        )
        kubectl(
            "annotate", "pgtenant", name, "-n", "team-a", "--overwrite", f"sync={len(password)}"
        )

    def child():
        return shared.get("externalsecret", target, "team-a")

    def refresh():
        """Delete the Secret, which has External Secrets read again, and wait for the result."""
        until(
            lambda: child()["status"]["syncedResourceVersion"].startswith(
                f"{manifests.generation(child())}-"
            )
        )
        kubectl("delete", "secret", target, "-n", "team-a")
        until(lambda: kubectl("get", "secret", target, "-n", "team-a", "--ignore-not-found"))

    store("refused\n")
    until(lambda: "version" in child()["spec"]["data"][0]["remoteRef"])
    refresh()
    assert shared.secret("team-a", target) == before
    assert log_in(shared, tenant) == (name, name)

    kv.destroy_secret_versions(path, [1], mount_point=MOUNT)
    kubectl("annotate", "externalsecret", target, "-n", "team-a", "refresh=now")
    until(lambda: manifests.condition(child(), "Ready")["status"] == "False")
    assert shared.secret("team-a", target) == before

    store("a-valid-password")
    until(lambda: shared.secret("team-a", target)["password"] == "a-valid-password")
    ready = shared.await_ready("pgtenant", name, "team-a")
    assert log_in(shared, ready) == (name, name)
