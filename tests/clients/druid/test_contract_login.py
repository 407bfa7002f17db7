"""Contract tests for users and permissions, valid for any Druid with basic authentication."""

import pytest

from hooks.clients.druid.values import BasicAuth, Forbidden, Unauthorized
from hooks.core.errors import EffectError
from tests.support.druid.contract import (
    ADMIN,
    NO_EXTERN,
    READER,
    ROWS,
    UNPRIVILEGED,
    WRITER,
    ContractServer,
    ended,
    name,
    native,
    noop,
    sql,
)
from tests.support.druid.real.releases import SQL
from tests.support.tables import rows

pytestmark = pytest.mark.matrix(druid=[SQL.version])

REFUSED = Unauthorized("Druid", "invalid username or password", code="401")
WANTED = Unauthorized("Druid", "authentication is required", fix="set spec.auth", code="401")
CANNOT_READ = Forbidden("Druid", "the user lacks a permission: DATASOURCE READ", code="403")
CANNOT_WRITE = Forbidden("Druid", "the user lacks a permission: DATASOURCE WRITE", code="403")


def failure(druid: ContractServer, login: BasicAuth | None, task_id: str) -> EffectError:
    with pytest.raises(EffectError) as raised:
        druid.cluster(login).task(task_id)
    return raised.value


@rows(
    ("login", "expected"),
    {
        "none": (None, WANTED),
        "wrong-password": (BasicAuth(ADMIN.username, "wrong"), REFUSED),
        "empty-password": (BasicAuth(ADMIN.username, ""), REFUSED),
        "unknown-user": (BasicAuth("ghost", "any"), REFUSED),
    },
)
def test_missing_or_invalid_credentials_are_unauthorized(
    druid: ContractServer, login: BasicAuth | None, expected: EffectError
) -> None:
    assert failure(druid, login, name()) == expected
    with pytest.raises(Unauthorized) as raised:
        druid.cluster(login).submit("task", noop(name()))
    assert raised.value == expected


def test_write_only_user_can_submit_but_not_read_status(druid: ContractServer) -> None:
    task_id = name()
    cluster = druid.cluster(WRITER)
    response = cluster.submit("task", native(name(), *ROWS, task_id=task_id), id=task_id)
    assert response.id == task_id
    assert failure(druid, WRITER, task_id) == CANNOT_READ
    cluster.shut_down(task_id)
    ended(druid, task_id)


def test_read_only_user_cannot_submit_or_shut_down(druid: ContractServer) -> None:
    task_id = name()
    body = native(name(), *ROWS)
    admin = druid.cluster()
    reader = druid.cluster(READER)
    mine = native(name(), *ROWS, task_id=task_id)
    response = admin.submit("task", mine, id=task_id)
    assert response.id == task_id
    found = reader.task(task_id)
    assert found is not None
    assert found.id == task_id
    with pytest.raises(Forbidden) as raised:
        reader.submit("task", body)
    assert raised.value == CANNOT_WRITE
    with pytest.raises(Forbidden) as raised:
        reader.shut_down(task_id)
    assert raised.value == CANNOT_WRITE
    ended(druid, task_id)


def test_unknown_task_returns_none_without_permissions(druid: ContractServer) -> None:
    assert druid.cluster(UNPRIVILEGED).task(name()) is None


def test_unknown_supervisor_returns_none_without_permissions(druid: ContractServer) -> None:
    assert druid.cluster(UNPRIVILEGED).supervisor_spec(name()) is None


def test_compaction_requires_permission(druid: ContractServer) -> None:
    """From Druid 33 it needs a datasource permission, and before that a separate one."""
    with pytest.raises(Forbidden) as raised:
        druid.cluster(UNPRIVILEGED).set_compaction(name(), {})
    assert "the user lacks a permission: " in str(raised.value)


def test_extern_requires_external_read_permission(druid: ContractServer) -> None:
    query_id = name()
    with pytest.raises(Forbidden) as raised:
        druid.cluster(NO_EXTERN).submit("sql", sql(name(), query_id), id=f"query-{query_id}")
    assert raised.value == Forbidden(
        "Druid",
        "the user lacks a permission: DATASOURCE WRITE, and EXTERNAL READ for EXTERN",
        code="403",
    )
    assert druid.cluster().task(f"query-{query_id}") is None
