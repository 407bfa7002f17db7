"""The example for cert-manager has a root that keeps its key, and the manual names its Secret."""

import yaml

from tests.support.docs.pages import ROOT

EXAMPLE = (ROOT / "examples/cert-manager.yaml").read_text()
SPECS = {
    (each["kind"], each["metadata"]["name"]): each["spec"] for each in yaml.safe_load_all(EXAMPLE)
}


def test_server_is_issued_by_a_lasting_root_that_keeps_its_key():
    server = SPECS["Certificate", "pg-server"]
    issuer = SPECS["Issuer", server["issuerRef"]["name"]]
    root = SPECS["Certificate", "pg-ca"]

    assert issuer == {"ca": {"secretName": root["secretName"]}}
    assert SPECS["Issuer", root["issuerRef"]["name"]] == {"selfSigned": {}}
    assert root["isCA"]
    assert root["privateKey"] == {"rotationPolicy": "Never"}
    assert int(root["duration"].removesuffix("h")) >= 10 * 365 * 24


def test_manual_names_the_secret_of_the_root():
    (namespace,) = {each["metadata"]["namespace"] for each in yaml.safe_load_all(EXAMPLE)}
    source = f"{namespace}/{SPECS['Certificate', 'pg-ca']['secretName']}"

    assert f"`ca-from`, name `{source}`" in (ROOT / "docs/operate/credentials.md").read_text()
    assert f"ca-from={source}." in EXAMPLE
