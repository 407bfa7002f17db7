"""A real Druid ignores each key that is reported as misplaced, and exports it where it belongs."""

import json
from copy import deepcopy

import pytest

from hooks.ingestion.spec import layouts, misplaced
from tests.e2e.druid import specs
from tests.support.druid.real.releases import SQL, STREAMING
from tests.support.tables import rows

OVERLORD = "/druid/indexer/v1"
MARKER = "on-the-wrong-level"
LEVELS = ("", "spec", *layouts.SECTIONS, *(f"spec.{each}" for each in layouts.SECTIONS))


def simple_batch(datasource):
    return json.loads(json.dumps(specs.batch(datasource)).replace("index_parallel", "index"))


def compaction(datasource):
    inputs = {"type": "interval", "interval": f"{specs.DAY}/P1D"}
    io_config = {"type": "compact", "inputSpec": inputs}
    tuning = {"type": "index_parallel"}
    task = {"type": "compact", "dataSource": datasource}
    return task | {"ioConfig": io_config, "tuningConfig": tuning}


def stream(datasource):
    return specs.stream(datasource, "nothing", "127.0.0.1:1") | {"suspended": True}


def flat_stream(datasource):
    document = stream(datasource)
    sections = document.pop("spec")
    return document | sections


def schedule(datasource):
    config = {"type": "unix", "schedule": "15 2 * * *"}
    document = {"type": "scheduled_batch", "schedulerConfig": config, "dataSource": datasource}
    return document | {"spec": specs.replace(datasource)}


def autocompact(datasource):
    return {"type": "autocompact", "spec": {"dataSource": datasource}}


def holder_of(document, level):
    """Return the object at a level; None if there is none."""
    for key in filter(None, level.split(".")):
        document = (document or {}).get(key)
    return document


def with_every_misplaced_key(document, kind):
    """Add the marker under each known key, on each level where that causes a note."""
    layout = layouts.of(document, kind)
    if kind == "sql" or document["type"] == "compact":
        document = document | {"spec": {}}
    marked = deepcopy(document)
    for level in LEVELS:
        for key in layout:
            trial = deepcopy(document)
            holder = holder_of(trial, level)
            if holder is None or key in holder or f"{level}.{key}".lstrip(".") in layouts.SECTIONS:
                continue
            holder[key] = MARKER
            if any(misplaced.warnings("", trial, kind)):
                holder_of(marked, level)[key] = MARKER
    return marked


def export(server, document, kind):
    """Submit an ingestion spec, and return what Druid's console shows of it."""
    if kind == "supervisor":
        id_ = server.call("POST", f"{OVERLORD}/supervisor", document)["id"]
        return server.call("GET", f"{OVERLORD}/supervisor/{id_}")
    if kind == "sql":
        id_ = server.call("POST", "/druid/v2/sql/task", document)["taskId"]
    else:
        id_ = server.call("POST", f"{OVERLORD}/task", document)["task"]
    return server.call("GET", f"{OVERLORD}/task/{id_}")["payload"]


def unexported_keys(exported, layout):
    """Return the keys that the export lacks at their place, except for the optional ones."""
    places = (path.rpartition(".") for path in layout.values() if "context." not in path)
    return [
        key for level, _, key in places if key != "id" and key not in holder_of(exported, level)
    ]


@pytest.mark.matrix(druid=[STREAMING.version])
@rows(
    ("build", "kind"),
    {
        "index_parallel": (specs.batch, "native-batch"),
        "index": (simple_batch, "native-batch"),
        "index_hadoop": (specs.hadoop, "index-hadoop"),
        "compact": (compaction, "native-batch"),
        "kafka": (stream, "supervisor"),
        "flat kafka": (flat_stream, "supervisor"),
        "scheduled_batch": (schedule, "supervisor"),
        "autocompact": (autocompact, "supervisor"),
    },
)
def test_misplaced_keys_are_dropped_and_the_export_has_no_note(server, datasource, build, kind):
    document = with_every_misplaced_key(build(datasource), kind)
    exported = export(server, document, kind)
    assert MARKER in json.dumps(document)
    assert MARKER not in json.dumps(exported)
    assert unexported_keys(exported, layouts.of(document, kind)) == []
    assert list(misplaced.warnings("", exported, kind)) == []


@pytest.mark.matrix(druid=[STREAMING.version])
def test_context_of_a_schedule_is_kept_inside_spec(server, datasource):
    document = schedule(datasource)
    document["spec"]["context"] = {"marker": MARKER}
    exported = export(server, document, "supervisor")
    assert exported["spec"]["context"]["marker"] == MARKER


@pytest.mark.matrix(druid=[SQL.version])
def test_misplaced_keys_of_sql_are_dropped(server, datasource):
    document = with_every_misplaced_key(specs.replace(datasource), "sql")
    exported = export(server, document, "sql")
    assert document["spec"]["context"] == document["failOnEmptyInsert"] == MARKER
    assert MARKER not in json.dumps(exported)
