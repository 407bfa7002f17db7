"""`kubectl hooks psql`: run psql with the credentials of a Tenant or login."""

from __future__ import annotations

import re
import sys
from argparse import Namespace
from collections.abc import Sequence

from hooks.commands import kinds
from hooks.plugin.data import account, pod, progress
from hooks.plugin.kubectl import Failure, Kubectl

KINDS = (kinds.TENANT, kinds.LOGIN)
_ACTION = re.compile(r"-[aAbeEHnqsStxXz01]*[clV]|--(command|list|version|help)")
_INPUT = re.compile(r"stdin|^(-\w*f|--file=)?-$", re.I)


def main(kubectl: Kubectl, arguments: Namespace) -> int:
    """Run psql, and return its exit code."""
    words = arguments.passed
    with pod.started(kubectl, account.select(kubectl, arguments, KINDS), arguments) as workspace:
        progress.stage("")
        if sys.stdin.isatty() and (sys.stdout.isatty() or reads_input(words)):
            return workspace.attach('exec psql "$@"', *words, has_terminal=sys.stdout.isatty())
        source = "/dev/null"
        if reads_input(words):  # all of it first, because half a statement can be valid too
            source = "input"
            workspace.upload(sys.stdin.buffer, source)
        result = workspace.run(f'psql "$@" <{source} 2>&3', *words, write=_write)
        progress.note(*result.errors.splitlines())
        return result.code


def reads_input(words: Sequence[str]) -> bool:
    """Return whether psql needs stdin. In a CI job, that may never be closed."""
    return not any(map(_ACTION.match, words)) or any(map(_INPUT.search, words))


def _write(chunk: bytes) -> None:
    try:
        sys.stdout.buffer.write(chunk)
        sys.stdout.buffer.flush()
    except OSError as error:
        raise Failure(f"cannot write psql's output: {error.strerror}") from error
