"""Children get the statuses that other controllers would give them."""

import pytest
import yaml

from metalocal import child_status
from metalocal.__main__ import main
from metalocal.tests.composite import controller
from metalocal.tests.helpers import NOW, THING, RunnerEnvironment

CONTAINER = {"name": "web", "image": "nginx"}
TEMPLATE = {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [CONTAINER]}}


def child(kind, version="apps/v1", **spec):
    meta = {"name": "c", "namespace": "a"}
    return {"apiVersion": version, "kind": kind, "metadata": meta, "spec": spec}


@pytest.fixture
def env():
    def create_environment(*hooks, **spec):
        manifest = controller(*hooks, **spec)
        method = {"method": "RollingRecreate", "statusChecks": {"conditions": [READY]}}
        pods = {"apiVersion": "v1", "resource": "pods", "updateStrategy": method}
        manifest["spec"]["childResources"] = [pods]
        return manifest

    found = RunnerEnvironment(create_environment)
    yield found
    found.close()


READY = {"type": "Ready", "status": "True"}


@pytest.mark.parametrize(
    ("obj", "condition"),
    [
        (child("Pod", "v1", containers=[CONTAINER]), "Ready"),
        (child("Job", "batch/v1", template=TEMPLATE), "Complete"),
        (child("Deployment", template=TEMPLATE, replicas=3), "Available"),
    ],
    ids=["Pod", "Job", "Deployment"],
)
def test_child_gets_successful_status_by_default(env, obj, condition):
    child_status.simulate(env.cluster, [], lambda: NOW)
    env.cluster.create(obj)
    assert conditions(env, obj)[condition] == "True"


def conditions(env, obj):
    kind = next(each for each in env.cluster.kinds if each.kind == obj["kind"])
    status = env.cluster.get(kind, "a", "c").get("status", {})
    return {each["type"]: each["status"] for each in status.get("conditions", ())}


def test_scaled_deployment_gets_updated_status(env):
    child_status.simulate(env.cluster, [], lambda: NOW)
    deployment = env.cluster.create(child("Deployment", template=TEMPLATE, replicas=1))
    deployment["spec"]["replicas"] = 3
    del deployment["metadata"]["resourceVersion"]
    env.cluster.replace(deployment)
    kind = next(each for each in env.cluster.kinds if each.kind == "Deployment")
    status = env.cluster.get(kind, "a", "c")["status"]
    assert status["observedGeneration"] == 2
    assert status["availableReplicas"] == 3


def test_status_rule_overrides_default_status(env, tmp_path):
    path = tmp_path / "rules.yaml"
    own = {"apiVersion": "example.com/v1", "kind": "Thing", "status": {"phase": "Issued"}}
    path.write_text(yaml.safe_dump(own))
    child_status.simulate(
        env.cluster, child_status.parse_rules(["pods=Pending", str(path)]), lambda: NOW
    )
    env.cluster.create(child("Pod", "v1", containers=[CONTAINER]))
    assert conditions(env, child("Pod"))["Ready"] == "False"
    env.thing()
    assert env.get(THING, "t")["status"] == {"phase": "Issued"}


def test_unknown_status_is_rejected_with_valid_choices(capsys):
    code = main(["run", ".", "--status", "pods=Runing"])
    assert code == 2
    expected = "--status pods=Runing: a Pod can be Running, Pending, Succeeded, Failed, none"
    assert expected in capsys.readouterr().err


def test_status_that_violates_schema_is_reported(env):
    warnings = []
    own = child_status.Rule("Thing", status={"phase": 1})
    child_status.simulate(env.cluster, [own], lambda: NOW, warnings.append)
    env.thing()
    assert "Thing t: cannot apply --status" in warnings[0]
    assert "status.phase" in warnings[0]


def test_status_option_requires_in_memory_cluster(capsys):
    code = main(["run", ".", "--status", "pods=Failed", "--api-server"])
    assert code == 2
    assert "--status requires the in-memory cluster" in capsys.readouterr().err


def test_rolling_update_replaces_one_pod_at_a_time(env):
    """Each new Pod is Ready before the next old one is deleted."""
    child_status.simulate(env.cluster, [], lambda: NOW)

    def sync(request):
        image = request["parent"]["spec"].get("image", "old")
        spec = {"containers": [{"name": "web", "image": image}]}
        names = ("p-1", "p-0")
        return {
            "children": [
                {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}
                for name in names
            ]
        }

    env.set_response("sync", sync)
    env.thing()
    env.runner("sync").settle()
    env.events.clear()
    env.change(THING, "t", spec={"image": "new"})
    env.runner().settle()
    assert [event.what for event in env.events if getattr(event, "part", "") == "child"] == [
        "deleted Pod p-1",
        "created Pod p-1",
        "deleted Pod p-0",
        "created Pod p-0",
    ]


def test_deployment_without_image_is_rejected(env):
    pod = {"spec": {"containers": [{"name": "c"}]}}
    deployment = child("Deployment", template=pod)
    env.set_response("sync", {"children": [deployment]})
    env.thing()
    env.runner("sync").settle(within=1)
    assert "spec.template.spec.containers[0].image: Required value" in env.errors()[0]
