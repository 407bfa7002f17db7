"""A fake database container, which runs commands locally against a real server."""

import os
import subprocess
import tempfile
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path

from hooks.clients.pods.psql import Container, ExecResult, Psql
from hooks.core.deadline import Deadline
from hooks.core.errors import EffectError
from hooks.initsql.attempt import Outcome
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.postgres import PostgresServer

Sink = Callable[[bytes], None]


@dataclass
class LocalContainer:
    """Runs commands as subprocesses, with the environment of a `database` container.

    Attributes:
        env: overrides the container's environment.
        cut: how many bytes of standard input are delivered; None for all.
        lose_end: omit the exit code from the result.
        edit_errors: rewrites each line of standard error.
        argv: the commands that were started, so that tests can check them for secrets.
    """

    server: PostgresServer
    env: Mapping[str, str] = field(default_factory=dict)
    cut: int | None = None
    lose_end: bool = False
    edit_errors: Callable[[bytes], bytes] = lambda line: line
    argv: list[Sequence[str]] = field(default_factory=list)

    def run(
        self,
        container: Container,  # noqa: ARG002  there is one container
        argv: Sequence[str],
        stdin: bytes,
        outputs: tuple[Sink, Sink],
    ) -> ExecResult:
        self.argv.append(argv)
        process = subprocess.Popen(
            argv,
            env={**environment(self.server), **self.env},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            start_new_session=True,  # no terminal, as in a container
        )
        assert process.stdin
        assert process.stdout
        assert process.stderr
        readers = [
            threading.Thread(target=_copy, args=(stream, sink))
            for stream, sink in zip(
                (process.stdout, process.stderr), self._sinks(outputs), strict=True
            )
        ]
        for reader in readers:
            reader.start()
        sent = stdin if self.cut is None else stdin[: self.cut]
        delivered = True
        try:
            try:
                process.stdin.write(sent)
                process.stdin.flush()
            except BrokenPipeError:
                delivered = False
            if self.cut is not None:
                process.stdin.close()
            code = process.wait(60)
            for reader in readers:
                reader.join()
        finally:
            process.kill()
            with suppress(BrokenPipeError):
                process.stdin.close()
        return ExecResult(None if self.lose_end else code, delivered=delivered)

    def _sinks(self, outputs: tuple[Sink, Sink]) -> tuple[Sink, Sink]:
        return outputs[0], lambda line: outputs[1](self.edit_errors(line))


def environment(server: PostgresServer) -> dict[str, str]:
    """Return the variables with which psql connects as the superuser in a database container."""
    return {
        "PATH": f"{server.programs}:{os.defpath}",
        "PGHOST": str(server.sql("SHOW unix_socket_directories")[0][0]),
        "PGPORT": str(server.port),
        "PGUSER": server.superuser.name,
    }


def _copy(stream: object, sink: Sink) -> None:
    while chunk := stream.readline(65536):  # type: ignore[attr-defined]  # a BufferedReader
        sink(chunk)
    stream.close()  # type: ignore[attr-defined]


APPLICATION = "init-sql-11111111-2222-3333-4444-555555555555"


@contextmanager
def trusting_server(
    authority: Authority, directory: Path, programs: Path | None = None
) -> Iterator[PostgresServer]:
    """Start a server with trust authentication on a world-accessible socket in /tmp."""
    with tempfile.TemporaryDirectory(prefix="socket-") as sockets:
        Path(sockets).chmod(0o777)
        settings = {"unix_socket_directories": sockets}
        with PostgresServer.start(
            directory, authority, settings=settings, hba=["local all all trust"], programs=programs
        ) as server:
            yield server


def run_script(server: PostgresServer, script: str) -> Outcome:
    """Run a script on a trusting server, and return the outcome that a Job would report."""
    container = LocalContainer(server, {"PGDATABASE": "postgres"})
    psql = Psql(container, Deadline(90), application=APPLICATION)
    try:
        psql.exec("team-a", "hippo-0", container="database", stdin=script)
    except EffectError as error:
        return Outcome.of(error)
    return Outcome("applied", "the SQL was applied")
