"""Large objects, which any role can create, are reported with fixes that work."""

import re
from typing import NamedTuple

import pytest

from tests.support.accounts.privileges import (
    EXCESS,
    IN_SYNC,
    allowed,
    assert_ready_with,
    attempt,
    entry,
    match_of,
    owner_can_dump,
)
from tests.support.accounts.rotation import Account
from tests.support.docs.pages import sql_blocks
from tests.support.postgres.sqlstates import DENIED, SUCCEEDED

pytestmark = pytest.mark.matrix

CREATE = "SELECT lo_from_bytea(0, 'x') FROM generate_series(1, 3)"


class Fixes(NamedTuple):
    """The superuser's statement, and the role and statement that delete the objects."""

    transfer: str
    role: str
    delete: str


def fixes(env):
    """Return the fixes that PrivilegesMatch advises."""
    pattern = r"have a superuser run `(.*)`\. To delete them instead, as role '(\w+)', run (.*)$"
    return Fixes(*re.search(pattern, match_of(env)).groups())


def count(env):
    return env.query_column("SELECT count(*) FROM pg_largeobject_metadata", database=env.name)[0]


@pytest.mark.exhaustive
def test_each_fix_repairs_the_dump_and_the_deletion(env):
    env.as_owner(CREATE)
    env.create_ready_login()
    env.settle_login()
    assert_ready_with(env, IN_SYNC)

    creation = attempt(env, CREATE)
    assert creation == SUCCEEDED
    assert not owner_can_dump(env)
    env.settle_login()
    assert_ready_with(env, EXCESS)
    _, role, delete = fixes(env)
    assert role == f"{env.name}_reader"
    deletion = attempt(env, delete)
    assert deletion == SUCCEEDED
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert owner_can_dump(env)
    assert count(env) == 3

    creation = attempt(env, CREATE)
    assert creation == SUCCEEDED
    env.settle_login()
    assert_ready_with(env, EXCESS)
    env.postgres.sql(fixes(env).transfer.encode(), database=env.name)
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert owner_can_dump(env)
    assert count(env) == 6
    env.delete_login()


@pytest.mark.exhaustive
def test_login_can_read_and_write_but_not_unlink_its_transferred_objects(env):
    env.create_ready_login(access="Custom", grants=[entry("public")])
    Account(env, "reader").start()
    attempt(env, "SELECT lo_from_bytea(7, 'x')")
    env.settle_login()

    env.postgres.sql(fixes(env).transfer.encode(), database=env.name)
    env.settle_login()

    assert_ready_with(env, IN_SYNC)
    kept = ["SELECT lo_get(7)", "SELECT lo_put(7, 0, 'y')"]
    assert allowed(env, *kept, "SELECT lo_unlink(7)") == kept


@pytest.mark.exhaustive
def test_objects_of_a_rotation_slot_are_reported(env):
    env.create_ready_login()
    slot = Account(env, "reader").start()
    creation = attempt(env, "SET ROLE NONE", CREATE)
    assert creation == SUCCEEDED
    env.settle_login()
    assert_ready_with(env, EXCESS)
    _, role, delete = fixes(env)
    assert role == slot.name
    deletion = attempt(env, delete)
    assert deletion == SUCCEEDED
    env.settle_login()
    assert_ready_with(env, IN_SYNC)


@pytest.mark.exhaustive
def test_documented_statements_leave_large_objects_to_the_owner(env):
    env.create_ready_login()
    (statements,) = sql_blocks("A login owns large objects")
    env.as_superuser(statements.replace("orders", env.name), database=env.name)
    creators = (CREATE, "SELECT lo_create(0)", "SELECT lo_creat(-1)")
    assert [attempt(env, each) for each in creators] == [DENIED] * 3
    env.as_owner(*creators)
    env.settle_login()
    assert_ready_with(env, IN_SYNC)
    assert owner_can_dump(env)
    assert count(env) == 5
