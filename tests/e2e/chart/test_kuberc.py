"""The plugin's kubectl ignores the defaults of a kuberc, and keeps the rest of it."""

import os
from pathlib import Path

import pytest
import yaml

from hooks.plugin import completion, kuberc
from hooks.plugin.kubectl import Kubectl
from tests.support.tables import rows
from tests.support.tools.programs import program

BETA = {"apiVersion": "kubectl.config.k8s.io/v1beta1", "kind": "Preference"}
ALPHA = BETA | {"apiVersion": "kubectl.config.k8s.io/v1alpha1"}
AS_JSON = [{"name": "output", "default": "json"}]
DEFAULTS = BETA | {"defaults": [{"command": "version", "options": AS_JSON}]}
OVERRIDES = ALPHA | {"overrides": [{"command": "version", "flags": AS_JSON}]}


@pytest.fixture
def file(tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", str(program("kubectl").parent))
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("KUBERC", raising=False)
    (tmp_path / ".kube").mkdir()
    return tmp_path / ".kube" / "kuberc"


def has_defaults(path=""):
    return Kubectl(kuberc=path).run("version", "--client").startswith("{")


@pytest.mark.parametrize("documents", [[DEFAULTS], [OVERRIDES], [DEFAULTS, OVERRIDES]])
def test_defaults_are_ignored(file, documents):
    file.write_text(yaml.safe_dump_all(documents), encoding="utf-8-sig", newline="\r\n")
    with kuberc.without_defaults() as copy:
        assert not has_defaults(copy)
    assert has_defaults()


def test_policy_is_kept(file):
    policy = {"credentialPluginPolicy": "Allowlist", "credentialPluginAllowlist": [{"name": "aws"}]}
    file.write_text(yaml.safe_dump(DEFAULTS | policy))
    with kuberc.without_defaults() as copy:
        assert next(yaml.safe_load_all(Path(copy).read_text())) == BETA | policy


@rows(
    "documents",
    {
        "only a comment": ["# nothing yet\n"],
        "not YAML": ["aliases: [\n"],
        "a later version": [DEFAULTS | {"apiVersion": "kubectl.config.k8s.io/v9"}],
        "another kind": [{"apiVersion": "v1", "kind": "Config"}],
        "a wrong type": [DEFAULTS | {"aliases": 3}],
        "after a broken document": ["aliases: [\n", DEFAULTS],
        "before a broken document": [DEFAULTS, "aliases: [\n"],
        "two versions": [DEFAULTS, DEFAULTS | {"apiVersion": "kubectl.config.k8s.io/v9"}],
        "a broken separator": ["--- x\n"],
    },
)
def test_file_that_kubectl_tolerates_works(file, documents):
    texts = (each if isinstance(each, str) else yaml.safe_dump(each) for each in documents)
    file.write_text("--- # next\n".join(texts))
    with kuberc.without_defaults() as copy:
        assert not has_defaults(copy)


def test_document_that_cannot_be_edited_stays_in_force(file):
    file.write_text(yaml.safe_dump(BETA | {"metadata": 3, "credentialPluginPolicy": "DenyAll"}))
    with kuberc.without_defaults() as copy:
        assert Path(copy).read_text().startswith(file.read_text())


def test_completion_ignores_the_defaults(file, monkeypatch, capsys):
    elsewhere = [{"name": "kubeconfig", "default": os.devnull}]
    defaults = [{"command": "config get-contexts", "options": elsewhere}]
    file.write_text(yaml.safe_dump(BETA | {"defaults": defaults}))
    config = file.with_name("config")
    config.write_text("contexts: [{name: staging, context: {}}]")
    monkeypatch.setenv("KUBECONFIG", str(config))
    completion.main(["why", "--context", ""])
    assert capsys.readouterr().out.split() == ["staging", ":4"]
