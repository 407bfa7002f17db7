"""`metalocal check` reports invalid manifests, their location, and what it did not check."""

from pathlib import Path
from typing import Any

import pytest
import yaml

from hooks.shared.manifests import Manifest
from metalocal.__main__ import main
from metalocal.cluster.kinds import ApiKind
from metalocal.tests.composite import controller
from metalocal.tests.helpers import PART, THING, HookServer, crd

EXAMPLE = Path(__file__).parents[1] / "example" / "greetings.yaml"


def greeting(**fields: Any) -> Manifest:
    meta = {"name": "hello", "namespace": "a"}
    spec = {"to": "world"}
    return {"apiVersion": "example.com/v1", "kind": "Greeting", "metadata": meta, "spec": spec} | (
        fields
    )


def check_output(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], *documents: Manifest
) -> list[str]:
    """Check documents together with the example; return the output without their file name."""
    path = tmp_path / "objects.yaml"
    path.write_text(yaml.safe_dump_all(documents))
    main(["check", str(EXAMPLE), str(path)])
    return [line.removeprefix(f"{path}: ") for line in capsys.readouterr().out.splitlines()]


def test_object_exported_from_cluster_passes_check(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    meta = {"name": "hello", "namespace": "a", "uid": "1-2", "resourceVersion": "7"}
    live = greeting(metadata=meta, status={"phase": "Sent"})
    lines = check_output(tmp_path, capsys, live)
    assert lines == ["checked: 4, problems: 0"]


def test_example_passes_check(capsys: pytest.CaptureFixture[str]) -> None:
    code = main(["check", str(EXAMPLE)])
    assert code == 0
    assert capsys.readouterr().out == "checked: 3, problems: 0\n"


@pytest.mark.parametrize(
    ("fields", "line"),
    [
        pytest.param(
            {"spec": {"to": ""}},
            'Greeting a/hello: spec.to: Invalid value: "": spec.to in body should be at least 1'
            " chars long",
            id="schema",
        ),
        pytest.param(
            {"spec": {"to": "x", "form": "y"}},
            "Greeting a/hello: spec.form: unknown field",
            id="typo",
        ),
        pytest.param(
            {"metadata": {"name": "hello", "namespace": "a", "lables": {"app": "x"}}},
            "Greeting a/hello: metadata.lables: unknown field",
            id="typo in metadata",
        ),
        pytest.param(
            {"metadata": {"name": 123, "namespace": "a"}},
            'Greeting a/123: metadata.name: Invalid value: "integer": metadata.name in body must be'
            ' of type string: "integer"',
            id="a number as a name",
        ),
        pytest.param(
            {"metadata": {"name": "hello", "namespace": "a", "labels": [{"app": "x"}]}},
            'Greeting a/hello: metadata.labels: Invalid value: "array": metadata.labels in body'
            ' must be of type object: "array"',
            id="a list of labels",
        ),
        pytest.param(
            {"apiVersion": "example.com/v2"},
            "Greeting a/hello: unknown kind example.com/v2 Greeting;"
            " did you mean example.com/v1 Greeting?",
            id="version",
        ),
        pytest.param(
            {"kind": "Greting"},
            "Greting a/hello: unknown kind example.com/v1 Greting;"
            " did you mean example.com/v1 Greeting?",
            id="kind",
        ),
    ],
)
def test_invalid_object_is_reported_with_cause(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], fields: Manifest, line: str
) -> None:
    lines = check_output(tmp_path, capsys, greeting(**fields))
    assert lines[0] == line


