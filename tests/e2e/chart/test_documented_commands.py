"""Runs the documented commands for partial installations and setting changes."""

import base64
import json
import os
import re
import shlex
import subprocess
from pathlib import Path
from typing import NamedTuple

import yaml

from tests.e2e.chart.admin import Admin
from tests.e2e.chart.rendering import kustomized, shipped_overlay
from tests.support.cluster.installation import OVERLAY
from tests.support.docs.pages import (
    INSTALL,
    KUSTOMIZE,
    OPERATIONS,
    ROOT,
    TROUBLESHOOTING,
    blocks,
    commands,
    section,
)
from tests.support.docs.procedure import steps
from tests.support.tools.programs import program

CONTROLLERS = "compositecontrollers,decoratorcontrollers"


class Installed(NamedTuple):
    """What a release has installed."""

    controllers: list[str]
    settings: set[str]


def run_shell(admin: Admin, text: str, home: Path = ROOT) -> None:
    """Run commands verbatim, except that they do not wait: there is no node to run Pods."""
    typed = subprocess.run(
        ["/bin/sh", "-ec", text.replace(" --wait", "")],
        cwd=home,
        env={
            "HOME": str(admin.kubeconfig.parent),
            "KUBECONFIG": str(admin.kubeconfig),
            "PATH": f"{program('helm').parent}:{os.defpath}",
        },
        capture_output=True,
        text=True,
        check=False,
    )
    assert typed.returncode == 0, typed.stderr


def found(admin: Admin) -> Installed:
    """Return the installed controllers, and the settings of the Deployment."""
    deployment = admin.get("deployment", "database-hooks", "-n", "database-hooks")
    (container,) = deployment["spec"]["template"]["spec"]["containers"]
    controllers = admin.get(CONTROLLERS)["items"]
    return Installed(
        controllers=[one["metadata"]["name"] for one in controllers],
        settings={f"{each['name']}={each.get('value')}" for each in container["env"]},
    )


def helm_uninstall() -> str:
    """Return the commands that remove a Helm installation."""
    (step,) = (each for each in steps("Remove the controller") if each.condition == "Helm")
    return "".join(step.commands)


def test_druid_only_install_omits_postgresql(admin: Admin) -> None:
    (text,) = commands("Only Druid")
    run_shell(admin, text)
    controllers, settings = found(admin)
    assert controllers == ["druidingestions.druid.apache.org"]
    assert settings >= {"SERVE_DRUID=true", "SERVE_POSTGRESQL=false"}
    assert [one for one in settings if one.startswith(("OPENBAO", "POSTGRES"))] == []
    assert admin.get("druidingestions", "-A")["items"] == []
    run_shell(admin, helm_uninstall())


def test_reinstall_succeeds_after_uninstall(admin: Admin) -> None:
    (install,) = commands("Only Druid")
    uninstall = helm_uninstall()
    run_shell(admin, install + uninstall)
    assert admin.get(CONTROLLERS)["items"] == []
    run_shell(admin, install + uninstall)


def test_documented_command_recreates_deleted_controller(admin: Admin) -> None:
    (again,) = set(re.findall(r"`(helm [^`]+)`", section(TROUBLESHOOTING, "Stuck in deletion")))
    run_shell(admin, without_the_crds())
    before = found(admin)
    admin.run("kubectl", "delete", CONTROLLERS, "--all")
    run_shell(admin, without_the_crds().replace("helm install", again))
    after = found(admin)
    admin.run("helm", "uninstall", "database-hooks", "-n", "database-hooks")
    assert after.controllers == before.controllers
    assert after.settings == before.settings


def test_druid_only_overlay_builds_without_extra_files() -> None:
    rendered = shipped_overlay("druid")
    (deployment,) = (one for one in rendered if one["kind"] == "Deployment")
    (container,) = deployment["spec"]["template"]["spec"]["containers"]
    settings = {each["name"]: each.get("value") for each in container["env"]}
    assert settings.items() >= {("SERVE_DRUID", "true"), ("SERVE_POSTGRESQL", "false")}
    assert [one for one in settings if one.startswith(("OPENBAO", "POSTGRES"))] == []


