"""The number of workers for `pytest -n auto`, from the cores and the memory that are available."""

import math
import os
import re
from pathlib import Path

import pytest

MAX_WORKERS = 8  # each collects all tests and starts its own servers, so more gain little
WORKER_BYTES = 3 << 29  # 1.5 GiB, with its servers and their data on tmpfs


@pytest.hookimpl(optionalhook=True, tryfirst=True)
def pytest_xdist_auto_num_workers():
    has_affinity = hasattr(os, "sched_getaffinity")  # macOS does not
    cores = len(os.sched_getaffinity(0)) if has_affinity else os.cpu_count()
    return workers(cores or 1, Path("/proc/meminfo"), Path("/sys/fs/cgroup"))


def workers(cores, meminfo, cgroup):
    """Return one more than the cores, because workers also wait. A container's limits apply."""
    memory = min([_memory(meminfo), *_limit(cgroup / "memory.max")])
    if limit := _limit(cgroup / "cpu.max"):
        quota, period = limit
        cores = min(cores, math.ceil(quota / period))
    return max(1, min(cores + 1, memory // WORKER_BYTES, MAX_WORKERS))


def _memory(meminfo):
    """Return the available bytes, or without /proc the installed ones."""
    if not meminfo.exists():
        return os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    return int(re.search(r"MemAvailable: *(\d+) kB", meminfo.read_text())[1]) * 1024


def _limit(file):
    """Return the numbers in a file of a cgroup, or none if it sets no limit."""
    words = file.read_text().split() if file.exists() else []
    return [] if "max" in words else list(map(int, words))
