"""Sections and keys on the wrong level, which Druid ignores."""

import json

import pytest

from hooks.ingestion.spec.parsing import parse
from tests.support.druid.builders import spec
from tests.support.druid.environment import BATCH, HADOOP, KAFKA, KINESIS, SQL, edited
from tests.support.druid.supervisors import SCHEDULE
from tests.support.manifests.files import SAMPLES, load
from tests.support.tables import rows

STRICT = {"tuningConfig": {"maxParseExceptions": 0}}


def note(names):
    return (
        f"spec.ingestion.spec: Druid ignores {names} beside 'spec'. If the value inside 'spec'"
        " is right, nothing needs to change. To apply the outer one, move it"
        " inside 'spec', which submits the ingestion again"
    )


def notes_of(document):
    return spec("native-batch", json.dumps({"type": "index_parallel", **document})).warnings


@rows(
    ("outer", "inner", "names"),
    {
        "a missing section": (STRICT, {}, "'tuningConfig.maxParseExceptions'"),
        "a missing key": (STRICT, {"tuningConfig": {"a": 1}}, "'tuningConfig.maxParseExceptions'"),
        "a nested value": (
            {"ioConfig": {"inputSource": {"type": "http", "password": "new"}}},
            {"ioConfig": {"inputSource": {"type": "http", "password": "old"}}},
            "'ioConfig.inputSource.password'",
        ),
        "a list, and a second section": (
            {**STRICT, "dataSchema": {"metricsSpec": []}},
            {"dataSchema": {"metricsSpec": [{"type": "count"}]}},
            "'dataSchema.metricsSpec', 'tuningConfig.maxParseExceptions'",
        ),
        "no object outside": ({"ioConfig": "text"}, {"ioConfig": {}}, "'ioConfig'"),
        "no object inside": (STRICT, {"tuningConfig": 1}, "'tuningConfig.maxParseExceptions'"),
        "a long key": ({"ioConfig": {"k" * 500: 1}}, {}, f"'ioConfig.{'k' * 91}'"),
        "many keys": (
            {"ioConfig": dict.fromkeys("lkjihgfedcba", 1)},
            {},
            ", ".join(f"'ioConfig.{key}'" for key in "abcdefghij") + " and 2 more",
        ),
    },
)
def test_ignored_keys_are_named(outer, inner, names):
    assert notes_of({**outer, "spec": inner}) == (note(names),)


@rows(
    "document",
    {
        "no spec": STRICT,
        "a null spec": {**STRICT, "spec": None},
        "an equal copy": {**STRICT, "spec": STRICT},
        "another number format": {"ioConfig": {"a": 1.0}, "spec": {"ioConfig": {"a": 1}}},
        "more keys inside": {"ioConfig": {"a": 1}, "spec": {"ioConfig": {"a": 1, "b": 2}}},
        "a null section": {"tuningConfig": None, "spec": STRICT},
        "a null for a missing key": {"tuningConfig": {"a": None}, "spec": STRICT},
        "a compaction task": {"type": "compact", **STRICT, "spec": {}},
    },
)
def test_spec_that_loses_nothing_has_no_note(document):
    assert notes_of(document) == ()


def test_batch_runs_with_the_note_in_accepted_and_in_why(env):
    env.start(edited(BATCH, "tuningConfig", value=STRICT["tuningConfig"]))
    env.succeed()
    expected = note("'tuningConfig.maxParseExceptions'")
    assert env.condition() == ("True", "TaskSucceeded")
    assert env.message("Accepted") == expected
    assert f"Accepted: {expected}" in " ".join(env.why().split())
    assert "Warning" not in env.conditions()


def test_export_has_a_note_only_after_an_edit_and_stays_ready(env):
    document = json.loads(KAFKA)
    exported = json.dumps(document | document["spec"])
    env.start(exported, "kafka")
    assert "Accepted:" not in env.why()

    env.edit(edited(exported, "spec", "ioConfig", "taskCount", value=7))
    env.settle()
    assert env.condition() == ("True", "SupervisorRunning")
    assert env.message("Accepted") == note("'ioConfig.taskCount'")


TEXTS = {
    "batch": ("native-batch", BATCH),
    "hadoop": ("index-hadoop", HADOOP),
    "compaction": ("native-batch", '{"type": "compact"}'),
    "sql": ("sql", SQL),
    "kafka": ("kafka", KAFKA),
    "flat kafka": ("kafka", json.dumps({"type": "kafka", **json.loads(KAFKA)["spec"]})),
    "kinesis": ("kinesis", KINESIS),
    "schedule": ("supervisor", json.dumps(SCHEDULE)),
    "autocompact": ("supervisor", '{"type": "autocompact", "spec": {"dataSource": "docks"}}'),
    "unknown": ("native-batch", '{"type": "custom"}'),
}


def notes_with(name, path):
    type_, text = TEXTS[name]
    return spec(type_, edited(text, *path.split("."), value={"password": "secret"})).warnings


@pytest.mark.parametrize(
    ("name", "path", "home"),
    [
        ("batch", "spec.context", "context"),
        ("batch", "spec.transformSpec", "spec.dataSchema.transformSpec"),
        ("batch", "transformSpec", "spec.dataSchema.transformSpec"),
        ("batch", "spec.tuningConfig.dropExisting", "spec.ioConfig.dropExisting"),
        ("batch", "spec.ioConfig.tuningConfig", "spec.tuningConfig"),
        ("hadoop", "spec.transformSpec", "spec.dataSchema.transformSpec"),
        ("compaction", "spec.tuningConfig", "tuningConfig"),
        ("sql", "spec.context", "context"),
        ("sql", "failOnEmptyInsert", "context.failOnEmptyInsert"),
        ("kafka", "spec.suspended", "suspended"),
        ("flat kafka", "ioConfig.transformSpec", "dataSchema.transformSpec"),
        ("kinesis", "spec.context", "context"),
        ("schedule", "context", "spec.context"),
        ("schedule", "spec.maxNumTasks", "spec.context.maxNumTasks"),
        ("autocompact", "spec.context", "spec.taskContext"),
    ],
)
def test_key_on_another_level_is_named_with_its_place(name, path, home):
    expected = (
        f"spec.ingestion.spec: Druid ignores '{path}' (it belongs at '{home}'). To apply such a"
        " key, move it, which submits the ingestion again"
    )
    assert notes_with(name, path) == (expected,)


@pytest.mark.parametrize(
    ("name", "path"),
    [
        ("schedule", "spec.context"),
        ("hadoop", "spec.context"),
        ("hadoop", "context"),
        ("batch", "spec.unknownKey"),
        ("batch", "context.transformSpec"),
        ("flat kafka", "dataSchema.transformSpec"),
        ("compaction", "transformSpec"),
        ("unknown", "spec.context"),
    ],
)
def test_key_that_druid_may_read_has_no_note(name, path):
    assert notes_with(name, path) == ()


def test_exported_task_repeats_its_datasource_without_a_note():
    exported = edited(BATCH, "dataSource", value="bike_dock_events")
    assert spec("native-batch", exported).warnings == ()


@pytest.mark.parametrize("path", sorted(SAMPLES.glob("druid*.yaml")), ids=lambda path: path.stem)
def test_sample_has_no_note(path):
    (sample,) = (each for each in load(path) if each["kind"] == "DruidIngestion")
    assert parse(sample).warnings == ()
