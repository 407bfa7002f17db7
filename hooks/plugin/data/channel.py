"""Exchange data with the Pod over a network that can fail.

`kubectl exec` can cut a stream short and still exit with 0. So a reply counts only with its last
line, and a file only with its checksum. Whatever is safe to repeat is retried during an outage.
"""

import hashlib
import re
import subprocess
import sys
import threading
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass

from hooks.core.text import printable
from hooks.plugin.data.call import TICK_SECONDS, Call, Write, with_keepalives
from hooks.plugin.kubectl import Failure, is_forbidden
from hooks.plugin.waiting import Waiter

OUTAGE_SECONDS = 90
"""Covers an outage of a minute, and then a call that hangs because it began just before the end."""
_SILENCE_SECONDS = 20
"""When to give up a call that can be retried."""
_MAX_REPLY_MIB = 16
_REPLY = re.compile(rb"(.*)\0exit (\d+)\n", re.S)
"""Matches the output of a script, followed by a NUL byte and a line such as `exit 0`."""
# An earlier attempt may still have the file open. `kubectl exec` can hang on unread input.
_RECEIVE = """
umask 077; [ ! -f "$0" ] || rm "$0"
cat >"$0" && sha256sum <"$0" || { cat >/dev/null; echo failed; }
"""


class Disconnected(Failure):
    """A stream was cut, or the result of a script is unknown."""

    def __init__(self, detail: str = "") -> None:
        suffix = f": {detail}" if detail else ""
        super().__init__(f"the transfer to or from the Pod is incomplete{suffix}")


@dataclass(frozen=True, slots=True)
class Result:
    """The exit code of a script, and the end of its error output."""

    code: int
    errors: str

    def check(self, problem: str) -> None:
        """Raise Failure unless the script has succeeded."""
        if self.code:
            raise Failure(f"{problem}: {self.errors or f'exit code {self.code}'}")


@dataclass(frozen=True, slots=True)
class File:
    """A file in the Pod, with its SHA-256."""

    path: str
    size: int
    checksum: str


class Channel:
    """Runs `sh -c SCRIPT ARGS` in the Pod, so the first argument is $0."""

    def __init__(self, enter: Callable[[Sequence[str]], list[str]]) -> None:
        """`enter` returns the words that precede a command, given options of `kubectl exec`."""
        self._enter = enter
        self._aborted = threading.Event()
        self._errors = b""
        self._has_progressed = False
        self._has_given_up = False

    def abort(self) -> None:
        """From another thread, end the running call and all retries, because the Pod has ended."""
        self._aborted.set()

    def ask(self, script: str, *args: str, seconds: int = OUTAGE_SECONDS) -> tuple[Result, bytes]:
        """Return the result and the output of an idempotent script, or raise Disconnected."""
        reply = bytearray()

        def write(chunk: bytes) -> None:
            reply.extend(chunk)
            if len(reply) > _MAX_REPLY_MIB * 2**20:
                raise Failure(f"the Pod's reply exceeds {_MAX_REPLY_MIB} MiB")

        for _ in self._attempts(seconds):
            reply.clear()
            self._call([f"({script}\n); printf '\\0exit %s\\n' $?", *args], write, _SILENCE_SECONDS)
            if complete := _REPLY.fullmatch(bytes(reply)):
                self._has_given_up = False
                return Result(int(complete[2]), as_text(self._errors)), complete[1]
        raise self._disconnected()

    def download(self, file: File, write: Write) -> None:
        """Pass a file to `write`, resuming after each cut, and verify it."""
        digest = hashlib.sha256()
        size = 0

        def receive(chunk: bytes) -> None:
            nonlocal size
            size += len(chunk)
            if size > file.size:
                raise Disconnected("a file has grown since its checksum was taken")
            self._has_progressed = True
            digest.update(chunk)
            write(chunk)

        for _ in self._attempts(OUTAGE_SECONDS):
            if size < file.size:
                self._call([f'tail -c +{size + 1} <"$0"', file.path], receive, _SILENCE_SECONDS)
            if size == file.size:
                break
        else:
            raise self._disconnected()
        if digest.hexdigest() != file.checksum:
            raise Disconnected("the checksum differs")

    def upload(self, source: Iterable[bytes], path: str) -> None:
        """Write chunks to a file, and verify it. Only a list can be sent again after a cut."""
        can_repeat = isinstance(source, list)
        digest = hashlib.sha256()

        def chunks() -> Iterator[bytes]:
            for chunk in source:
                digest.update(chunk)
                yield chunk

        for _ in self._attempts(OUTAGE_SECONDS):
            digest = hashlib.sha256()
            reply = bytearray()
            silence = _SILENCE_SECONDS if can_repeat else OUTAGE_SECONDS
            self._call([_RECEIVE, path], reply.extend, silence, source=chunks())
            if reply.startswith(digest.hexdigest().encode()):
                return
            if reply == b"failed\n" or not can_repeat:
                break
            self._has_progressed = False  # the next attempt starts over
        raise self._disconnected()

    def stream(self, script: str, *args: str, write: Write, show: Write) -> bytes:
        """Run a script once, unverified. `show` gets its error output, whose end is returned."""
        self._call([script, *args], write, OUTAGE_SECONDS, show=show)
        return self._errors

    def attach(self, script: str, *args: str) -> None:
        """Run a script once, on the user's terminal."""
        argv = [*self._enter(["--stdin", "--tty"]), "sh", "-c", script, *args]
        with subprocess.Popen(argv, stdin=sys.stdin, stdout=sys.stdout) as process:  # noqa: S603  no local shell
            try:
                while process.returncode is None and not self._aborted.is_set():
                    with suppress(subprocess.TimeoutExpired):
                        process.wait(TICK_SECONDS)
            finally:
                process.terminate()  # lets kubectl restore the terminal
                process.wait()

    def _call(
        self,
        words: Sequence[str],
        write: Write,
        silence: int,
        *,
        source: Iterator[bytes] | None = None,
        show: Write | None = None,
    ) -> None:
        script, *args = words
        prefix = self._enter([] if source is None else ["--stdin"])
        argv = [*prefix, "sh", "-c", with_keepalives(script), *args]
        with Call(argv, silence, self._aborted, show) as call:
            call.communicate(source or (), write)
        self._errors = call.errors
        self._has_progressed |= call.has_keepalive

    def _attempts(self, seconds: int) -> Iterator[None]:
        """Yield until no attempt has progressed for so long. No outage is waited for twice."""
        polls = Waiter(0 if self._has_given_up else seconds).polls()
        while next(polls, "expired") is None:
            self._has_progressed = False
            yield
            if self._aborted.is_set() or is_forbidden(as_text(self._errors)):
                break
            if self._has_progressed:
                polls = Waiter(seconds).polls()
        self._has_given_up = True

    def _disconnected(self) -> Disconnected:
        return Disconnected(as_text(self._errors) or "the connection was lost")


def as_text(errors: bytes) -> str:
    """Return error output as lines that are safe to print."""
    return "\n".join(map(printable, errors.decode(errors="replace").strip().split("\n")))
