"""A CRD is rejected if an API server would reject it, and served otherwise."""

from collections.abc import Callable
from pathlib import Path

import pytest
import yaml

from hooks.shared.manifests import Manifest
from metalocal.__main__ import main
from metalocal.tests.composite import controller
from metalocal.tests.helpers import PART, THING, HookServer, crd

ABOUT = "CustomResourceDefinition things.example.com"
SCHEMA = "spec.versions[0].schema.openAPIV3Schema"
RULES = "x-kubernetes-validations"


def edited(edit: Callable[[Manifest, Manifest], object]) -> Manifest:
    """Return the CRD of Things after an edit of its spec, and of the schema of its objects."""
    definition = crd(THING)
    spec = definition["spec"]
    edit(spec, spec["versions"][0].get("schema", {}).get("openAPIV3Schema"))
    return definition


def written(directory: Path, *documents: Manifest) -> str:
    """Write documents into a file, and return its name."""
    path = directory / "files.yaml"
    path.write_text(yaml.safe_dump_all(documents))
    return str(path)


@pytest.mark.parametrize(
    ("edit", "problem"),
    [
        pytest.param(
            lambda spec, _: spec["versions"][0].pop("schema"),
            "spec.versions[0].schema: Required value",
            id="no schema",
        ),
        pytest.param(
            lambda spec, _: spec.update(scope="namespaced"),
            'spec.scope: Unsupported value: "namespaced": supported values: "Cluster",'
            ' "Namespaced"',
            id="scope",
        ),
        pytest.param(
            lambda spec, _: spec["names"].update(plural="stuff"),
            'metadata.name: Invalid value: "things.example.com": must be spec.names.plural and'
            " spec.group: stuff.example.com",
            id="name",
        ),
        pytest.param(
            lambda spec, _: spec["versions"][0].update(name="V1"),
            'spec.versions[0].name: Invalid value: "V1": must consist of lower case letters, digits'
            " and '-', and begin with a letter",
            id="version",
        ),
        pytest.param(
            lambda spec, _: spec["versions"][0].update(storage=False),
            "spec.versions: Invalid value: must have exactly one version marked as storage version",
            id="storage",
        ),
        pytest.param(
            lambda spec, _: spec["versions"][0].update(subresource={"status": {}}),
            "spec.versions[0].subresource: unknown field",
            id="typo",
        ),
        pytest.param(
            lambda _, schema: schema["properties"]["status"].pop("type"),
            f"{SCHEMA}.properties[status].type: Required value: must not be empty",
            id="no type",
        ),
        pytest.param(
            lambda _, schema: schema["properties"]["status"].update(propertys={}),
            f"{SCHEMA}.properties[status].propertys: unknown field",
            id="typo in a schema",
        ),
        pytest.param(
            lambda _, schema: schema["properties"].update(spec=["size"]),
            f'{SCHEMA}.properties[spec]: Invalid value: "array": {SCHEMA}.properties[spec] in body'
            ' must be of type object: "array"',
            id="no schema at all",
        ),
        pytest.param(
            lambda _, schema: schema["properties"].update(spec={"type": "array"}),
            f"{SCHEMA}.properties[spec].items: Required value: must be specified",
            id="no items",
        ),
        pytest.param(
            lambda _, schema: schema["properties"]["spec"].update(pattern="(?=a)"),
            f'{SCHEMA}.properties[spec].pattern: Invalid value: "(?=a)": invalid regular'
            " expression: invalid perl operator: (?=",
            id="pattern",
        ),
        pytest.param(
            lambda _, schema: schema.update({RULES: [{"rule": "slef.size > 1"}]}),
            f'{SCHEMA}.{RULES}[0].rule: Invalid value: "slef.size > 1": this rule does not compile:'
            " undeclared reference to 'slef.size'",
            id="rule",
        ),
    ],
)
def test_invalid_crd_is_rejected_with_field_and_cause(tmp_path, capsys, edit, problem):
    path = written(tmp_path, edited(edit))
    code = main(["check", path])
    assert code == 1
    assert capsys.readouterr().out.splitlines()[0] == f"{path}: {ABOUT}: {problem}"


@pytest.mark.variants("exhaustive")
@pytest.mark.parametrize(
    "rule",
    [
        {"rule": "quantity(self.spec.size).isLessThan(quantity('1Gi'))"},
        {"rule": "!oldSelf.hasValue() || oldSelf.value() == self", "optionalOldSelf": True},
    ],
)
@pytest.mark.parametrize("command", ["check", "run", "conform", "replay"])
def test_crd_with_unsupported_rule_is_served_with_warning(tmp_path, capsys, command, rule):
    definition = edited(lambda _, schema: schema.update({RULES: [rule]}))
    thing = {"apiVersion": "example.com/v1", "kind": "Thing", "metadata": {"name": "t"}}
    path = written(tmp_path, definition, crd(PART), controller("sync"), thing)
    call = tmp_path / "a.call.json"
    call.write_text('{"path": "/sync", "request": {}, "answer": {}}')
    with HookServer() as hooks:
        hooks.handlers["sync"] = lambda _: {}
        options = {"run": ["--once"], "replay": [str(call)]}.get(command, [])
        code = main([command, path, "--hook", hooks.url, *options])
        assert code == 0
    output = "".join(capsys.readouterr())
    assert f"{ABOUT}: this rule is not checked here: {rule['rule']}" in output


@pytest.mark.variants("exhaustive")
@pytest.mark.parametrize("command", ["run", "conform", "replay"])
def test_commands_report_why_crd_is_rejected(tmp_path, capsys, command):
    definition = edited(lambda spec, _: spec["versions"][0].pop("schema"))
    part = {"apiVersion": "example.com/v1", "kind": "Part", "metadata": {"name": "p"}}
    parents = {"parentResource": {"apiVersion": "example.com/v1", "resource": "parts"}}
    path = written(tmp_path, definition, crd(PART), controller("sync", **parents), part)
    call = tmp_path / "a.call.json"
    call.write_text('{"path": "/sync", "request": {}, "answer": {}}')
    with HookServer() as hooks:
        hooks.handlers["sync"] = lambda _: {}
        options = {"run": ["--once"], "replay": [str(call)]}.get(command, [])
        main([command, path, "--hook", hooks.url, *options])
    output = "".join(capsys.readouterr())
    assert f"{ABOUT} was rejected: CustomResourceDefinition" in output
    assert "spec.versions[0].schema: Required value" in output


@pytest.mark.parametrize(("size", "code"), [(None, 0), (1, 1)])
def test_rule_does_not_see_a_field_that_is_null(tmp_path, size, code):
    fields = {"size": {"type": "integer", "nullable": True}}
    spec = {"type": "object", "properties": fields, RULES: [{"rule": "!has(self.size)"}]}
    definition = edited(lambda _, schema: schema.update(properties={"spec": spec}))
    thing = {"apiVersion": THING.api_version, "kind": THING.kind, "metadata": {"name": "t"}}
    exit_code = main(["check", written(tmp_path, definition, thing | {"spec": {"size": size}})])
    assert exit_code == code
