"""A load that would replace data with nothing fails, unless its author has opted out."""

import json
from decimal import Decimal

from hooks.ingestion.guards import advice, guarded
from tests.support.druid.environment import BATCH, edited
from tests.support.druid.supervisors import QUERY, SCHEDULE, run
from tests.support.tables import rows

FAILS = {"failOnEmptyInsert": True}
ALLOWS = {"failOnEmptyInsert": False}
STRICT = {"type": "index", "maxParseExceptions": 0}
DRUID_DEFAULT = 2147483647
DROPPING = edited(BATCH, "spec", "ioConfig", "dropExisting", value=True)
MISSPELT = edited(DROPPING, "spec", "dataSchema", "timestampSpec", "column", value="observed")


def sql(query=QUERY, **fields):
    return {"query": query, **fields}


def native(type_="index", *, drop=True, **sections):
    return {"type": type_, "spec": {"ioConfig": {"dropExisting": drop}, **sections}}


def limited(limit, **options):
    return native(tuningConfig={"maxParseExceptions": limit}, **options)


@rows(
    ("document", "expected"),
    {
        "replace": (sql(), sql(context=FAILS)),
        "after a comment": (sql("-- a\nreplace"), sql("-- a\nreplace", context=FAILS)),
        "after //": (sql("// a\rreplace"), sql("// a\rreplace", context=FAILS)),
        "other key": (sql(context={"a": 1}), sql(context={"a": 1, **FAILS})),
        "null key": (sql(context={"failOnEmptyInsert": None}), sql(context=FAILS)),
        "null context": (sql(context=None), sql(context=FAILS)),
        "native": (native(), native(tuningConfig=STRICT)),
        "string": (native(drop="True"), native(drop="True", tuningConfig=STRICT)),
        "tuned": (native(tuningConfig={"a": 1}), native(tuningConfig={"a": 1, **STRICT})),
        "own type": (
            native("index_parallel", tuningConfig={"type": "index"}),
            native("index_parallel", tuningConfig=STRICT),
        ),
        "null limit": (limited(None), native(tuningConfig=STRICT)),
        "Druid's default": (limited(DRUID_DEFAULT), native(tuningConfig=STRICT)),
        "default as a string": (limited(str(DRUID_DEFAULT)), native(tuningConfig=STRICT)),
        "default as a float": (limited(Decimal("2.147483647e9")), native(tuningConfig=STRICT)),
    },
)
def test_guard_is_added(document, expected):
    assert guarded(document) == expected


@rows(
    "document",
    {
        "opted out": sql(context=ALLOWS),
        "insert": sql("INSERT INTO a SELECT 1"),
        "schedule that opted out": {**SCHEDULE, "spec": sql(context=ALLOWS)},
        "own limit": limited(5),
        "one below Druid's default": limited(DRUID_DEFAULT - 1),
        "malformed limit": limited([DRUID_DEFAULT]),
        "Druid's default without dropExisting": limited(DRUID_DEFAULT, drop=False),
        "without dropExisting": native(drop=False),
        "compaction": native("compact"),
        "malformed section": native(tuningConfig=[]),
        "malformed spec": {"type": ["index"], "spec": "text"},
    },
)
def test_other_specs_are_unchanged_and_get_no_advice(document):
    assert guarded(document) == document
    assert advice(document, "InsertCannotBeEmpty. Max parse exceptions[5] exceeded") == ""


def test_other_failure_gets_no_advice():
    assert advice(sql(), "CannotParseExternalData") == ""


def test_empty_replace_fails_until_the_author_opts_out(env):
    env.start(QUERY, "sql")
    env.druid.tasks.select_nothing(env.task())
    env.settle()
    assert env.condition() == ("False", "TaskFailed")
    assert "set context.failOnEmptyInsert to false" in env.message()

    env.edit(sql(context=ALLOWS))
    env.settle()
    env.druid.tasks.select_nothing(env.runs[1])
    env.settle()
    assert env.condition() == ("True", "TaskSucceeded")


def test_unparseable_input_with_drop_existing_fails(env):
    env.druid.behaviour.seconds = 0
    env.start(edited(MISSPELT, "spec", "tuningConfig", value=None))
    assert env.condition() == ("False", "TaskFailed")
    assert "set spec.tuningConfig.maxParseExceptions" in env.message()
    assert "maxParseExceptions" not in env.status()["currentIngestionSpec.json"]


def with_limit(limit):
    return edited(MISSPELT, "spec", "tuningConfig", "maxParseExceptions", value=limit)


def test_task_from_the_console_fails_until_the_author_sets_another_limit(env):
    env.druid.behaviour.seconds = 0
    env.start(with_limit(DRUID_DEFAULT))
    assert env.condition() == ("False", "TaskFailed")
    assert f"to less than {DRUID_DEFAULT}, which is Druid's default" in env.message()

    env.edit(with_limit(DRUID_DEFAULT - 1))
    env.settle()
    assert env.status()["state"] == "Succeeded"


def test_schedule_is_guarded_without_drift(env):
    run(env, json.dumps(SCHEDULE), "supervisor")
    (supervisor,) = env.druid.supervisors.values()
    assert supervisor.spec["spec"]["context"]["failOnEmptyInsert"] is True
    assert env.condition() == ("True", "SupervisorRunning")

    supervisor.spec["spec"]["context"]["failOnEmptyInsert"] = False
    env.edit(drift="Restore")
    env.settle()
    assert env.condition() == ("True", "SupervisorRunning")
    assert len(env.runs) == 1
