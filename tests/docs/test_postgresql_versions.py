"""The code and the manual name the PostgreSQL versions that the tests run."""

from pathlib import Path

import pytest

from hooks.instance.gates import OLDEST_VERSION
from tests.support.docs.pages import ROOT
from tests.support.postgres_versions import (
    NEWEST,
    OLDEST,
    PACKAGED,
    PINNED,
    local_programs,
    release_in,
)

IMAGE = "docker.io/library/postgres"
STATEMENTS = [
    ("hooks/plugin/arguments.py", f"IMAGE_VERSION = {NEWEST}"),
    ("hooks/plugin/data/locks.py", f"The weights are those of PostgreSQL {NEWEST}."),
    ("hooks/instance/gates.py", f"{OLDEST} or later is supported"),
    ("hooks_demo/servers/postgres.py", f'PACKAGE = "postgresql={PACKAGED[PINNED]}"'),
    ("hooks_demo/servers/postgres.py", f"_MIN_VERSION = {OLDEST}"),
    ("README.md", f"PostgreSQL {OLDEST}+"),
    ("docs/start/postgresql.md", f"PostgreSQL {OLDEST} or later"),
    ("docs/start/compatibility.md", f"| PostgreSQL | {OLDEST} and later;"),
    ("docs/start/compatibility.md", f"#postgresql) | {OLDEST} to {NEWEST}"),
    ("docs/develop/tested-systems.md", f"| PostgreSQL | {OLDEST} to {NEWEST} |"),
    ("docs/develop/tested-systems.md", f"other than {OLDEST}, {PINNED} and {NEWEST}, on demand"),
    ("docs/reference/client-pod.md", f"| Default image | `{IMAGE}:{NEWEST}` |"),
    ("docs/reference/restore.md", f"version {NEWEST} are tested on servers from {OLDEST} on"),
    ("docs/reference/client-pod.md", f"such as `postgres:{NEWEST + 1}`"),
    ("docs/develop/testing.md", f"The quick tier, on real PostgreSQL {PINNED}"),
]


@pytest.mark.parametrize(("file", "statement"), STATEMENTS, ids=[file for file, _ in STATEMENTS])
def test_file_agrees_with_the_list_of_versions(file, statement):
    words = (ROOT / file).read_text().split()
    is_current = statement in " ".join(words)
    assert is_current, f"{file} is stale: it should have {statement!r}"


def test_controller_accepts_servers_from_the_oldest_version_on():
    assert OLDEST_VERSION == OLDEST * 10_000


def test_variables_name_the_local_installations():
    variables = {"POSTGRES_19_BIN": "/new", "POSTGRES_18_BIN": "", "POSTGRES_BIN": "/other"}
    assert local_programs(variables) == {19: Path("/new")}


def test_local_installation_must_have_the_version_of_its_variable(tmp_path):
    server = tmp_path / "postgres"
    server.write_text("#!/bin/sh\necho 'postgres (PostgreSQL) 20beta1 (Debian)'\n")
    server.chmod(0o755)
    assert release_in(tmp_path, 20) == "20beta1"
    with pytest.raises(ValueError, match="POSTGRES_19_BIN has PostgreSQL 20beta1"):
        release_in(tmp_path, 19)
