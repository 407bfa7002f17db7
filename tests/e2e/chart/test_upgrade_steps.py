"""The changelog's steps for a release that uses the values that the chart no longer has."""

import pytest
import yaml

from tests.e2e.chart.released import (
    HERE,
    NAMESPACE,
    OLDEST,
    OURS,
    Release,
    run_first_pod,
    sent_token,
    settings,
)
from tests.e2e.chart.rendering import CHART
from tests.support import history

DIRECTORY = "/etc/database-hooks/ca"
VALUES = f"""
tls: {{enabled: true}}
initSql: {{mode: decorator}}
postgresql:
  settings:
    OPENBAO_ADDRESS: https://openbao.openbao:8200
    POSTGRES_CA_FILE: {DIRECTORY}/postgresql.crt
extraVolumes: [{{name: ca, configMap: {{name: database-hooks-ca}}}}]
extraVolumeMounts: [{{name: ca, mountPath: {DIRECTORY}}}]
"""
UPGRADE = ("helm", "upgrade", "database-hooks", CHART, *HERE)


@pytest.fixture
def values(admin, authority, tmp_path):
    """Install a release that has those values, and yield the file with its values."""
    history.require_commit(OLDEST.name)  # skip before anything is created
    path = tmp_path / "values.yaml"
    path.write_text(VALUES)
    ca = f"--from-file=postgresql.crt={authority.ca_file}"
    admin.run("kubectl", "create", "namespace", NAMESPACE)
    admin.run("kubectl", "create", "configmap", "database-hooks-ca", ca, *HERE)
    Release(OLDEST, path, authority.ca_file).install(admin)
    run_first_pod(admin)
    yield path
    admin.run("helm", "uninstall", "database-hooks", *HERE)
    admin.run("kubectl", "delete", "namespace", NAMESPACE)


def mounted_ca(admin):
    pod = admin.get("deployment", "database-hooks", *HERE)["spec"]["template"]["spec"]
    mounts = pod["containers"][0]["volumeMounts"]
    (name,) = [each["name"] for each in mounts if each["mountPath"] == DIRECTORY]
    (source,) = [each["configMap"]["name"] for each in pod["volumes"] if each["name"] == name]
    return admin.get("configmap", source, *HERE)["data"]["postgresql.crt"]


def init_sql_controller(admin):
    (found,) = admin.get("decoratorcontrollers", *OURS)["items"]
    return found["metadata"]["uid"]


def test_steps_keep_the_ca_the_token_and_init_sql(admin, authority, values):
    token = sent_token(admin)
    controller = init_sql_controller(admin)
    unedited = admin.attempt(*UPGRADE, "--reset-then-reuse-values")
    assert unedited.code == 1

    saved = yaml.safe_load(
        admin.run("helm", "get", "values", "database-hooks", *HERE, "-o", "yaml")
    )
    del saved["tls"], saved["extraVolumes"], saved["extraVolumeMounts"]
    del saved["postgresql"]["settings"]["POSTGRES_CA_FILE"]
    saved["initSql"] = {"enabled": True}
    saved["ca"] = {"postgresql": authority.ca_file.read_text()}
    values.write_text(yaml.safe_dump(saved))
    admin.run(*UPGRADE, "--reset-values", "--values", values, "--take-ownership")

    assert sent_token(admin) == token
    assert mounted_ca(admin) == authority.ca_file.read_text()
    assert settings(admin)["POSTGRES_CA_FILE"] == f"{DIRECTORY}/postgresql.crt"
    assert settings(admin)["SERVE_INIT_SQL"] == "true"
    assert init_sql_controller(admin) == controller
