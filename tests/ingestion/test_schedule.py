"""A schedule is not Ready if its newest task has failed, or its due run was not submitted."""

from copy import deepcopy
from datetime import timedelta

import pytest

from hooks.core.conditions import format_time
from hooks_demo.druid.server import Fault
from tests.support.druid.supervisors import SCHEDULE, run
from tests.support.tables import rows

NIGHTLY = {**SCHEDULE, "id": "nightly"}
EDITED = {**NIGHTLY, "schedulerConfig": {"type": "unix", "schedule": "0 4 * * *"}}
RUNNING, UNHEALTHY = ("True", "SupervisorRunning"), ("False", "SupervisorUnhealthy")
DAY = 86400


def plan_run(env):
    env.druid.supervisors["nightly"].next_run = format_time(env.now + timedelta(seconds=DAY))


def next_night(env, error="", *, is_submitted=True):
    env.wait(DAY)
    if is_submitted:
        env.druid.supervisors.run_schedule("nightly", error)
    plan_run(env)


def restart_overlord(env):
    env.druid.supervisors.restart_overlord()
    plan_run(env)


def state(env):
    return env.status()["supervisor"].get("detailedState")


@pytest.fixture(autouse=True)
def _planned(env):
    run(env, NIGHTLY, "supervisor")
    plan_run(env)
    env.sync()


@rows(
    ("errors", "expected"),
    {
        "no run yet": ([], RUNNING),
        "success": ([""], RUNNING),
        "newest has failed": (["", "No files"], UNHEALTHY),
        "newest has succeeded": (["No files", ""], RUNNING),
    },
)
def test_ready_follows_the_newest_finished_task(env, errors, expected):
    for error in errors:
        next_night(env, error)
        env.sync()
    assert env.condition() == expected
    assert len(env.runs) == 1


def test_empty_replace_names_the_key_that_allows_it(env):
    next_night(env, "InsertCannotBeEmpty: No rows to insert")
    env.sync()
    assert "set spec.context.failOnEmptyInsert to false" in env.message()


def test_failure_outlasts_druids_record_of_it(env):
    next_night(env, "No files")
    env.sync()
    restart_overlord(env)
    env.sync()
    assert state(env) == "LAST_RUN_FAILED"


@rows(("seconds", "expected"), {"late": (119, RUNNING), "missed": (120, UNHEALTHY)})
def test_run_is_missed_two_minutes_after_it_was_due(env, seconds, expected):
    due = env.status()["runDueAt"]
    next_night(env, is_submitted=False)
    env.sync()
    env.wait(seconds)
    env.sync()
    assert env.condition() == expected
    assert env.status()["runDueAt"] == due


def miss_run(env):
    next_night(env, is_submitted=False)
    env.wait(120)


def test_next_submission_ends_a_missed_run(env):
    miss_run(env)
    env.sync()
    next_night(env)
    env.sync()
    assert env.condition() == RUNNING


def fail_run(env):
    next_night(env, "No files")
    env.wait(1)


def suspend_and_resume(env):
    env.edit(suspend=True)
    env.settle()
    env.edit(suspend=False)


@rows("problem", {"failed": fail_run, "missed": miss_run})
@rows("repair", {"edit": lambda env: env.edit(EDITED), "resumption": suspend_and_resume})
def test_only_runs_since_the_last_submission_count(env, problem, repair):
    problem(env)
    env.sync()
    assert env.condition() == UNHEALTHY
    repair(env)
    env.settle()
    env.sync()
    assert env.condition() == RUNNING
    assert "errors" not in env.status()["supervisor"]


def test_due_time_of_the_previous_schedule_is_no_missed_run(env):
    env.edit(EDITED)
    env.sync()
    env.druid.faults.append(Fault("GET", "/status", status=503))
    env.sync()
    env.druid.supervisors["nightly"].next_run = format_time(env.now + timedelta(days=30))
    env.settle()
    env.wait(DAY + 120)
    env.sync()
    assert env.condition() == RUNNING


def test_task_of_the_previous_spec_that_ends_last_does_not_count(env):
    env.edit(EDITED)
    env.settle()
    next_night(env)
    env.wait(60)
    env.druid.supervisors.run_schedule("nightly", "previous password")
    env.druid.supervisors["nightly"].recent_tasks[-1]["taskStatus"]["duration"] = 2000 * DAY
    env.hidden.add("previous password")
    env.sync()
    assert env.condition() == RUNNING


@rows(("is_own", "expected"), {"own task": (True, RUNNING), "another task": (False, UNHEALTHY)})
def test_submission_that_a_restarted_overlord_forgot_is_found_in_the_tasks(env, is_own, expected):
    next_night(env)
    context = env.druid.supervisors["nightly"].spec["spec"]["context"] if is_own else {}
    env.druid.tasks.add("query-1", "query_controller", "docks", {"sqlQueryContext": context})
    restart_overlord(env)
    env.wait(120)
    env.druid.faults.append(Fault("GET", "/tasks", status=503))
    env.sync()
    assert env.condition() == RUNNING
    env.sync()
    assert env.condition() == expected


@rows("event", {"success": next_night, "failed": fail_run, "missed": miss_run})
def test_idle_sync_makes_two_requests_and_writes_nothing(env, event):
    event(env)
    env.settle()
    before = deepcopy(env.status())
    env.wait(60)
    requests = env.requests_of(env.sync)
    assert len(requests) == 2
    assert env.status() == before


def test_older_crd_that_prunes_the_due_time_causes_no_loop_of_writes(env):
    before = env.status()["lastUpdateTime"]
    del env.status()["runDueAt"]
    env.wait(60)
    env.sync()
    assert env.status()["lastUpdateTime"] == before
