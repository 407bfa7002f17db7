"""Save the files that psql has written in the Pod on the user's machine."""

import os
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from hooks.core.text import printable
from hooks.plugin.data import progress
from hooks.plugin.data.channel import File
from hooks.plugin.data.workspace import Workspace
from hooks.plugin.kubectl import Failure

_PREFIX = "psql-files-"
DIRECTORY = "psql/files"
ENTER = f"""
export PSQL_HISTORY="$PWD/history" LESSHISTFILE=- HOME="$PWD/{DIRECTORY}"
mkdir -p "$HOME" && cd "$HOME" && chmod a-w .. || exit
"""
"""Enters the empty directory. So that neither vanishes, `~/file` is in it, and `../file` fails."""


class Unsaved(Failure):
    """The Pod may have files of which the user has no copy."""


@contextmanager
def saved(workspace: Workspace) -> Iterator[None]:
    """Save the files however the block ends, or raise Unsaved."""
    earlier = ""
    try:
        yield
    except Failure as error:
        earlier = f"{error}\n"
        raise
    finally:
        try:
            _save_all(workspace)
        except (Failure, OSError, KeyboardInterrupt) as error:
            cause = printable(str(error)) or "interrupted"
            raise Unsaved(f"{earlier}cannot save psql's files: {cause}") from error


def local_path(directory: Path, remote: str) -> Path:
    """Return where a file belongs in a resolved directory, or raise Failure if that is outside."""
    path = (directory / remote.removeprefix(f"{DIRECTORY}/")).resolve()
    if directory not in path.parents:
        raise Failure(f"the name {remote!r} leads outside the directory")
    return path


def _save_all(workspace: Workspace) -> None:
    if not (files := workspace.files(DIRECTORY)):
        return
    directory = Path(_create_directory()).resolve()
    count = 0
    try:
        for file in files:
            _save(workspace, file, local_path(directory, file.path))
            count += 1
    finally:
        amount = "" if count == len(files) else f"only {count} of "
        progress.note(f"Saved {amount}psql's files in {directory}")


def _create_directory() -> str:
    try:
        return tempfile.mkdtemp(prefix=_PREFIX, dir=Path.cwd())
    except OSError:  # in a CI container, it is often read-only
        return tempfile.mkdtemp(prefix=_PREFIX)


def _save(workspace: Workspace, file: File, path: Path) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.touch(mode=0o600, exist_ok=False)  # this file system may take two names for the same
    try:
        with path.open("wb") as target:
            workspace.download(file, target)
            target.flush()
            os.fsync(target.fileno())
    except BaseException:
        path.unlink()
        raise
