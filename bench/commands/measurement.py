"""Run a command, and read what it has cost from the kernel and the API server's audit log."""

import json
import subprocess
import sys
from collections.abc import Collection, Iterable, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from bench.usage import Tail
from hooks.shared.manifests import Manifest

# A process inherits the peak memory of its parent, so a small one starts the command.
_LAUNCHER = """
import os, sys
quiet = [(os.POSIX_SPAWN_OPEN, 1, os.devnull, os.O_WRONLY, 0)]
pid = os.posix_spawnp(sys.argv[1], sys.argv[1:], os.environ, file_actions=quiet)
_, status, used = os.wait4(pid, 0)
print([os.waitstatus_to_exitcode(status), used.ru_utime + used.ru_stime, used.ru_maxrss])
"""
_CREDENTIAL = "authentication.kubernetes.io/credential-id"


class Cost(NamedTuple):
    """The processor time of all processes, the peak memory of the largest, and the API requests."""

    seconds: float
    megabytes: float
    requests: float


def measure(
    command: Sequence[str],
    environment: Mapping[str, str],
    codes: Collection[int],
    audit_log: Path,
    token_id: str,
) -> Cost:
    """Run a command that must end with one of these exit codes."""
    audit = Tail(audit_log)
    ended = subprocess.run(
        [sys.executable, "-IS", "-c", _LAUNCHER, *command],
        env=dict(environment),
        cwd="/",
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    assert ended.returncode == 0, ended.stderr
    code, seconds, kilobytes = json.loads(ended.stdout)
    assert code in codes, (command, code, ended.stderr)
    return Cost(seconds, kilobytes / 1024, own_requests(audit.records(), token_id))


def own_requests(audited: Iterable[Manifest], token_id: str) -> int:
    """Count the requests for objects by kubectl, and by the command in the Pod, given its token."""

    def is_own(event: Manifest) -> bool:
        credentials = event["user"].get("extra", {}).get(_CREDENTIAL, ())
        return f"JTI={token_id}" in credentials or event.get("userAgent", "").startswith("kubectl/")

    return sum("objectRef" in event and is_own(event) for event in audited)
