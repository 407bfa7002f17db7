"""What the plugin concludes from the status of its Pod; tests/e2e/node runs real ones."""

from hooks.plugin.data import pod
from hooks.plugin.data.account import Account
from tests.support.tables import rows


def container(**state):
    return {"status": {"containerStatuses": [{"name": "client", "state": state}]}}


@rows(
    "found",
    {
        "not scheduled": {"status": {"phase": "Pending"}},
        "starting": container(waiting={"reason": "ContainerCreating"}),
        "running": container(running={}),
    },
)
def test_pod_may_still_run(found):
    assert pod.problem(found) == ""


@rows(
    ("found", "expected"),
    {
        "deleted": (None, "was deleted"),
        "no image": (container(waiting={"reason": "ImagePullBackOff"}), "--image"),
        "no shell": (container(terminated={"reason": "StartError", "message": "no sh"}), "no sh"),
        "memory": (container(terminated={"reason": "OOMKilled"}), "memory limit"),
        "disk": ({"status": {"phase": "Failed", "reason": "Evicted"}}, "larger volume"),
        "rejected": ({"status": {"phase": "Failed", "message": "no CPU"}}, "no CPU"),
    },
)
def test_failure_is_explained(found, expected):
    assert expected in pod.problem(found)


def test_pod_has_no_credential_but_the_objects_secret():
    spec = pod.manifest(Account(None, "orders", "db", 5432), "postgres:18")["spec"]
    assert spec["automountServiceAccountToken"] is False
    assert [each.get("secret") for each in spec["volumes"]] == [None, {"secretName": "orders"}]
