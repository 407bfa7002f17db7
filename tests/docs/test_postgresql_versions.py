"""The code and the manual name the PostgreSQL versions that the tests run."""

import pytest

from hooks.instance.gates import OLDEST_VERSION
from tests.support.docs.pages import ROOT
from tests.support.postgres_versions import NEWEST, OLDEST, PINNED, RELEASES

IMAGE = "docker.io/library/postgres"
STATEMENTS = [
    ("hooks/plugin/arguments.py", f'default="{IMAGE}:{NEWEST}"'),
    ("hooks/plugin/data/locks.py", f"The weights are those of PostgreSQL {NEWEST}."),
    ("hooks/instance/gates.py", f"{OLDEST} or later is supported"),
    ("hooks_demo/servers/postgres.py", f'PACKAGE = "postgresql={RELEASES[PINNED]}"'),
    ("hooks_demo/servers/postgres.py", f"_MIN_VERSION = {OLDEST}"),
    ("README.md", f"PostgreSQL {OLDEST}+"),
    ("docs/start/postgresql.md", f"PostgreSQL {OLDEST} or later"),
    ("docs/start/compatibility.md", f"| PostgreSQL | {OLDEST} and later | {OLDEST} to {NEWEST} |"),
    ("docs/develop/tested-systems.md", f"| PostgreSQL | {OLDEST} to {NEWEST} |"),
    ("docs/develop/tested-systems.md", f"other than {OLDEST}, {PINNED} and {NEWEST}, on demand"),
    ("docs/reference/client-pod.md", f"| Default image | `{IMAGE}:{NEWEST}` |"),
    ("docs/reference/restore.md", f"version {NEWEST} are tested on servers from {OLDEST} on"),
    (
        "docs/operate/troubleshooting-restore.md",
        f"{NEWEST + 1}, pass `--image {IMAGE}:{NEWEST + 1}`",
    ),
    ("docs/develop/testing.md", f"The quick tier, on real PostgreSQL {PINNED}"),
]


@pytest.mark.parametrize(("file", "statement"), STATEMENTS, ids=[file for file, _ in STATEMENTS])
def test_file_agrees_with_the_list_of_versions(file, statement):
    words = (ROOT / file).read_text().split()
    is_current = statement in " ".join(words)
    assert is_current, f"{file} is stale: it should have {statement!r}"


def test_controller_accepts_servers_from_the_oldest_version_on():
    assert OLDEST_VERSION == OLDEST * 10_000
