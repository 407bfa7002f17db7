"""Detects and removes the state that a node leaves on the host.

Before a node starts, the host's state is saved in its run directory. Any later difference is
attributed to the node, so the next one can clean up after a node that was killed.
"""

import fcntl
import json
import os
import shutil
import signal
import time
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path

from tests.e2e.node import network
from tests.e2e.node.containers import NETWORK
from tests.e2e.node.paths import CACHE, RUN, SOCKET
from tests.e2e.node.programs import Failed, run

# Set by these tests, the kubelet and kube-proxy.
_SYSCTLS = (
    "kernel.keys.root_maxbytes",
    "kernel.keys.root_maxkeys",
    "kernel.panic",
    "kernel.panic_on_oops",
    "net.bridge.bridge-nf-call-iptables",
    "net.ipv4.conf.all.route_localnet",
    "net.ipv4.ip_forward",
    "vm.overcommit_memory",
    "vm.panic_on_oom",
)
# containerd, the CNI plugins and the kubelet write here regardless of their configuration.
_DIRECTORIES = (
    "/run/containerd",
    "/run/netns",
    "/var/lib/cni",
    "/var/lib/kubelet",
    "/var/log/containers",
)
_BEFORE = RUN / "before.json"
_LOCK = CACHE / "node" / "lock"


class Occupied(Exception):
    """The host already runs a node, or the state of one cannot be removed."""


class NodeLock:
    """An exclusive lock on running a node, which is released when its process exits."""

    def __init__(self) -> None:
        """Acquire the lock.

        Raises:
            Occupied: Another process holds it.
        """
        _LOCK.parent.mkdir(parents=True, exist_ok=True)
        self._file = _LOCK.open("w")
        try:
            fcntl.flock(self._file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            self._file.close()
            raise Occupied("another process runs the node") from None

    def release(self) -> None:
        """Release the lock. Idempotent."""
        self._file.close()


@dataclass(frozen=True, slots=True)
class HostState:
    """The parts of the host's state that a node changes."""

    sysctls: dict[str, str | None]
    directories: list[str]
    mounts: list[str]
    links: list[str]
    tables: list[str]
    cgroups: list[str]
    shims: list[int]


def snapshot() -> HostState:
    """Read the host's current state."""
    mounts = [line.split()[1] for line in Path("/proc/mounts").read_text().splitlines()]
    return HostState(
        sysctls={name: network.sysctl(name) for name in _SYSCTLS},
        directories=[name for name in _DIRECTORIES if Path(name).exists()],
        mounts=[name for name in mounts if name.startswith((str(RUN), "/run/netns"))],
        links=[line.split(": ")[1] for line in run("ip", "-o", "link", "show").splitlines()],
        tables=network.tables(),
        cgroups=[str(path) for path in _cgroups()],
        shims=list(_shims()),
    )


def record() -> None:
    """Save the host's state before a node starts.

    Raises:
        Occupied: Another kubelet is running.
    """
    before = snapshot()
    if before.cgroups:
        raise Occupied(f"another kubelet runs its pods here: {before.cgroups[0]}")
    RUN.mkdir(mode=0o700)
    _BEFORE.write_text(json.dumps(asdict(before)))


def clear() -> None:
    """Remove everything that appeared since `record`, if it was called.

    Raises:
        Occupied: Another user owns the run directory, so its content cannot be trusted.
    """
    if not RUN.exists():
        return
    if RUN.stat().st_uid != os.getuid():
        raise Occupied(f"{RUN} belongs to another user")
    before = HostState(**json.loads(_BEFORE.read_text()))
    _kill()
    _remove_networks(before)
    _unmount(before)
    network.down()
    for group in _cgroups():
        for directory, _, _ in os.walk(group, topdown=False):
            Path(directory).rmdir()
    _restore(before)
    shutil.rmtree(RUN)


def _restore(before: HostState) -> None:
    """Restore the kernel parameters, and remove the new directories."""
    for name, value in before.sysctls.items():
        if value is not None and network.sysctl(name) != value:
            network.set_sysctl(name, value)
    for name in _DIRECTORIES:
        if name not in before.directories:
            shutil.rmtree(name, ignore_errors=True)


def _kill() -> None:
    """Kill this containerd's shims and the Pods' processes, and wait until they have exited.

    Raises:
        Occupied: A process does not exit.
    """
    for _ in range(200):
        # Kill the shims first, or they would record the exit of their containers.
        remaining = [*_shims(), *_in_pods()]
        if not remaining:
            return
        for pid in remaining:
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        time.sleep(0.05)  # noqa: TID251  polls
    raise Occupied(f"these Pod processes did not exit: {remaining}")


def _in_pods() -> Iterator[int]:
    for group in _cgroups():
        for file in group.rglob("cgroup.procs"):
            yield from map(int, file.read_text().split())


def _shims() -> Iterator[int]:
    for directory in Path("/proc").glob("[0-9]*"):
        with suppress(FileNotFoundError, ProcessLookupError):
            argv = (directory / "cmdline").read_bytes().decode(errors="replace").split("\0")
            if argv[0].endswith("containerd-shim-runc-v2") and str(SOCKET) in argv:
                yield int(directory.name)


def _unmount(before: HostState) -> None:
    """Unmount the new mounts, deepest first."""
    for mount in sorted(snapshot().mounts, reverse=True):
        if mount not in before.mounts:
            run("umount", "--lazy", mount)


def _remove_networks(before: HostState) -> None:
    """Remove the Pods' network namespaces, and the CNI plugins' cached results."""
    for file in Path("/run/netns").glob("cni-*"):
        if str(file) not in before.mounts:
            with suppress(Failed):  # already unmounted
                run("umount", "--lazy", str(file))
            file.unlink()
    for file in Path("/var/lib/cni/results").glob(f"{NETWORK}-*"):
        file.unlink()


def _cgroups() -> list[Path]:
    """Return the kubelet's cgroups for Pods, in cgroup v1 or v2."""
    root = Path("/sys/fs/cgroup")
    return [path for path in (root / "kubepods", *root.glob("*/kubepods")) if path.exists()]
