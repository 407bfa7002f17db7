"""`download.py PACKAGE PREFIX`: install a conda-forge package, unless the prefix exists.

The prefix appears atomically. Concurrent downloads of the same package wait for a lock.
hooks_demo.virtualenv also runs this script on Python 3.10, to get a supported version.
"""

from __future__ import annotations

import asyncio
import fcntl
import os
import shutil
import signal
import sys
from contextlib import suppress
from datetime import datetime, timezone
from pathlib import Path

CUTOFF = datetime(2026, 12, 1, tzinfo=timezone.utc)
"""Packages published after this date are ignored, so that every machine gets the same versions."""
RESPONSE_SECONDS = 15
DOWNLOAD_SECONDS = 600
_SYSTEM_CAS = (
    Path("/etc/ssl/certs/ca-certificates.crt"),  # Debian, Ubuntu and Arch
    Path("/etc/pki/tls/cert.pem"),  # Fedora and RHEL
    Path("/etc/ssl/ca-bundle.pem"),  # SUSE
)


async def _await_channel() -> None:
    """Return once conda-forge responds, or the connection fails."""
    from rattler import Channel, Client
    from rattler.package_streaming import download_bytes

    small_file = f"{Channel('conda-forge').base_url}notices.json"
    with suppress(Exception):  # any response will do, and the download reports other errors
        await download_bytes(Client(), small_file)


def _use_system_cas(prefix: Path) -> None:
    """Replace conda-forge's CAs, which lack that of a company's package mirror or proxy."""
    packaged = prefix / "ssl" / "cert.pem"
    system = next(filter(Path.is_file, _SYSTEM_CAS), None)
    if system and packaged.exists():
        packaged.unlink()
        packaged.symlink_to(system)


async def _install(package: str, prefix: Path) -> None:
    from rattler import VirtualPackage, install, solve

    unfinished = prefix.with_name("unfinished")
    shutil.rmtree(unfinished, ignore_errors=True)
    records = await solve(
        ["conda-forge"],
        [package],
        virtual_packages=VirtualPackage.detect(),
        exclude_newer=CUTOFF,
    )
    await install(records, unfinished, alternative_target_prefix=prefix)
    _use_system_cas(unfinished)
    unfinished.rename(prefix)


async def _install_with_timeouts(package: str, prefix: Path) -> None:
    # If the network drops packets, rattler itself would wait for minutes.
    await asyncio.wait_for(_await_channel(), RESPONSE_SECONDS)
    await asyncio.wait_for(_install(package, prefix), DOWNLOAD_SECONDS)


def main(package: str, prefix: Path) -> int:
    """Install the package; return 0, or 1 after printing the error."""
    # Before the slow import of rattler, during which Ctrl-C would print a traceback.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    from rattler.exceptions import GatewayError, InstallerError, SolverError

    if os.geteuid() == 0:
        os.umask(0o022)  # PostgreSQL runs as nobody
    try:
        prefix.parent.mkdir(parents=True, exist_ok=True)
        with prefix.with_name("lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if not prefix.exists():
                asyncio.run(_install_with_timeouts(package, prefix))
    except (GatewayError, InstallerError, SolverError, OSError, asyncio.TimeoutError) as error:
        message = "timed out" if isinstance(error, asyncio.TimeoutError) else str(error)
        print(message.splitlines()[-1].removeprefix("Caused by: "), flush=True)  # noqa: T201  read by the parent
        return 1
    return 0


if __name__ == "__main__":
    # Skip the interpreter's shutdown, during which rattler's threads can crash it.
    os._exit(main(sys.argv[1], Path(sys.argv[2])))
