"""What the plugin concludes from the status of its Pod; tests/e2e/node runs real ones."""

import signal
import subprocess

import pytest

from hooks.plugin.data import exports, pod_spec
from hooks.plugin.data.account import Account
from tests.support.docs.quotes import assert_quoted
from tests.support.tables import rows
from tests.support.workspace import TROUBLESHOOTING

POD = pod_spec.manifest(Account(None, "orders", "db", 5432), "image")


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
    assert pod_spec.problem(found) == ""


@rows(
    ("found", "expected"),
    {
        "deleted": (None, "was deleted"),
        "no image": (container(waiting={"reason": "ImagePullBackOff"}), "--image"),
        "short name": (container(waiting={"reason": "ImageInspectError"}), "its registry"),
        "no shell": (container(terminated={"reason": "StartError", "message": "no sh"}), "no sh"),
        "memory": (container(terminated={"reason": "OOMKilled"}), "memory limit"),
        "disk": ({"status": {"phase": "Failed", "reason": "Evicted"}}, "larger volume"),
        "rejected": ({"status": {"phase": "Failed", "message": "no CPU"}}, "no CPU"),
    },
)
def test_failure_is_explained(found, expected):
    assert expected in pod_spec.problem(found)


def test_failed_pull_is_documented():
    problem = pod_spec.problem(container(waiting={"reason": "ImagePullBackOff"}))
    assert_quoted(TROUBLESHOOTING, "The Pod cannot pull its image", problem)
    assert "name a mirror with --image, or add a pull secret with --overrides" in problem


def test_autoscalers_are_asked_not_to_evict_the_pod():
    assert POD["metadata"]["annotations"] == {
        "karpenter.sh/do-not-disrupt": "true",
        "cluster-autoscaler.kubernetes.io/safe-to-evict": "false",
    }


@pytest.mark.parametrize(("files", "pauses"), [([], "120 120"), (["a.csv"], "120 120 3600")])
def test_abandoned_pod_stays_only_for_its_files(tmp_path, files, pauses):
    (tmp_path / exports.DIRECTORY).mkdir(parents=True)
    for name in ("alive", *(f"{exports.DIRECTORY}/{each}" for each in files)):
        (tmp_path / name).touch()
    *shell, script = POD["spec"]["containers"][0]["command"]
    with subprocess.Popen(["/bin/cat"], stdin=subprocess.PIPE, start_new_session=True) as job:
        (tmp_path / "job.pid").symlink_to(str(job.pid))
        printed = subprocess.check_output([*shell, "sleep() { echo $1; }" + script], cwd=tmp_path)
    assert printed.decode().split() == pauses.split()
    assert job.returncode == (-signal.SIGKILL if files else 0)


def test_pod_has_no_credential_but_the_objects_secret():
    spec = POD["spec"]
    assert spec["automountServiceAccountToken"] is False
    assert [each.get("secret") for each in spec["volumes"]] == [None, {"secretName": "orders"}]
