"""`kubectl hooks pause` and `resume` with a Helm release, whose Pods do not run."""

from hooks.plugin.__main__ import main
from tests.e2e.chart.rendering import CHART
from tests.support.tools.programs import program

HERE = ("--namespace", "elsewhere")
DEPLOYMENT = ("deployment/database-hooks", *HERE)


def test_pause_and_helm_upgrade_do_not_conflict(admin, monkeypatch, capsys):
    def helm(*options):
        admin.run("helm", "upgrade", "--install", "database-hooks", CHART, *HERE, *options)

    def hooks(command):
        admin.run("kubectl", "scale", *DEPLOYMENT, "--replicas=0")
        code = main([command, f"--kubeconfig={admin.kubeconfig}"])
        assert code == 0
        admin.run("kubectl", "scale", *DEPLOYMENT, "--replicas=2")
        return capsys.readouterr().err

    def paused():
        (container,) = admin.get(*DEPLOYMENT)["spec"]["template"]["spec"]["containers"]
        return {each["name"]: each.get("value") for each in container["env"]}.get("PAUSED")

    monkeypatch.setenv("PATH", str(program("kubectl").parent))

    helm("--create-namespace")
    assert paused() is None

    stderr = hooks("pause")
    assert paused() == "true"
    assert "was set by helm" not in stderr

    helm()
    assert paused() == "true"

    helm("--set", "settings.PAUSED=false")
    assert paused() == "false"

    stderr = hooks("pause")
    assert paused() == "true"
    assert "was set by helm" not in stderr

    stderr = hooks("resume")
    assert paused() is None
    assert "was set by helm" not in stderr

    helm("--set", "settings.PAUSED=true")
    assert paused() == "true"

    stderr = hooks("resume")
    assert paused() is None
    assert "was set by helm" in stderr

    helm("--reset-values")
    assert paused() is None
