"""SQL-based ingestion through the hooks, on a real Druid with basic authentication."""

import pytest

from tests.e2e.druid import specs
from tests.e2e.druid.source import HeldSource
from tests.e2e.druid.specs import ROWS
from tests.support.druid.real import users
from tests.support.druid.real.environment import RealIngestionEnvironment
from tests.support.druid.real.releases import SQL
from tests.support.druid.real.server import DruidServer
from tests.support.druid.real.users import INGESTS
from tests.support.server.process import until

pytestmark = pytest.mark.matrix(druid=[SQL.version])


def test_replace_succeeds_and_reports_row_count(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    auth = env.log_in(users.make_user(server, *INGESTS))
    env.make(specs.replace(datasource), "sql", auth=auth)
    status = env.until("TaskSucceeded")
    assert status["taskId"].startswith("query-")
    assert status["task"]["state"] == "SUCCESS"
    assert status["task"]["rows"]["processed"] == 3
    assert server.tasks(datasource)[status["taskId"]] == "SUCCESS"
    until(lambda: server.rows(datasource) == 3)
    env.sync()
    assert env.status() == status


def test_row_without_timestamp_reports_task_failed(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    auth = env.log_in(users.make_user(server, *INGESTS))
    timeless = specs.inline([*ROWS, {"at": "no time", "dock": "D-022"}])
    env.make(specs.replace(datasource, source=timeless), "sql", auth=auth)
    env.until("TaskFailed")
    assert env.condition() == ("False", "TaskFailed")
    assert "InsertTimeNull" in env.message()


def test_planner_error_is_reported_and_creates_no_task(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    auth = env.log_in(users.make_user(server, *INGESTS))
    into = f'REPLACE INTO "{datasource}" OVERWRITE ALL'
    env.make({"query": f"{into} SELECT 1 AS x"}, "sql", auth=auth)
    env.until("SubmissionRejected")
    assert "requires a PARTITIONED BY" in env.message()
    assert server.tasks(datasource) == {}


def test_statement_is_retried_until_source_table_exists(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    auth = env.log_in(users.make_user(server, *INGESTS))
    into = f'REPLACE INTO "{datasource}_days" OVERWRITE ALL'
    query = f'{into} SELECT __time, "dock" FROM "{datasource}" PARTITIONED BY ALL'  # noqa: S608  a test's own name
    env.make({"query": query}, "sql", auth=auth)
    env.until("SubmissionFailed")
    assert f"Object '{datasource}' not found" in env.message()
    env.make(specs.replace(datasource), "sql", name="source", auth=auth)
    env.until("TaskSucceeded", name="source")
    until(lambda: server.rows(datasource) == len(specs.ROWS))
    env.wait(300)
    env.until("TaskSucceeded")


def test_lost_status_is_recovered_without_resubmission(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    auth = env.log_in(users.make_user(server, *INGESTS))
    env.make(specs.replace(datasource), "sql", auth=auth)
    task_id = env.until("TaskSucceeded")["taskId"]
    env.lose_status()
    status = env.until("TaskSucceeded")
    assert status["taskId"] == task_id
    assert controllers(server, datasource) == [task_id]


def test_deletion_stops_running_statement(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str, held: HeldSource
) -> None:
    auth = env.log_in(users.make_user(server, *INGESTS))
    env.make(specs.replace(datasource, source=held.input_source), "sql", auth=auth)
    task_id = env.until("TaskRunning")["taskId"]
    until(held.is_requested)
    env.delete()
    env.until_gone()
    assert server.tasks(datasource)[task_id] == "FAILED"
    until(lambda: set(server.tasks(datasource).values()) == {"FAILED"})


def test_statement_accepted_after_timeout_is_adopted(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    auth = env.log_in(users.make_user(server, *INGESTS))
    env.make(specs.replace(datasource), "sql", auth=auth)
    env.sync()
    with server.paused_overlord():
        env.sync()
        assert env.condition() == ("False", "DruidUnavailable")
    task_id = env.until("TaskSucceeded")["taskId"]
    assert controllers(server, datasource) == [task_id]


def controllers(server: DruidServer, datasource: str) -> list[str]:
    """Return the IDs of the controller tasks, one per statement, without their workers."""
    return [id_ for id_ in server.tasks(datasource) if "-worker" not in id_]


def test_plain_select_reports_task_failed(
    env: RealIngestionEnvironment, server: DruidServer
) -> None:
    auth = env.log_in(users.make_user(server, *INGESTS))
    env.make({"query": "SELECT 1 + 1"}, "sql", auth=auth)
    env.until("TaskFailed")
    assert "ingests nothing" in env.message()
