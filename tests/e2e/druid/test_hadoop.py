"""The Hadoop sample on a real Druid, with Hadoop's local job runner."""

import json

import pytest

from tests.support.druid.real.releases import STREAMING
from tests.support.manifests.files import ROOT, load
from tests.support.server.process import until

pytestmark = pytest.mark.matrix(druid=[STREAMING.version])

LINES = [
    json.dumps({"measured": f"2026-02-01T0{hour}:00:00Z", "gauge": "pier", "level_m": hour})
    for hour in range(5)
]


def apply_sample(env, path, lines):
    path.write_text("\n".join(lines))
    (sample,) = load(ROOT / "samples" / "druidingestion-index-hadoop.yaml")
    document = sample["spec"]["ingestion"]["nativeSpec"]
    document["spec"]["ioConfig"]["inputSpec"]["paths"] = path.as_uri()
    env.make(document, "index-hadoop")


def test_sample_publishes_its_rows_and_counts_them(env, server, tmp_path):
    apply_sample(env, tmp_path / "tides.json", LINES)
    rows = env.until("TaskSucceeded")["task"]["rows"]
    until(lambda: server.rows("tide_archive") == 5)
    assert rows == {"processed": 5, "withError": 0, "unparseable": 0, "thrownAway": 0}


def test_unparseable_row_is_named_as_the_likely_cause(env, tmp_path):
    apply_sample(env, tmp_path / "tides.json", [*LINES, "not JSON"])
    env.until("TaskFailed")
    assert "maxParseExceptions" in env.message()
