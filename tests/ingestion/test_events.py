"""The Events of a DruidIngestion."""

from tests.support.druid.environment import BATCH, KAFKA, batch, edited


def test_task_is_recorded_when_submitted_and_stopped(env):
    env.start()
    first = env.task()
    env.edit(batch("2030-01-01/2030-01-02"))
    env.settle()
    (second,) = env.running
    env.succeed()
    env.sync()
    events = env.events.take()
    assert events == [
        ("load", "TaskSubmitted", f"Submitted {first} to Druid"),
        ("load", "TaskStopped", f"Asked Druid to stop {first}"),
        ("load", "TaskSubmitted", f"Submitted {second} to Druid"),
    ]


def test_supervisor_is_recorded_when_submitted_failing_and_stopped(env):
    env.start(KAFKA, "kafka")
    (id_,) = env.druid.supervisors
    env.druid.supervisors.lose_stream(id_, "SELECT 'quoted by Druid'")
    for _ in range(3):
        env.wait(600)
        env.sync()
    status, reason = env.condition()
    env.delete()
    env.settle()
    assert status == "False"
    events = env.events.take()
    assert events == [
        ("load", "SupervisorSubmitted", f"Submitted {id_} to Druid"),
        ("load", "NotReady", f"Ready became False with the reason {reason}"),
        ("load", "SupervisorStopped", f"Asked Druid to stop {id_}"),
    ]


def test_rejected_submission_is_not_recorded(env):
    env.start(edited(BATCH, "type", value="no_such_type"))
    assert env.condition() == ("False", "SubmissionRejected")
    events = env.events.take()
    assert events == []
