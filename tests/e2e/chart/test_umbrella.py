"""Both charts as dependencies of an umbrella chart, on a real API server."""

import json
import re

import pytest
import yaml

from hooks import __version__
from tests.e2e.chart.checking import await_pods, check, supply_platform
from tests.e2e.chart.operating import own_servers
from tests.e2e.chart.rendering import objects
from tests.support.cluster import kubelet, pod, third_party
from tests.support.cluster.installation import NAMESPACE
from tests.support.docs.procedure import steps
from tests.support.server.process import until
from tests.support.tools.programs import path_from_env

CHARTS = ("database-hooks-crds", "database-hooks")
OWN = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "platform"}}


def write_umbrella(directory):
    dependencies = [
        {
            "name": name,
            "version": __version__,
            "repository": f"file://../charts/{name}",
            "condition": f"{name}.enabled",
        }
        for name in CHARTS
    ]
    chart = {"apiVersion": "v2", "name": "umbrella", "version": "1.0.0"}
    values = {name: {"enabled": True, "commonLabels": {"team": "data"}} for name in CHARTS}
    (directory / "templates").mkdir(parents=True)
    (directory / "Chart.yaml").write_text(yaml.safe_dump(chart | {"dependencies": dependencies}))
    (directory / "values.yaml").write_text(yaml.safe_dump(values))
    (directory / "templates/own.yaml").write_text(yaml.safe_dump(OWN))


@pytest.fixture(scope="module")
def installation(control_plane, authority, tmp_path_factory):
    with own_servers(control_plane, authority, tmp_path_factory) as result:
        yield result


@pytest.fixture(scope="module")
def admin(installation):
    """An administrator who has installed the chart `umbrella` as the release `platform`."""
    admin = installation.administrator
    supply_platform(installation)
    write_umbrella(admin.checkout / "umbrella")
    admin.run_shell(
        "helm dependency update umbrella",
        f"helm install platform ./umbrella --namespace {NAMESPACE} --create-namespace"
        f" --set database-hooks.postgresql.settings.OPENBAO_ADDRESS={installation.openbao.address}"
        " --set-file database-hooks.ca.openbao=openbao.crt",
    )
    deployment = admin.get("deployment", NAMESPACE, "-n", NAMESPACE)
    with (
        pod.running(deployment, installation.directory, installation) as process,
        kubelet.running(installation, process),
    ):
        await_pods(admin)
        yield admin


def test_objects_of_both_charts_have_the_common_labels(admin):
    labelled = admin.get("crds,deployments,secrets", "-n", NAMESPACE, "--selector=team=data")
    kinds = {each["kind"] for each in labelled["items"]}
    assert kinds == {"CustomResourceDefinition", "Deployment", "Secret"}


def test_conditions_turn_both_charts_off(admin):
    off = ",".join(f"{name}.enabled=false" for name in CHARTS)
    rendered = admin.run_shell(f"helm template ./umbrella --set {off}")
    assert objects(rendered) == [OWN]


def test_advice_restores_a_part_and_keeps_the_other_resources(admin):
    before = admin.get("configmap/platform", "-n", NAMESPACE)
    admin.kubectl("delete", "service/database-hooks", "-n", NAMESPACE)
    checks = check(admin).checks
    assert checks["Parts"]["state"] == "failed", (checks["Parts"], checks["Plugin"])
    advice, caution = checks["Parts"]["fix"]
    listing = re.search(r"helm list .*(?= shows)", caution)[0]
    (release,) = json.loads(admin.run_shell(f"{listing} -o json"))
    chart, version = release["chart"].split("-")
    command = advice.partition("run ")[2]
    admin.run_shell(command.replace("CHART", f"./{chart}").replace("VERSION", version))
    assert admin.get("configmap/platform", "-n", NAMESPACE) == before
    assert check(admin).checks["Parts"]["state"] == "passed"


def test_uninstall_leaves_no_controller_although_metacontroller_goes_with_it(admin, installation):
    """This comes last, because it removes the installation."""

    def have_started():
        events = admin.get("events", "--all-namespaces", "--field-selector=reason=Started")
        return len(events["items"]) >= len(admin.get("compositecontrollers")["items"])

    (step,) = (each for each in steps("Remove the controller") if "released them" in each.text)
    with third_party.metacontroller(installation, installation.directory):
        if path_from_env("METACONTROLLER_BIN"):
            until(have_started)
        admin.run_shell(*step.commands)
    off = ",".join(f"{name}.enabled=false" for name in CHARTS)
    admin.run_shell(f"helm upgrade platform ./umbrella --namespace {NAMESPACE} --set {off}")

    assert admin.get("compositecontrollers")["items"] == []
    assert admin.get("configmap/platform", "-n", NAMESPACE)["kind"] == "ConfigMap"
