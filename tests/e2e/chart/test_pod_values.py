"""Chart values that adapt the Pods to the policies of a cluster."""

from tests.e2e.chart.rendering import CHART, environment, templated


def render(kind, *values):
    (found,) = (each for each in templated(CHART, *values) if each["kind"] == kind)
    return found


def render_pod(*values):
    return render("Deployment", *values)["spec"]["template"]


def test_labels_and_annotations_are_strings_and_cannot_break_the_selector():
    pod = render_pod(
        r"podLabels.sidecar\.istio\.io/inject=false",
        r"podLabels.app\.kubernetes\.io/name=other",
        "podAnnotations.port=8080",
    )
    assert pod["metadata"] == {
        "labels": {"app.kubernetes.io/name": "database-hooks", "sidecar.istio.io/inject": "false"},
        "annotations": {"kubectl.kubernetes.io/default-container": "hooks", "port": "8080"},
    }


def test_service_account_annotations_are_rendered():
    account = render("ServiceAccount", "serviceAccount.annotations.role=hooks")
    assert account["metadata"]["annotations"] == {"role": "hooks"}


def test_scheduling_values_replace_the_defaults():
    pod = render_pod("priorityClassName=high", "topologySpreadConstraints[0].topologyKey=zone")
    assert pod["spec"]["priorityClassName"] == "high"
    assert pod["spec"]["topologySpreadConstraints"] == [{"topologyKey": "zone"}]


def test_security_context_override_keeps_other_defaults():
    expected = render_pod()["spec"]
    expected["securityContext"]["runAsGroup"] = 0
    for container in expected["initContainers"] + expected["containers"]:
        container["securityContext"]["readOnlyRootFilesystem"] = False
    values = ("podSecurityContext.runAsGroup=0", "securityContext.readOnlyRootFilesystem=false")
    assert render_pod(*values)["spec"] == expected


def test_digest_pins_every_image():
    digest = "sha256:" + "0a" * 32
    values = ("image.tag=v1", f"image.digest={digest}", "initSql.enabled=true")
    found = environment(templated(CHART, *values))
    (init,) = render_pod(*values)["spec"]["initContainers"]
    assert {found["image"], found["INIT_SQL_IMAGE"], init["image"]} == {
        f"database-hooks:v1@{digest}"
    }


def test_service_port_declares_tls_and_keeps_its_name():
    (port,) = render("Service")["spec"]["ports"]
    assert port["name"] == "http"
    assert port["appProtocol"] == "https"
