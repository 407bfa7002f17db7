"""Sections beside `spec`, which Druid ignores."""

from __future__ import annotations

import json

from tests.support.druid.builders import spec
from tests.support.druid.environment import BATCH, KAFKA, edited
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
