"""A cluster rebuild does not append a batch's rows again, on a real Druid."""

from __future__ import annotations

import pytest

from tests.e2e.druid import specs
from tests.support.druid.contract import ADMIN
from tests.support.druid.real.releases import SQL
from tests.support.server.process import until


@pytest.mark.matrix
def test_rebuild_does_not_repeat_a_native_append(env, server, datasource):
    document = specs.batch(datasource)
    document["spec"]["ioConfig"]["appendToExisting"] = True
    assert_appended_once_per_request(env, server, datasource, document, "native-batch")


@pytest.mark.matrix(druid=[SQL.version])
def test_rebuild_does_not_repeat_an_insert(env, server, datasource):
    document = specs.replace(datasource)
    document["query"] = document["query"].replace("REPLACE", "INSERT").replace("OVERWRITE ALL", "")
    assert_appended_once_per_request(env, server, datasource, document, "sql")


def assert_appended_once_per_request(env, server, datasource, document, type_):
    auth = env.log_in(ADMIN)
    for rows in (3, 6):  # recreating the object in the same cluster reruns it
        env.make(document, type_, auth=auth)
        latest = env.until("TaskSucceeded")["taskId"]
        until(lambda rows=rows: server.rows(datasource) == rows)
    tasks = server.tasks(datasource)

    env.rebuild_cluster()
    env.until("PreviousRunFound")
    assert f"druid.apache.org/adopt-id={latest}" in env.message()
    env.annotate("adopt-id", latest)
    status = env.until("TaskSucceeded")
    assert status["taskId"] == latest
    assert server.tasks(datasource).keys() == tasks.keys()
    assert server.rows(datasource) == 6
