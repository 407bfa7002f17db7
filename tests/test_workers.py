"""How many workers `make test` starts."""

from tests.support.tables import rows
from tests.support.workers import pytest_xdist_auto_num_workers, workers


@rows(
    ("cores", "gibibytes", "limits", "expected"),
    {
        "two cores": (2, 24, {}, 3),
        "many cores": (64, 256, {}, 8),
        "little memory": (16, 6, {}, 4),
        "too little memory": (4, 1, {}, 1),
        "no limits": (4, 16, {"cpu.max": "max 100000\n", "memory.max": "max\n"}, 5),
        "processor limit": (64, 256, {"cpu.max": "150000 100000\n"}, 3),
        "memory limit": (64, 256, {"memory.max": f"{4 << 30}\n"}, 2),
    },
)
def test_workers_follow_cores_and_memory(tmp_path, cores, gibibytes, limits, expected):
    meminfo = f"MemFree:        1024 kB\nMemAvailable:   {gibibytes << 20} kB\n"
    for name, text in (limits | {"meminfo": meminfo}).items():
        (tmp_path / name).write_text(text)
    assert workers(cores, tmp_path / "meminfo", tmp_path) == expected


def test_installed_memory_applies_without_proc(tmp_path, monkeypatch):
    six_gibibytes = {"SC_PHYS_PAGES": 6 << 18, "SC_PAGE_SIZE": 4096}
    monkeypatch.setattr("os.sysconf", six_gibibytes.get)
    assert workers(16, tmp_path / "meminfo", tmp_path) == 4


def test_workers_are_chosen_without_sched_getaffinity(monkeypatch):
    monkeypatch.delattr("os.sched_getaffinity", raising=False)
    assert pytest_xdist_auto_num_workers() >= 1