def test_crd_validation_rule_is_evaluated(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    definition = crd(THING)
    schema = definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"]
    schema["x-kubernetes-validations"] = [{"rule": "self.metadata.name != 'bad'", "message": "no"}]
    thing = {"apiVersion": "example.com/v1", "kind": "Thing", "metadata": {"name": "bad"}}
    lines = check_output(tmp_path, capsys, definition, thing)
    assert lines[0] == "Thing bad: <nil>: Invalid value: no"


@pytest.mark.parametrize(
    ("schema", "value", "fits"),
    [
        ({"type": "number", "x-kubernetes-validations": [{"rule": "self * 2.0 < 3.0"}]}, 1, True),
        ({"type": "string", "pattern": r"^\p{L}$"}, "é", True),
        ({"type": "string", "pattern": r"^\w$"}, "é", False),
        ({"type": "string", "pattern": "^a$"}, "a\n", False),
    ],
)
def test_cel_rules_and_patterns_follow_kubernetes_semantics(tmp_path, capsys, schema, value, fits):
    definition = crd(THING)
    root = definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"]
    root["properties"]["spec"] = {"type": "object", "properties": {"value": schema}}
    thing = {"apiVersion": "example.com/v1", "kind": "Thing", "metadata": {"name": "t"}}
    lines = check_output(tmp_path, capsys, definition, thing | {"spec": {"value": value}})
    assert lines[-1] == f"checked: 5, problems: {0 if fits else 1}"


def test_controller_without_sync_hook_is_reported(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    lines = check_output(tmp_path, capsys, crd(THING), crd(PART), controller())
    assert lines[0] == "CompositeController things: there is no sync hook: every sync would fail"


def test_generate_name_is_accepted(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    nameless = greeting(metadata={"generateName": "hello-"})
    lines = check_output(tmp_path, capsys, nameless)
    assert lines == ["checked: 4, problems: 0"]


def test_job_name_over_63_bytes_is_rejected(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    job = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "j" * 64}}
    line, _ = check_output(tmp_path, capsys, job | {"spec": {"template": {}}})
    assert line.endswith("must be no more than 63 bytes")


def test_crd_in_kubernetes_api_group_can_be_parent(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    gateway = ApiKind("gateway.networking.k8s.io/v1", "Gateway", "gateways", namespaced=True)
    parent = {"apiVersion": gateway.api_version, "resource": gateway.plural}
    manifests = (crd(gateway), crd(PART), controller("sync", parentResource=parent))
    lines = check_output(tmp_path, capsys, *manifests)
    assert lines == ["checked: 6, problems: 0"]


def test_unchecked_manifests_are_listed_and_counted(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    unknown_kind = {"apiVersion": "x.org/v1", "kind": "Stranger", "metadata": {"name": "s"}}
    deployment = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "d"}}
    missing = "not checked: there is no CRD"
    lines = check_output(tmp_path, capsys, unknown_kind, deployment, controller("sync"))
    assert lines == [
        f"Stranger s: {missing} for x.org/v1 Stranger in these files",
        f"CompositeController things: {missing} in these files for things of example.com/v1",
        "checked: 4, not checked: 2, problems: 0",
    ]


def test_unquoted_date_is_parsed_as_string(tmp_path: Path) -> None:
    path = tmp_path / "objects.yaml"
    path.write_text(yaml.safe_dump(greeting(spec={"to": "DATE"})).replace("DATE", "2026-05-04"))
    code = main(["check", str(EXAMPLE), str(path)])
    assert code == 0


@pytest.mark.parametrize(
    ("response", "options", "line", "code"),
    [
        pytest.param(
            {"status": {"phase": "Up"}}, [], "Thing a/t: the hook returned Up", 0, id="phase"
        ),
        pytest.param(
            {"status": {"size": 1}},
            [],
            'Thing a/t: the hook returned a status without a Ready condition: {"size": 1}',
            0,
            id="other status",
        ),
        pytest.param(
            (500, {}, "boom"),
            [],
            "Thing a/t: sync hook failed: unsupported status code: 500 body: boom",
            1,
            id="error",
        ),
        pytest.param(
            {"status": {"conditions": [{"type": "Ready", "status": "False", "reason": "Bad"}]}},
            ["--refusal", "Bad"],
            "Thing a/t: the hook returned Ready=False Bad:",
            1,
            id="refusal",
        ),
    ],
)
def test_hook_response_is_reported_and_sets_exit_code(
    tmp_path: Path,
    capsys: pytest.CaptureFixture[str],
    response: Manifest | tuple[int, dict[str, str], str],
    options: list[str],
    line: str,
    code: int,
) -> None:
    path = tmp_path / "things.yaml"
    meta = {"name": "t", "namespace": "a"}
    thing = {"apiVersion": "example.com/v1", "kind": "Thing", "metadata": meta}
    path.write_text(yaml.safe_dump_all([crd(THING), crd(PART), controller("sync"), thing]))
    with HookServer() as hooks:
        hooks.handlers["sync"] = lambda _: response
        exit_code = main(["check", str(path), "--hook", hooks.url, *options])
        assert exit_code == code
    assert capsys.readouterr().out.splitlines()[0].removeprefix(f"{path}: ").strip() == line


def test_skipped_subdirectory_and_kustomization_are_reported(tmp_path, capsys):
    (tmp_path / "crds").mkdir()
    (tmp_path / "crds" / "all.yaml").write_text(EXAMPLE.read_text())
    (tmp_path / "greeting.yaml").write_text(yaml.safe_dump(greeting()))
    (tmp_path / "kustomization.yaml").write_text("resources: [crds]")
    build = f"pass the output of `kubectl kustomize {tmp_path}`"
    main(["check", str(tmp_path)])
    assert capsys.readouterr().out.splitlines()[:2] == [
        f"{tmp_path}/crds: skipped: to include it, add --recursive",
        f"{tmp_path}/kustomization.yaml: skipped: to include it, {build}",
    ]
    code = main(["check", "-R", str(tmp_path)])
    assert code == 0
    assert capsys.readouterr().out.splitlines()[-1] == "checked: 4, problems: 0"


def test_empty_directory_or_missing_path_is_an_error(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    code = main(["check", str(tmp_path)])
    assert code == 2
    code = main(["check", str(tmp_path / "nothing")])
    assert code == 2
    assert capsys.readouterr().err.splitlines() == [
        "metalocal: no manifests found in these files",
        f"metalocal: no such file or directory: {tmp_path / 'nothing'}",
    ]


@pytest.mark.parametrize("name", ["nested/greeting.yaml", "kustomization.yaml", "no-crd.yaml"])
def test_checking_nothing_is_an_error(tmp_path, capsys, name):
    (tmp_path / "nested").mkdir()
    (tmp_path / name).write_text(yaml.safe_dump(greeting()))
    code = main(["check", str(tmp_path)])
    assert code == 2
    assert capsys.readouterr().err == "metalocal: no manifest was checked\n"
