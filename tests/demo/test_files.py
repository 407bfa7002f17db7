"""How the demo reads pipes, and which files of a directory it skips."""

import io
import os
from pathlib import Path

from hooks.__main__ import main
from hooks.commands import request_files
from hooks_demo.files import DemoFiles
from metalocal.files import Files
from tests.support.tables import rows

SECRET = "{apiVersion: v1, kind: Secret, metadata: {name: a}}\n"
EMPTY_WITH_SOPS = "---\nsops: {version: 3.9.0}\n"
NO_MANIFEST = "it is not a Kubernetes manifest"


def test_pipe_keeps_its_manifests_after_the_first_read():
    reader, writer = os.pipe()
    with os.fdopen(writer, "w") as pipe:
        pipe.write(SECRET)
    with os.fdopen(reader):
        files = DemoFiles([Path(f"/dev/fd/{reader}")], print)
        files.manifests()
        found, _ = files.manifests()
    assert [each.manifest["kind"] for each in found] == ["Secret"]


@rows(
    ("content", "expected", "message"),
    {
        "empty": (b"", 2, "no manifests found"),
        "no manifest": (b"a: 1", 1, "<stdin> cannot be read: document 1 has no apiVersion"),
        "too large": (b"#" * 101, 2, "<stdin>: the input is larger than"),
    },
)
def test_unusable_pipe_ends_the_demo_with_a_cause(content, expected, message, monkeypatch, capsys):
    monkeypatch.setattr(request_files, "MAX_BYTES", 100)
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(content)))
    code = main(["demo", "-"])
    assert code == expected
    assert capsys.readouterr().out.startswith(message)


@rows(
    ("text", "reason"),
    {
        "values": ("replicas: 2", NO_MANIFEST),
        "values with BOM and CRLF": ("\ufeff---\r\nreplicas: 2\r\n---\r\n", NO_MANIFEST),
        "values with a kind": ("kind: DaemonSet", NO_MANIFEST),
        "values with items": ("items: [a]", NO_MANIFEST),
        "chart": ("{apiVersion: v2, name: shop}", NO_MANIFEST),
        "JSON patch": ("[{op: remove, path: /spec}]", NO_MANIFEST),
        "encrypted kind": (SECRET.replace("Secret", "'ENC[a]'"), "it is encrypted with SOPS"),
        "encrypted kind and an empty document": (
            SECRET.replace("Secret", "'ENC[a]'") + EMPTY_WITH_SOPS,
            "it is encrypted with SOPS",
        ),
    },
)
def test_other_file_in_a_directory_is_skipped_with_a_note(text, reason, tmp_path):
    (tmp_path / "a.yaml").write_bytes(text.encode())
    notes = []
    _, problems = DemoFiles([tmp_path], notes.append).manifests()
    assert not problems
    assert notes == [f"{tmp_path}/a.yaml: skipped: {reason}"]


@rows("path", {"directory": ".", "named file": "a.yaml", "pipe": "-"})
def test_empty_document_of_a_sops_file_is_ignored(path, tmp_path, monkeypatch):
    text = SECRET + EMPTY_WITH_SOPS
    (tmp_path / "a.yaml").write_text(text)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(text.encode())))
    found, problems = DemoFiles([Path(path)], print).manifests()
    assert not problems
    assert [each.manifest["kind"] for each in found] == ["Secret"]


@rows(
    ("text", "error"),
    {
        "malformed": ("a:\n\tb: 1", "found a tab"),
        "no apiVersion": ("{kind: Secret, metadata: {name: a}}", "has no apiVersion"),
        "no kind": ("{apiVersion: v1, metadata: {name: a}}", "has no kind"),
        "no metadata": ("{apiVersion: v1, kind: Secret}", "has no metadata"),
        "item without a kind": ("items: [{apiVersion: v1, metadata: {name: a}}]", "has no kind"),
        "stray separator": (f"{SECRET}---\ntype: Opaque", "document 2 has no"),
        "array of manifests": (f"- {SECRET}", "is not a Kubernetes object"),
    },
)
def test_broken_manifest_in_a_directory_is_an_error(text, error, tmp_path):
    (tmp_path / "a.yaml").write_text(text)
    _, (problem,) = DemoFiles([tmp_path], print).manifests()
    assert error in problem.text


@rows(
    "files_with",
    {
        "named for the demo": lambda file: DemoFiles([file], print),
        "in a directory for metalocal": lambda file: Files((file.parent,)),
    },
)
def test_values_are_an_error_elsewhere(files_with, tmp_path):
    file = tmp_path / "values.yaml"
    file.write_text("replicas: 2")
    _, (problem,) = files_with(file).manifests()
    assert "has no apiVersion" in problem.text
