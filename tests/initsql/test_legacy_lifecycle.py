"""End-to-end init SQL for clusters with a legacy label value."""

from pathlib import Path

import pytest

from hooks.initsql.spec import FROM, RECORD
from hooks.shared import manifests
from hooks_demo.pods.postgres import MemberServer
from hooks_demo.servers.certificates import Authority
from tests.support.initsql.environment import LABELS, SOURCE, InitSqlEnvironment

APPLIED = "DatabaseInitSQLApplied"


@pytest.mark.exhaustive
@pytest.mark.parametrize("label", ["composite", "decorator"])
def test_sql_is_applied_once_with_legacy_label(
    authority: Authority, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, label: str
) -> None:
    (key,) = LABELS
    monkeypatch.setitem(LABELS, key, label)
    requested = {FROM: f"{SOURCE}/init.sql"} if label == "decorator" else None
    env = InitSqlEnvironment(authority, tmp_path)
    try:
        with MemberServer.start(tmp_path / "primary", authority) as server:
            env.member(server)
            env.request_sql("CREATE TABLE applied (n int);\n", annotations=requested)
            env.settle()
            assert server.sql("SELECT count(*) FROM applied") == [(0,)]
    finally:
        env.close()
    found = env.hippo()
    assert env.state().reason == "Applied"
    if label == "composite":
        assert manifests.condition(found, APPLIED)["status"] == "True"
        assert env.record() == SOURCE
    else:
        assert manifests.annotations(found)[RECORD] == SOURCE
