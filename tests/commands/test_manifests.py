"""`hooks manifests` writes all manifests and never overwrites existing files."""

import shutil
import stat
from pathlib import Path

import pytest

from hooks import shipped
from hooks.__main__ import main


def test_all_shipped_manifests_are_written(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    place = tmp_path / "new" / "place"
    code = main(["manifests", str(place)])
    assert code == 0
    assert capsys.readouterr().out.split() == [str(place / name) for name in shipped.FOLDERS]
    for folder in shipped.FOLDERS:
        source = shipped.root() / folder
        files = [path.relative_to(source) for path in source.rglob("*.yaml")]
        assert files
        assert [path for path in files if not (place / folder / path).is_file()] == []


def test_copy_of_a_read_only_installation_is_writable(tmp_path, monkeypatch):
    installed, place = tmp_path / "installed", tmp_path / "place"
    for folder in shipped.FOLDERS:
        shutil.copytree(shipped.root() / folder, installed / folder)
    for path in installed.rglob("*"):
        path.chmod(0o555 if path.is_dir() else 0o444)
    monkeypatch.setattr(shipped, "root", lambda: installed)

    def contents(root):
        return {p.relative_to(root): p.is_file() and p.read_bytes() for p in root.rglob("*")}

    code = main(["manifests", str(place)])
    assert code == 0
    assert contents(place) == contents(installed)
    # Compare the modes, because root can write regardless of them.
    assert [path for path in place.rglob("*") if not path.stat().st_mode & stat.S_IWUSR] == []


def test_existing_path_is_not_overwritten(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "crds").write_text("mine")
    code = main(["manifests", str(tmp_path)])
    assert code == 2
    assert capsys.readouterr().err == f"hooks: {tmp_path}: File exists\n"
    assert (tmp_path / "crds").read_text() == "mine"
