"""`hooks list` on a server with many databases, including the start of the process."""

import json
import subprocess

from bench.results import Result, alternate, timed
from bench.testbed import INSTANCE, Testbed

MAX_SECONDS = 5.0
RUNS = 3


def measure(testbed: Testbed, databases: int) -> list[Result]:
    """Add unmanaged databases (7 MB of disk each) up to this number, and list them all."""
    server = testbed.sandbox.postgres
    sizes = "SELECT pg_database_size(oid) FROM pg_database WHERE NOT datistemplate"
    for number in range(len(server.sql(sizes)), databases):
        server.sql(f"CREATE DATABASE unmanaged{number} STRATEGY file_copy".encode())

    def run() -> None:
        command = [str(testbed.sandbox.app_log.with_name("hooks")), "list", INSTANCE, "-o", "json"]
        listed = json.loads(subprocess.check_output(command))["databases"]
        assert len(listed) >= databases
        assert all(each["sizeBytes"] for each in listed)

    measured, baseline = alternate(
        RUNS, lambda: timed(run), lambda: timed(lambda: server.sql(sizes))
    )
    what = f"hooks list, {databases} databases (baseline: pg_database_size)"
    is_met = measured.median < MAX_SECONDS
    return [Result(what, str(measured), str(baseline), target=f"< {MAX_SECONDS:g} s", met=is_met)]
