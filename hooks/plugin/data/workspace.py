"""Run scripts that can connect to the database: at most once, and cancelled if they are abandoned.

Each is one of the `jobs`, and is reached through the `channel`. Its receipt has its exit code, the
size and checksum of its output, and the end of its error output.
"""

import hashlib
import os
import re
import secrets
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from typing import IO

from hooks.plugin.data import interrupts, jobs, progress
from hooks.plugin.data.call import CHUNK, Write
from hooks.plugin.data.channel import Channel, Disconnected, File, Result, as_text
from hooks.plugin.kubectl import Failure
from hooks.plugin.waiting import Waiter

__all__ = ["MAX_TEXT_MIB", "Disconnected", "Result", "Workspace"]

MAX_TEXT_MIB = 16
"""The limit for an output that is kept in memory, such as an archive's table of contents."""
_SERVER_SECONDS = 30
_CANCEL_SECONDS = 10
_NOT_READY = (1, 2)
"""The exit codes of pg_isready for a server that rejects all connections, or does not respond."""
_RECEIPT = re.compile(rb"(\d+) (\d+) ([0-9a-f]{64}) -\n(.*)", re.S)
"""Matches the line `CODE SIZE CHECKSUM -`, followed by the error output."""
_DESCRIBE = r"""for path; do
    size=$(wc -c <"$path") && sum=$(sha256sum <"$path") || exit
    printf '%s %s %s\0' $size "${sum%% *}" "$path"
done"""
_FILE = re.compile(rb"(\d{1,20}) ([0-9a-f]{64}) (.+)", re.S)
"""Matches `SIZE CHECKSUM PATH`."""
_NO_RESULT = "the program has ended without a result"
_LOST_OUTPUT = "output was lost; check which statements have committed before you repeat any"


