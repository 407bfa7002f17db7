"""Run shell scripts that can connect to the database, and transfer their input and output.

`kubectl exec` can cut a stream short and still exit with 0. So each script leaves a receipt, with
its exit code and the checksum of its output, and a second call reads that.
"""

from __future__ import annotations

import hashlib
import io
import itertools
import math
import re
import subprocess
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import IO, cast

from hooks.plugin.data import progress
from hooks.plugin.kubectl import Failure
from hooks.plugin.report import printable
from hooks.plugin.waiting import Waiter

MAX_TEXT_MIB = 16
"""The limit for an output that is kept in memory, such as an archive's table of contents."""
_CHUNK = 2**20

# The key pgpass has the username together with its password, which a rotation changes at once.
_CONNECT = r"""
umask 077
entry=$(cat "$SECRET/pgpass") || exit
entry=${entry#*:*:*:}
printf '%s\n' "$PGHOST:$PGPORT:*:$entry" >pgpass || exit
export PGPASSFILE="$PWD/pgpass" PGUSER="${entry%%:*}" PGCONNECT_TIMEOUT=15
export PGDATABASE="$(cat "$SECRET/database")" PGSSLMODE="$(cat "$SECRET/sslmode")"
case $PGSSLMODE in verify-*)
    export PGSSLROOTCERT="$SECRET/ca.crt"
    [ -s "$PGSSLROOTCERT" ] || PGSSLROOTCERT=system
esac
"""
# $0 names the files of one run. Its error output is captured, unless the script uses descriptor 3.
_RUN = """
echo $$ >$0.pid && mkfifo $0.output || exit
sha256sum <$0.output >$0.sum &
{{ ({script}
) 3>&2 2>$0.errors; echo $? >$0.code; }} | tee $0.output
wait
"""
_READ_RECEIPT = """
if kill -0 "$(cat $0.pid)" 2>/dev/null; then echo running; exit; fi
cat $0.code $0.sum && tail -c 16384 $0.errors
"""
# `kubectl exec` can hang if its command ends with unread input.
_RECEIVE = 'umask 077; cat >"$0" && sha256sum <"$0" || cat >/dev/null'
_RECEIPT = re.compile(r"(\d+)\n([0-9a-f]{64}) +-\n(.*)", re.S)


class Disconnected(Failure):
    """A stream was cut, or the result of a script is unknown."""

    def __init__(self, detail: str = "") -> None:
        super().__init__(f"the transfer to or from the Pod is incomplete{detail and f': {detail}'}")


@dataclass(frozen=True, slots=True)
class Result:
    """The exit code of a script, and the end of its error output."""

    code: int
    errors: str

    def check(self, problem: str) -> None:
        """Raise Failure unless the script has succeeded."""
        if self.code:
            raise Failure(f"{problem}: {self.errors or f'exit code {self.code}'}")


class Workspace:
    """A directory with a shell and PostgreSQL's programs, and PGHOST, PGPORT and SECRET set."""

    def __init__(self, enter: Callable[[Sequence[str]], list[str]]) -> None:
        """`enter` returns the words that precede a command, given options of `kubectl exec`."""
        self._enter = enter
        self._runs = (f"run{number}" for number in itertools.count())
        self._upload: subprocess.Popen[bytes] | None = None

    def run(
        self, script: str, *args: str, write: Callable[[bytes], object] = lambda _: None
    ) -> Result:
        """Run a script, and pass its output to `write`. Raises Disconnected if any is missing."""
        name, digest = next(self._runs), hashlib.sha256()
        command = self._command(_RUN.format(script=_CONNECT + script), name, *args)
        with subprocess.Popen(
            command, bufsize=0, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE
        ) as process:
            try:
                for chunk in iter(partial(cast("IO[bytes]", process.stdout).read, _CHUNK), b""):
                    digest.update(chunk)
                    write(chunk)
                process.wait()
            finally:
                process.kill()
        code, checksum, errors = self._receipt(name).groups()
        if checksum != digest.hexdigest():
            raise Disconnected
        return Result(int(code), _printable(errors))

    def read(self, script: str, *args: str, problem: str) -> str:
        """Return the output of a script, which may be in any encoding, or raise Failure."""
        output = bytearray()

        def write(chunk: bytes) -> None:
            output.extend(chunk)
            if len(output) > MAX_TEXT_MIB * 2**20:
                raise Failure(f"{problem}: the list of its objects exceeds {MAX_TEXT_MIB} MiB")

        self.run(script, *args, write=write).check(problem)
        return output.decode(errors="surrogateescape")

    def upload(self, source: IO[bytes], name: str, stage: str = "") -> None:
        """Copy a stream to a file, and verify it. With a stage, show the progress."""
        digest, size, pipe = hashlib.sha256(), 0, subprocess.PIPE
        command = self._command(_RECEIVE, name, options=["--stdin"])
        with subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe) as process:
            self._upload = process
            try:
                with suppress(BrokenPipeError):  # the checksum then differs
                    for chunk in iter(partial(source.read, _CHUNK), b""):
                        digest.update(chunk)
                        size += cast("IO[bytes]", process.stdin).write(chunk)
                        if stage:
                            progress.stage(stage, size)
                output, errors = process.communicate()
            finally:
                process.kill()
        if not output.startswith(digest.hexdigest().encode()):
            raise Disconnected(_printable(errors.decode(errors="replace")))

    def abort_upload(self) -> None:
        """From another thread, make a running upload raise Disconnected."""
        if self._upload:
            self._upload.kill()

    def save(self, name: str, lines: Sequence[str]) -> None:
        """Write lines to a file, in the encoding that `read` found."""
        text = "".join(f"{line}\n" for line in lines)
        self.upload(io.BytesIO(text.encode(errors="surrogateescape")), name)

    def attach(self, script: str, *args: str, has_terminal: bool) -> int:
        """Run a script with the user's own streams, and return its exit code."""
        options = ["--stdin", f"--tty={str(has_terminal).lower()}"]
        return subprocess.call(self._command(_CONNECT + script, "sh", *args, options=options))

    def _receipt(self, name: str) -> re.Match[str]:
        """Wait for a script, which outlives its stream if a proxy closes that for being idle."""
        command = self._command(_READ_RECEIPT, name)
        for _ in Waiter(math.inf).polls():
            ended = subprocess.run(command, input=b"", capture_output=True, check=False)
            if ended.stdout != b"running\n":
                break
        if found := _RECEIPT.fullmatch(ended.stdout.decode(errors="replace")):
            return found
        raise Disconnected(_printable(ended.stderr.decode(errors="replace")))

    def _command(self, script: str, *args: str, options: Sequence[str] = ()) -> list[str]:
        return [*self._enter(options), "sh", "-c", script, *args]


def _printable(errors: str) -> str:
    return "\n".join(map(printable, errors.strip().split("\n")))
