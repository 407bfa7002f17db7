"""Basic authentication and authorization through the hooks, on a real Druid."""

from dataclasses import replace

import pytest

from tests.e2e.druid import specs
from tests.support.druid.real import users
from tests.support.druid.real.environment import RealIngestionEnvironment
from tests.support.druid.real.releases import SQL
from tests.support.druid.real.server import DruidServer
from tests.support.druid.real.users import INGESTS, READS, WRITES

pytestmark = pytest.mark.matrix(druid=[SQL.version])


def test_wrong_password_blocks_submission_until_corrected(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    login = users.make_user(server, *INGESTS)
    auth = env.log_in(replace(login, password="not-this-one"))
    env.make(specs.batch(datasource), auth=auth)
    status = env.until("Unauthorized")
    assert env.condition().status == "False"
    assert status["taskId"] == ""
    assert server.tasks(datasource) == {}
    assert "not-this-one" not in str(env.parents)
    env.log_in(login)
    task_id = env.until("TaskSucceeded")["taskId"]
    assert server.tasks(datasource) == {task_id: "SUCCESS"}


def test_missing_credentials_report_authentication_required(
    env: RealIngestionEnvironment, datasource: str
) -> None:
    env.make(specs.batch(datasource))
    env.until("Unauthorized")
    assert "authentication is required (401). Set spec.auth" in env.message()


def test_missing_write_permission_is_reported_until_granted(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    login = users.make_user(server, READS)
    auth = env.log_in(login)
    env.make(specs.batch(datasource), auth=auth)
    env.until("Forbidden")
    assert "DATASOURCE WRITE" in env.message()
    assert server.tasks(datasource) == {}
    users.permit(server, login, READS, WRITES)
    task_id = env.until("TaskSucceeded")["taskId"]
    assert server.tasks(datasource) == {task_id: "SUCCESS"}


def test_missing_read_permission_is_reported_until_granted(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    login = users.make_user(server, WRITES)
    auth = env.log_in(login)
    env.make(specs.batch(datasource), auth=auth)
    env.until("Forbidden")
    env.sync()
    assert "DATASOURCE READ" in env.message()
    users.permit(server, login, READS, WRITES)
    task_id = env.until("TaskSucceeded")["taskId"]
    assert server.tasks(datasource) == {task_id: "SUCCESS"}


def test_sql_with_external_input_requires_external_read(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    login = users.make_user(server, READS, WRITES)
    auth = env.log_in(login)
    env.make(specs.replace(datasource), "sql", auth=auth)
    env.until("Forbidden")
    assert "EXTERNAL READ" in env.message()
    users.permit(server, login, *INGESTS)
    env.until("TaskSucceeded")


def test_password_with_special_characters_authenticates(
    env: RealIngestionEnvironment, server: DruidServer, datasource: str
) -> None:
    login = replace(users.make_user(server, *INGESTS), password="pä\"s's wörd\\ €")
    users.set_password(server, login)
    auth = env.log_in(login)
    env.make(specs.batch(datasource), auth=auth)
    env.until("TaskSucceeded")
