"""`kubectl hooks psql`: run psql with the credentials of a Tenant or login."""

import io
import re
import sys
from argparse import Namespace
from collections.abc import Sequence

from hooks.commands import kinds
from hooks.plugin.data import account, exports, image, pod, progress
from hooks.plugin.data.workspace import Workspace
from hooks.plugin.kubectl import Failure, Kubectl

KINDS = (kinds.TENANT, kinds.LOGIN)
_ACTION = re.compile(r"-[aAbeEHnqsStwWxXz01]*[cflV?]|--(command|file|list|version|help)")
"""Matches an option with which psql is not interactive, such as `-c`, `-Atc` or `--file=x`."""
_INPUT = re.compile(r"stdin|/fd/0$|^(-\w*f|--file=)?-$", re.I)
"""Matches an argument that refers to standard input, such as `-f-` or `COPY t FROM STDIN`."""
_PSQL = f'{exports.ENTER}exec psql "$@"'
_FILE_ERROR = re.compile(r": (No such file or directory|Read-only file system)$", re.M)
_FILE_HINT = (
    "psql runs in a Pod, and cannot see your files. Pass a script on stdin, as in < local.sql, and"
    r" data with \copy ... FROM pstdin. Export to a name without a directory."
)


def main(kubectl: Kubectl, arguments: Namespace) -> int:
    """Run psql, save the files that it writes, and return its exit code."""
    words = arguments.passed
    selected = account.select(kubectl, arguments, KINDS)
    with pod.started(kubectl, selected, arguments, image.requested(arguments)) as workspace:
        progress.stage("")
        # With -c, psql gets no terminal, because Ctrl-C there would start the next -c.
        if sys.stdin.isatty() and sys.stdout.isatty() and not any(map(_ACTION.match, words)):
            with exports.saved(workspace):
                return workspace.attach(_PSQL, *words)
        source = _upload_input(workspace) if reads_input(words) else "/dev/null"
        with exports.saved(workspace):
            result = workspace.stream(f"exec <{source}{_PSQL}", *words, write=_write)
            if _FILE_ERROR.search(result.errors):
                progress.note(_FILE_HINT)
            return result.code


def _upload_input(workspace: Workspace) -> str:
    """Return a file with all of stdin. A stream could end after half a statement."""
    source = sys.stdin.buffer
    if source.isatty():
        progress.note("Type psql's input. It runs when you end it with Ctrl-D.")
        source = io.BytesIO(source.read())
    workspace.upload(source, "input")
    return "input"


def reads_input(words: Sequence[str]) -> bool:
    """Return whether psql needs stdin. In a CI job, that may never be closed."""
    return not any(map(_ACTION.match, words)) or any(map(_INPUT.search, words))


def _write(chunk: bytes) -> None:
    try:
        sys.stdout.buffer.write(chunk)
        sys.stdout.buffer.flush()
    except BrokenPipeError:  # the reader has all that it wants
        raise
    except OSError as error:
        raise Failure(f"cannot write psql's output: {error.strerror}") from error
