"""`python -m bench.dump_restore`: compare dump and restore with PostgreSQL's programs alone.

The Pod's scripts run as local processes, so the times exclude its start and the network.
"""

import io
import multiprocessing
import os
import re
import subprocess
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from contextlib import redirect_stderr
from functools import partial
from importlib import import_module
from itertools import pairwise
from pathlib import Path

from hooks.plugin.data import dump, restore
from hooks.plugin.data.workspace import Workspace
from hooks.shared.parsers import Parser
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.postgres import PostgresServer
from hooks_demo.servers.programs import programs
from tests.support.postgres_versions import NEWEST, PACKAGED

_ROWS_PER_MB = 5400
_FILL = """
    CREATE TABLE events AS SELECT n AS id, now() AS at, repeat(md5(n::text), 4) AS body
    FROM generate_series(1, {rows}) n;
    ALTER TABLE events ADD PRIMARY KEY (id)
"""


def main() -> None:
    """Print the time of each command and of its stages, for each size."""
    parser = Parser(description=__doc__)
    parser.add_argument("megabytes", nargs="*", type=int, default=[100, 1000])
    for megabytes in parser.parse_args().megabytes:
        with tempfile.TemporaryDirectory() as name:
            directory, version = Path(name), programs(f"postgresql={PACKAGED[NEWEST]}")
            with PostgresServer.start(directory, Authority(directory), programs=version) as server:
                _compare(server, directory, megabytes)


def _compare(server: PostgresServer, directory: Path, megabytes: int) -> None:
    role = server.admin
    for database in ("source", "plain", "ours"):
        server.sql(f"CREATE DATABASE {database}".encode(), login=role)
    for statement in (_FILL.format(rows=megabytes * _ROWS_PER_MB), "VACUUM FREEZE events"):
        server.sql(statement.encode(), database="source", login=role)
    ((size,),) = server.sql("SELECT pg_size_pretty(pg_database_size('source'))")
    (directory / "sslmode").write_text("require")
    (directory / "pgpass").touch(mode=0o600)
    (directory / "pgpass").write_text(f"*:*:*:{role.name}:{role.password}")
    env = [
        *(f"PATH={server.programs}:{os.defpath}", f"SECRET={directory}", f"PGUSER={role.name}"),
        *(f"PGHOST={server.hostaddr}", f"PGPORT={server.port}", f"PGPASSFILE={directory}/pgpass"),
    ]
    for name, database, script in (
        ("dump", "source", "pg_dump -Fc -f plain.dump source"),
        ("restore", "ours", "pg_restore -1 -d plain plain.dump && psql -qc ANALYZE plain"),
    ):
        (directory / "database").write_text(database)
        command = ["env", "-i", *env, "sh", "-c", script]
        plain = _timed(
            partial(subprocess.run, command, cwd=directory, check=True, capture_output=True)
        )
        with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as process:
            stages, memory = process.submit(_run_plugin, name, directory, env).result()
        ours = sum(stages.values())
        print(
            f"{name}, {size}: {ours:.1f} s against {plain:.1f} s = {ours / plain:.2f}; {memory} MB"
        )
        for stage, seconds in stages.items():
            print(f"  {stage}: {seconds:.1f} s")


def _run_plugin(name: str, directory: Path, env: list[str]) -> tuple[dict[str, float], int]:
    """Return the seconds of a command's stages, and the peak memory of this process."""
    import_module("hooks.plugin.__main__")
    work = tempfile.mkdtemp(dir=directory)
    workspace = Workspace(lambda _: ["env", "-i", "-C", work, *env])

    def run() -> None:
        workspace.await_server()
        with (directory / "ours.dump").open("wb" if name == "dump" else "rb") as file:
            if name == "dump":
                dump.dump(workspace, file)
            else:
                restore.restore(workspace, file, {}, {})
                assert restore.analyze(workspace)

    stages = _timed_stages(run)
    (peak,) = re.findall(r"VmHWM:\s+(\d+)", Path("/proc/self/status").read_text())
    return stages, int(peak) // 1000


class _Terminal(io.StringIO):
    """Records when the progress line first shows each stage."""

    def __init__(self) -> None:
        super().__init__()
        self.starts: dict[str, float] = {}

    def isatty(self) -> bool:
        return True

    def write(self, text: str) -> int:
        if stage := re.match(r"\r\x1b\[K([^:]*)", text):
            if stage[1]:
                self.starts.setdefault(stage[1], time.perf_counter())
        else:
            print(text, end="")
        return len(text)


def _timed_stages(run: Callable[[], object]) -> dict[str, float]:
    with redirect_stderr(_Terminal()) as terminal:
        run()
    spans = pairwise([*terminal.starts.values(), time.perf_counter()])
    return {stage: end - start for stage, (start, end) in zip(terminal.starts, spans, strict=True)}


def _timed(run: Callable[[], object]) -> float:
    started = time.perf_counter()
    run()
    return time.perf_counter() - started


if __name__ == "__main__":
    main()
