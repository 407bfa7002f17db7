"""`kubectl hooks pause` and `resume` with a Helm release, whose Pods do not run."""

from hooks.plugin.__main__ import main
from tests.e2e.chart.rendering import CHART
from tests.support.tools.programs import program

HERE = ("--namespace", "elsewhere")
DEPLOYMENT = ("deployment/database-hooks", *HERE)


def test_pause_and_helm_upgrade_do_not_conflict(admin, monkeypatch, capsys):
    def helm(*options):
        admin.run("helm", "upgrade", "--install", "database-hooks", CHART, *HERE, *options)
        return paused()

    def hooks(command):
        admin.run("kubectl", "scale", *DEPLOYMENT, "--replicas=0")
        assert main([command, f"--kubeconfig={admin.kubeconfig}"]) == 0
        admin.run("kubectl", "scale", *DEPLOYMENT, "--replicas=2")
        return paused(), "was set by helm" in capsys.readouterr().err

    def paused():
        (container,) = admin.get(*DEPLOYMENT)["spec"]["template"]["spec"]["containers"]
        return {each["name"]: each.get("value") for each in container["env"]}.get("PAUSED")

    monkeypatch.setenv("PATH", str(program("kubectl").parent))
    assert helm("--create-namespace") is None
    assert hooks("pause") == ("true", False)
    assert helm() == "true"
    assert helm("--set", "settings.PAUSED=false") == "false"
    assert hooks("pause") == ("true", False)
    assert hooks("resume") == (None, False)
    assert helm("--set", "settings.PAUSED=true") == "true"
    assert hooks("resume") == (None, True)
    assert helm("--reset-values") is None
