"""Deprecated commands still work and name their replacement."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from hooks.__main__ import main
from tests.support.server.process import ROOT, environ, kubeconfig, restored_logging

pytestmark = pytest.mark.servers

RECORDED = ROOT / "tests" / "stored" / "3fb8a7e" / "calls" / "tenant-customize.json"


@pytest.fixture(autouse=True)
def settings(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Iterator[None]:
    for name, value in environ(tmp_path).items():
        monkeypatch.setenv(name, value)
    monkeypatch.setenv("KUBECONFIG", kubeconfig(tmp_path))
    with restored_logging():
        yield


def deprecation_notice(command: str, now: str) -> str:
    return f"hooks {command} is deprecated: use {now}\n"


def test_check_reports_invalid_manifest(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    tenant = (ROOT / "samples" / "postgresqltenant-minimal.yaml").read_text()
    wrong = tmp_path / "tenant.yaml"
    wrong.write_text(tenant.replace("instanceRef", "instanceref"))
    code = main(["check", str(wrong)])
    assert code == 1
    printed = capsys.readouterr()
    assert "instanceref" in printed.out
    assert printed.err.startswith(deprecation_notice("check", "metalocal check"))


def test_replay_compares_legacy_recordings(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    now = "metalocal replay, or hooks sync < FILE"
    code = main(["replay", str(RECORDED)])
    assert code == 0
    printed = capsys.readouterr()
    assert printed.out == f"{RECORDED}: response unchanged\n"
    assert printed.err == deprecation_notice("replay", now)
    changed = json.loads(RECORDED.read_text())
    changed["answer"]["relatedResources"][0]["names"] = ["other"]
    other = tmp_path / "other.json"
    other.write_text(json.dumps(changed))
    code = main(["replay", str(RECORDED), str(other)])
    assert code == 1
    assert '-        "other"\n+        "shared"' in capsys.readouterr().out


def test_replay_rejects_file_that_is_not_a_recording(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    other = tmp_path / "other.json"
    other.write_text("[]")
    code = main(["replay", str(other)])
    assert code == 2
    assert capsys.readouterr().err.endswith(f"hooks: {other}: not a recorded request\n")


def test_registry_rebind_maps_to_adopt_restored_and_instance(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    typed = []
    monkeypatch.setattr("hooks.commands.adopt.main", lambda given: typed.append(given) or 0)
    code = main(["registry", "rebind", "team-a/orders"])
    assert code == 0
    code = main(["registry", "rebind", "team-a/orders", "--apply"])
    assert code == 0
    assert [(*one.objects, one.apply) for one in typed] == [
        ("team-a/orders", ""),
        ("team-a/orders", "restored,instance"),
    ]
    assert capsys.readouterr().err == deprecation_notice("registry", "hooks adopt") * 2
