"""Where Druid stores a stream's offsets by supervisor ID, an edit does not leave them behind."""

import pytest

from tests.support.druid.environment import KAFKA, KINESIS, edited
from tests.support.druid.supervisors import CLICKS, of_datasource, run
from tests.support.tables import rows

RUNNING = ("True", "SupervisorRunning")
CONFLICT = ("False", "IdConflict")
OTHER_TOPIC = edited(KAFKA, "spec", "ioConfig", "topic", value="other")


def named(id_, text=KAFKA):
    return edited(text, "id", value=id_)


@pytest.fixture(autouse=True)
def _honours_ids(env):
    env.druid.behaviour.version = "34.0.0"


@rows(
    ("before", "after"),
    {
        "changed": (named("eu"), named("us")),
        "added": (KAFKA, named("us")),
        "removed": (named("eu"), KAFKA),
        "Kinesis": (named("eu", KINESIS), named("us", KINESIS)),
    },
)
def test_new_id_is_refused_until_it_is_reverted(env, before, after):
    run(env, before)
    (id_,) = env.druid.supervisors
    env.edit(after)
    env.settle()
    assert env.condition() == CONFLICT
    assert f"offsets under the id {id_!r}" in env.message()

    env.edit(before)
    env.settle()
    assert env.condition() == RUNNING
    assert env.runs == [id_]


def test_suspension_applies_while_the_id_is_refused(env):
    run(env)
    for suspend in (True, False):
        env.edit(named("us"), suspend=suspend)
        env.settle()
        assert env.druid.supervisors[CLICKS].suspended is suspend
        assert env.condition("Suspended").status == str(suspend)
        assert env.condition() == CONFLICT


def test_recreated_object_gets_the_new_id(env):
    run(env)
    env.edit(named("us"))
    env.settle()
    assert "with deletionPolicy Terminate" in env.message()
    env.delete()
    env.settle()
    run(env, named("us"))
    assert list(env.druid.supervisors) == ["us"]


@rows("text", {"datasource": of_datasource("other"), "topic": OTHER_TOPIC})
def test_new_id_is_applied_with_another_datasource_or_stream(env, text):
    run(env)
    env.edit(named("us", text))
    env.settle()
    assert list(env.druid.supervisors) == ["us"]


def test_new_id_is_applied_if_the_supervisor_is_gone(env):
    run(env)
    env.terminate_by_hand()
    env.edit(named("us"))
    env.settle()
    assert list(env.druid.supervisors) == ["us"]


def test_new_id_is_no_conflict_where_druid_ignores_it(env):
    env.druid.behaviour.version = "33.0.0"
    run(env, named("eu"))
    env.edit(named("us"))
    env.settle()
    assert env.condition() == RUNNING
    assert list(env.druid.supervisors) == [CLICKS]