def without_the_crds() -> str:
    """Return the second of the two commands."""
    (text,) = commands("Only Druid")
    return f"helm install{text.split('helm install')[2].rstrip()} --create-namespace"


def test_init_sql_only_install_needs_only_controller_chart(admin: Admin) -> None:
    (text,) = commands("Only init SQL")
    run_shell(admin, text)
    controllers, settings = found(admin)
    admin.run("helm", "uninstall", "database-hooks", "-n", "database-hooks")
    assert controllers == ["init-sql.database.ddupan.top"]
    assert settings >= {"SERVE_INIT_SQL=true", "SERVE_POSTGRESQL=false"}


def test_adding_setting_and_mount_keeps_other_settings(admin: Admin, tmp_path: Path) -> None:
    (values,) = (one.text for one in blocks(OPERATIONS, "yaml"))
    (tmp_path / "files.yaml").write_text(values)
    (tmp_path / "ca.crt").touch()
    (tmp_path / "charts").symlink_to(ROOT / "charts")
    run_shell(admin, without_the_crds())
    before = found(admin)
    change, create, mount = commands("Change a setting")
    run_shell(admin, change + create + mount, tmp_path)
    after = found(admin)
    pod = admin.get("deployment", "database-hooks", "-n", "database-hooks")["spec"]["template"]
    run_shell(admin, change.replace("=debug", "=null"), tmp_path)
    without = found(admin)
    admin.run("helm", "uninstall", "database-hooks", "-n", "database-hooks")
    file = "DRUID_CA_FILE=/etc/druid/ca.crt"
    assert after == (before[0], before[1] | {"LOG_LEVEL=debug", file})
    assert without == (before[0], before[1] | {file})
    (container,), volumes = pod["spec"]["containers"], pod["spec"]["volumes"]
    assert yaml.safe_load(values)["extraVolumeMounts"][0] in container["volumeMounts"]
    assert "druid-ca" in {each.get("secret", {}).get("secretName") for each in volumes}


def test_pull_secret_of_the_guide_reaches_the_pods(admin: Admin) -> None:
    login = "reader:" + "p%s \\$'\"" * 20
    prompt, create = commands("Create a pull secret", INSTALL)
    (option,) = re.findall(r"`(--set [^`]+)`", section(INSTALL, "Install the controller"))
    admin.run("kubectl", "delete", "namespace", "database-hooks", "--ignore-not-found")
    typed = f"{prompt.strip()} <<<{shlex.quote(login)}\n{create}"
    run_shell(admin, f"bash -ec {shlex.quote(typed)}\n{without_the_crds()} {option}")
    pod = admin.get("deployment", "database-hooks", "-n", "database-hooks")["spec"]["template"]
    admin.run("helm", "uninstall", "database-hooks", "-n", "database-hooks")
    (reference,) = pod["spec"]["imagePullSecrets"]
    secret = admin.get("secret", reference["name"], "-n", "database-hooks")
    config = json.loads(base64.b64decode(secret["data"][".dockerconfigjson"]))
    assert secret["type"] == "kubernetes.io/dockerconfigjson"
    assert base64.b64decode(config["auths"]["registry.example.internal"]["auth"]).decode() == login


def test_pull_secret_of_the_overlay_reaches_the_pods(tmp_path: Path) -> None:
    (line,) = re.findall(r"`(imagePullSecrets: [^`]+)`", KUSTOMIZE.read_text())
    settings = (ROOT / OVERLAY / "settings.yaml").read_text()
    patch = settings.replace("containers:", f"{line}\n      containers:")
    (deployment,) = (
        each
        for each in kustomized(tmp_path, patches=[{"patch": patch}])
        if each["kind"] == "Deployment"
    )
    assert deployment["spec"]["template"]["spec"]["imagePullSecrets"] == [{"name": "registry"}]
