"""Contract tests for SQL ingestion, valid for any Druid with multi-stage-query loaded."""

import json

import pytest

from hooks.clients.druid.values import Rows
from tests.support.druid.contract import ContractServer, ended, name, sql
from tests.support.druid.real.releases import SQL

pytestmark = pytest.mark.matrix(druid=[SQL.version])


def test_statement_runs_under_requested_id(druid: ContractServer) -> None:
    cluster = druid.cluster()
    query_id = name()
    datasource = name()
    task_id = f"query-{query_id}"
    response = cluster.submit("sql", sql(datasource, query_id), id=task_id)
    assert response.code == 202
    assert response.id == task_id
    task = ended(druid, task_id)
    assert task.state == "SUCCESS"
    assert task.type == "query_controller"
    assert task.datasource == datasource
    druid.until(lambda: cluster.report(task_id) is not None)
    report = cluster.report(task_id)
    assert report is not None
    assert report.error == ""
    assert report.rows == Rows(2)
    payload = cluster.payload(task_id)
    assert payload is not None
    assert payload["sqlQueryContext"]["sqlQueryId"] == query_id


def test_duplicate_query_id_is_rejected(druid: ContractServer) -> None:
    cluster = druid.cluster()
    query_id = name()
    task_id = f"query-{query_id}"
    body = sql(name(), query_id)
    first = cluster.submit("sql", body, id=task_id)
    assert first.accepted
    while_it_runs = cluster.submit("sql", body, id=task_id)
    ended(druid, task_id)
    afterwards = cluster.submit("sql", body, id=task_id)
    for response in (while_it_runs, afterwards):
        assert response.code == 500
        assert response.id is None
        assert response.exists is True


def test_invalid_statement_is_rejected(druid: ContractServer) -> None:
    cluster = druid.cluster()
    query_id = name()
    response = cluster.submit("sql", sql(name(), query_id, partitioned=""), id=f"query-{query_id}")
    assert response.code == 400
    assert response.id is None
    assert response.exists is False
    assert "requires a PARTITIONED BY" in response.text
    assert cluster.task(f"query-{query_id}") is None
    empty = cluster.submit("sql", b"{}")
    assert empty.code == 400
    misspelled = cluster.submit("sql", b'{"query": "SELEC 1"}')
    assert misspelled.code == 500
    broken = cluster.submit("sql", b'{"query": ')
    assert broken.code == 400


def test_statement_with_leading_comments_is_accepted(druid: ContractServer) -> None:
    cluster = druid.cluster()
    query_id = name()
    document = json.loads(sql(name(), query_id))
    document["query"] = f"-- it's nightly\n/* REPLACE\n */ {document['query']}"
    response = cluster.submit("sql", json.dumps(document).encode(), id=f"query-{query_id}")
    assert response.accepted
    assert ended(druid, f"query-{query_id}").state == "SUCCESS"


def test_explain_creates_no_task(druid: ContractServer) -> None:
    response = druid.cluster().submit("sql", b'{"query": "EXPLAIN PLAN FOR SELECT 1"}')
    assert response.code == 200
    assert response.id is None