class Workspace:
    """A directory with a shell and PostgreSQL's programs, and PGHOST, PGPORT and SECRET set.

    Attributes:
        server_version: the server's major version, if `await_server` could log in.
    """

    def __init__(self, enter: Callable[[Sequence[str]], list[str]]) -> None:
        """`enter` returns the words that precede a command, given options of `kubectl exec`."""
        self.channel = Channel(enter)
        self.server_version: int | None = None

    def await_server(self) -> None:
        """Wait until the server responds, because a new Pod may have no network at first."""
        progress.stage("Connecting")
        for _ in Waiter(_SERVER_SECONDS).polls():
            result, output = self.channel.ask(jobs.PROBE, "kubectl-hooks")
            if result.code not in _NOT_READY:
                self.server_version = int(output) if output.strip().isdigit() else None
                return
        raise Failure(
            f"the Pod cannot connect to the server: {result.errors}\nIf the server is up, the"
            " likely cause is a NetworkPolicy, a service mesh, a firewall or DNS; see"
            " docs/guides/psql.md#the-pod"
        )

    def run(self, script: str, *args: str, write: Write | None = None) -> Result:
        """Run a script, and then pass its output to `write`. Both outlast a short outage."""
        with self._job() as name:
            code, output, errors = self._receipt(_NO_RESULT, jobs.detached(script), name, *args)
        if write:
            self.channel.download(output, write)
        return Result(code, as_text(errors))

    def read(self, script: str, *args: str, problem: str) -> str:
        """Return the output of a script, which may be in any encoding, or raise Failure."""
        output = bytearray()

        def write(chunk: bytes) -> None:
            output.extend(chunk)
            if len(output) > MAX_TEXT_MIB * 2**20:
                raise Failure(f"{problem}: the list of its objects exceeds {MAX_TEXT_MIB} MiB")

        self.run(script, *args, write=write).check(problem)
        return output.decode(errors="surrogateescape")

    def stream(self, script: str, *args: str, write: Write) -> Result:
        """Run a script, and pass on its output at once. Raises Disconnected if any is lost."""
        digest = hashlib.sha256()

        def receive(chunk: bytes) -> None:
            digest.update(chunk)
            write(chunk)

        with self._job() as name:
            words = jobs.streamed(script), name, *args
            shown = self.channel.stream(*words, write=receive, show=progress.relay)
            code, output, errors = self._receipt(_LOST_OUTPUT, jobs.AWAIT_STREAMED, name)
        if errors.replace(b"\0", b"") not in shown:
            progress.note("The connection was cut. The last messages were:")
            progress.relay(errors)
        if output.checksum != digest.hexdigest():
            raise Disconnected(f"the program has exited with {code}, but {_LOST_OUTPUT}")
        return Result(code, as_text(errors))

    def attach(self, script: str, *args: str) -> int:
        """Run a script on the user's terminal, and return its exit code."""
        with self._job() as name:
            self.channel.attach(jobs.interactive(script), name, *args)
            _, code = self.channel.ask("cat $0.code", name)
            if not code.strip().isdigit():
                raise Disconnected("the terminal was disconnected")
        return int(code)

    def upload(self, source: IO[bytes], name: str, stage: str = "") -> None:
        """Copy a stream to a file, and verify it. With a stage, show the progress."""

        def chunks() -> Iterator[bytes]:
            size = 0
            for chunk in iter(partial(source.read, CHUNK), b""):
                yield chunk
                size += len(chunk)
                if stage:
                    progress.stage(stage, size)

        self.channel.upload(chunks(), name)

    def save(self, name: str, lines: Sequence[str]) -> None:
        """Write lines to a file, in the encoding that `read` found."""
        text = "".join(f"{line}\n" for line in lines)
        self.channel.upload([text.encode(errors="surrogateescape")], name)

    def files(self, path: str) -> list[File]:
        """Return the regular files at or below a path. This also works on a full disk."""
        script = '[ ! -e "$0" ] || find "$0" -type f -exec sh -c "$1" sh {} +'
        result, listed = self.channel.ask(script, path, _DESCRIBE)
        result.check("cannot read the Pod's files")
        files = []
        for entry in filter(None, listed.split(b"\0")):
            if not (described := _FILE.fullmatch(entry)):
                raise Disconnected("the list of files is damaged")
            size, checksum, name = described.groups()
            files.append(File(os.fsdecode(name), int(size), checksum.decode()))
        return files

    def download(self, file: File, target: IO[bytes]) -> None:
        """Copy a file from the Pod, verify it, and show the progress."""

        def write(chunk: bytes) -> None:
            target.write(chunk)
            progress.stage("Downloading", target.tell())

        self.channel.download(file, write)

    def _receipt(self, problem: str, script: str, name: str, *args: str) -> tuple[int, File, bytes]:
        result, reply = self.channel.ask(script, name, *args)
        if not (receipt := _RECEIPT.fullmatch(reply)):
            raise Disconnected(f"{problem}\n{result.errors}".strip())
        code, size, checksum, errors = receipt.groups()
        return int(code), File(f"{name}.output", int(size), checksum.decode()), errors

    @contextmanager
    def _job(self) -> Iterator[str]:
        """Yield a job's name, which is also its application_name. Cancel it if the block fails."""
        name = f"kubectl-hooks-{secrets.token_hex(8)}"
        try:
            yield name
        except BaseException as error:
            with interrupts.ignored():
                self._cancel(name, is_quiet=isinstance(error, BrokenPipeError))
            raise

    def _cancel(self, name: str, *, is_quiet: bool) -> None:
        """End a job. Even if `is_quiet`, warn if that may have failed."""
        progress.stage("Cancelling")
        try:
            self.channel.ask(jobs.CANCEL, name, seconds=_CANCEL_SECONDS)[0].check("cannot cancel")
        except Failure:
            progress.note(
                "The cancellation was not confirmed, so a running statement may still commit:"
                f" look for the application_name {name} in pg_stat_activity."
            )
            return
        if not is_quiet:
            progress.note("No statement is running any more. What had committed before remains.")
