"""The ClusterSecretStore of the chart and of the guide's overlay follows the settings."""

import base64
import shutil
from pathlib import Path

import pytest

from hooks.commands import onboard
from hooks.settings import Settings
from tests.e2e.chart.rendering import CHART, environment, objects, run, templated
from tests.support.docs.pages import ROOT
from tests.support.server.process import environ

ENABLED = "clusterSecretStore.enabled=true"
CA = "-----BEGIN CERTIFICATE-----"


def stores(rendered):
    return [each for each in rendered if each["kind"] == "ClusterSecretStore"]


@pytest.mark.parametrize("values", [[], [ENABLED, "postgresql.enabled=false"]])
def test_store_is_absent_by_default_and_without_postgresql(values):
    rendered = templated(CHART, *values)
    assert stores(rendered) == []
    settings = environment(rendered)
    assert settings.get("SECRET_STORE_KIND") is None
    assert settings.get("SECRET_STORE_NAME") is None


@pytest.mark.parametrize(
    "changed",
    [
        {},
        {"OPENBAO_ROLE": "blue", "OPENBAO_AUTH_MOUNT": "/clusters/blue/", "OPENBAO_MOUNT": "kv/"},
        {"OPENBAO_CONSUMER_ADDRESS": "https://public.example", "OPENBAO_NAMESPACE": "platform"},
        {"OPENBAO_AUTH": "token", "OPENBAO_AUTH_MOUNT": "other", "OPENBAO_TOKEN_FILE": __file__},
    ],
)
def test_store_logs_in_with_the_role_that_onboard_creates(changed, tmp_path):
    rendered = templated(CHART, ENABLED, *(f"settings.{k}={v}" for k, v in changed.items()))
    given = {k: v for k, v in environment(rendered).items() if k.startswith("OPENBAO_")}
    settings = Settings.from_env(environ(tmp_path) | given | {"OPENBAO_JWT_FILE": __file__})
    vault = stores(rendered)[0]["spec"]["provider"]["vault"]
    login = vault["auth"]["kubernetes"]
    account, (audience,) = login["serviceAccountRef"].values()
    role = onboard.for_all_namespaces(settings).rpartition("bao write ")[2].split()
    assert role[0] == f"auth/{login['mountPath']}/role/{login['role']}"
    assert {f"bound_service_account_names={account}", f"audience={audience}"} <= set(role)
    assert vault["server"] == settings.openbao_consumer_address
    assert vault["path"] == settings.openbao_mount
    assert vault.get("namespace", "") == settings.openbao_namespace


@pytest.mark.parametrize("section", ["settings", "postgresql.settings"])
def test_store_has_the_configured_name(section):
    rendered = templated(CHART, ENABLED, f"{section}.SECRET_STORE_NAME=databases")
    assert stores(rendered)[0]["metadata"]["name"] == "databases"
    settings = environment(rendered)
    assert settings.get("SECRET_STORE_KIND") == "ClusterSecretStore"
    assert settings.get("SECRET_STORE_NAME") == "databases"


def test_mounted_ca_must_also_be_given_as_a_value():
    mounted = "settings.OPENBAO_CA_FILE=/etc/own/ca.crt"
    with pytest.raises(AssertionError, match=r"set ca\.openbao to that CA"):
        templated(CHART, ENABLED, mounted)
    (store,) = stores(templated(CHART, ENABLED, mounted, f"ca.openbao={CA}"))
    assert base64.b64decode(store["spec"]["provider"]["vault"]["caBundle"]).decode() == CA


def test_overlay_of_the_guide_has_the_same_store_as_the_chart(tmp_path):
    """Until 0.7.0, the guide had its readers type these files."""
    typed = Path(__file__).with_name("typed-overlay")
    shutil.copytree(ROOT / "metacontroller", tmp_path / "database-hooks" / "metacontroller")
    overlay = tmp_path / "overlay"
    overlay.mkdir()
    bundle = base64.b64encode(CA.encode()).decode()
    for name in ("kustomization.yaml", "settings.yaml", "store.yaml"):
        (overlay / name).write_text((typed / name).read_text().replace("BASE64", bundle))
    for name in ("postgresql.crt", "openbao.crt"):
        (overlay / name).write_text(CA)
    built = objects(run("kubectl", "kustomize", overlay))
    rendered = templated(CHART, ENABLED, f"ca.openbao={CA}")
    assert stores(built)[0]["spec"] == stores(rendered)[0]["spec"]
    for settings in (environment(built), environment(rendered)):
        assert settings.get("SECRET_STORE_KIND") == "ClusterSecretStore"
        assert settings.get("SECRET_STORE_NAME") == "database-hooks"
