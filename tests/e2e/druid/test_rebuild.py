"""A batch that has run before is held, on a real Druid."""

import pytest

from tests.e2e.druid import specs
from tests.support.druid.contract import ADMIN
from tests.support.druid.real.releases import SQL
from tests.support.server.process import until


@pytest.mark.matrix
def test_native_append_is_not_repeated(env, server, datasource):
    document = specs.batch(datasource)
    document["spec"]["ioConfig"]["appendToExisting"] = True
    assert_appended_once(env, server, datasource, document, "native-batch")


@pytest.mark.matrix(druid=[SQL.version])
def test_insert_is_not_repeated(env, server, datasource):
    document = specs.replace(datasource)
    document["query"] = document["query"].replace("REPLACE", "INSERT").replace("OVERWRITE ALL", "")
    assert_appended_once(env, server, datasource, document, "sql")


@pytest.mark.matrix
def test_replacing_batch_is_held_only_after_a_rebuild(env, server, datasource):
    auth = env.log_in(ADMIN)
    for _ in range(2):
        env.make(specs.batch(datasource), auth=auth)
        latest = env.until("TaskSucceeded")["taskId"]
    env.wait(1)  # a Namespace's creation time has whole seconds
    env.rebuild_cluster()
    env.until("PreviousRunFound")
    assert f"druid.apache.org/adopt-id={latest}" in env.message()
    assert len(server.tasks(datasource)) == 2


def assert_appended_once(env, server, datasource, document, type_):
    auth = env.log_in(ADMIN)
    env.make(document, type_, auth=auth)
    first = env.until("TaskSucceeded")["taskId"]
    until(lambda: server.rows(datasource) == 3)
    tasks = server.tasks(datasource)

    env.make(document, type_, auth=auth)
    env.until("PreviousRunFound")
    env.rebuild_cluster()
    env.until("PreviousRunFound")
    assert f"druid.apache.org/adopt-id={first}" in env.message()
    env.annotate("adopt-id", first)
    status = env.until("TaskSucceeded")
    assert status["taskId"] == first
    assert server.tasks(datasource).keys() == tasks.keys()
    assert server.rows(datasource) == 3
