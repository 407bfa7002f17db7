"""Files arrive whole or not at all, however `kubectl exec` fails."""

import io
import random
import threading
from pathlib import Path

import pytest

from hooks.plugin import waiting
from hooks.plugin.data import call, exports
from hooks.plugin.data.workspace import Disconnected
from hooks.plugin.kubectl import Failure
from tests.support.simulated_kubectl import SimulatedKubectl
from tests.support.tables import rows
from tests.support.workspace import exported, without_server


@pytest.fixture(autouse=True)
def clock(monkeypatch):
    simulated = SimulatedKubectl(None)
    monkeypatch.setattr(waiting, "time", simulated)
    return simulated


@pytest.fixture
def files(tmp_path, monkeypatch):
    """The directory in which psql runs."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / exports.DIRECTORY).mkdir(parents=True)
    return tmp_path / exports.DIRECTORY


def save(*transport):
    with exports.saved(without_server(Path.cwd(), *transport)):
        pass


def test_full_disk_leaves_no_input_unread(tmp_path):
    (tmp_path / "full").symlink_to("/dev/full")
    with pytest.raises(Disconnected, match="No space left"):
        without_server(tmp_path, '"$@"; cat >unread').upload(io.BytesIO(bytes(2**21)), "full")
    assert (tmp_path / "unread").stat().st_size == 0


def test_lines_are_sent_again_after_a_cut(tmp_path):
    workspace = without_server(tmp_path, 'if mkdir cut; then head -c 2 | "$@"; else "$@"; fi')
    workspace.save("list", ["first", "second"])
    assert (tmp_path / "list").read_text() == "first\nsecond\n"


def test_download_resumes_for_as_long_as_it_progresses(files, clock, capsys):
    text = " ".join(map(str, range(400)))
    (files / "a").write_text(text)
    clock.between_polls = lambda: setattr(clock, "seconds", clock.seconds + 60)
    save('mkdir down && exit 1; rmdir down; "$@" | head -c 200')
    assert exported(capsys.readouterr().err) == {"a": text}


def test_refusal_is_not_retried(tmp_path, clock):
    with pytest.raises(Disconnected, match="Forbidden"):
        without_server(tmp_path, "echo 'Error from server (Forbidden)' >&2").files(".")
    assert clock.seconds == 0


def test_silent_connection_is_given_up(tmp_path, monkeypatch):
    monkeypatch.setattr(call, "TICK_SECONDS", 0.001)
    with pytest.raises(Disconnected, match="connection was lost"):
        without_server(tmp_path, "sleep infinity; :").upload(io.BytesIO(b"a"), "a")


def test_quiet_script_sends_keepalives_that_are_not_shown(tmp_path, monkeypatch):
    monkeypatch.setattr(call, "_KEEPALIVE_SECONDS", 0.01)
    heard = tmp_path / "heard"
    argv = ["sh", "-c", call.with_keepalives(f"until [ -e {heard} ]; do sleep 0.01; done")]
    with call.Call(argv, 60, threading.Event(), heard.write_bytes) as running:
        running.communicate([], print)
    assert running.has_keepalive
    assert heard.read_bytes() == b""


def test_files_of_any_name_are_saved_in_a_private_directory(files, capsys):
    choose = random.Random(1).choices  # noqa: S311  test data
    names = {"".join(choose("a-. \n\\'\"$*%é", k=6)) for _ in range(15)}
    expected = {name: name for name in names} | {"below/empty": ""}
    (files / "below").mkdir()
    for name, text in expected.items():
        (files / name).write_text(text)
    save()
    assert exported(capsys.readouterr().err) == expected
    assert [each.stat().st_mode & 0o777 for each in Path().glob("psql-files-*")] == [0o700]


def test_temporary_directory_replaces_a_read_only_one(files, tmp_path, monkeypatch, capsys):
    (files / "a").write_text("rows")
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    with exports.saved(without_server(tmp_path)):
        monkeypatch.chdir("/proc")  # even root cannot write there
    assert exported(capsys.readouterr().err) == {"a": "rows"}


def test_links_are_not_followed(files, tmp_path):
    (tmp_path / "pgpass").touch()
    (files / "file").symlink_to(tmp_path / "pgpass")
    (files / "directory").symlink_to(tmp_path)
    save()
    assert list(Path().glob("psql-files-*")) == []


@pytest.mark.parametrize("name", ["../a", "b/../../a", "/a", "."])
def test_name_cannot_lead_outside(tmp_path, name):
    with pytest.raises(Failure, match="leads outside"):
        exports.local_path(tmp_path, f"{exports.DIRECTORY}/{name}")


@rows(
    ("transport", "message"),
    {
        "changed": ('"$@" | tr Q R', "checksum differs"),
        "endless": ('case $3 in *tail*) exec yes; esac; "$@"', "has grown"),
        "not listed": ('"$@" | head -c 5', "connection was lost"),
        "misnamed": ('"$@" | sed s,files/a,files/../a,', "leads outside"),
    },
)
def test_file_that_is_not_verified_is_not_saved(files, transport, message):
    (files / "a").write_text("Q")
    with pytest.raises(exports.Unsaved, match=message):
        save(transport)
    assert list(Path().glob("psql-files-*/*")) == []
