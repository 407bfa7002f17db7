"""A change of access that is interrupted and then reverted leaves the original privileges."""

import pytest

from tests.support.accounts.controller import LOGINS
from tests.support.accounts.privileges import allowed, entry, set_access
from tests.support.faults import FaultInjector, Killed
from tests.support.tables import rows

pytestmark = pytest.mark.exhaustive

WRITES = ["DELETE FROM pay", "CREATE TEMPORARY TABLE scratch ()"]


@rows(
    ("level", "change", "expected"),
    {
        "wider": ("ReadOnly", {"access": "ReadWrite"}, []),
        "narrower": ("ReadWrite", {"access": "Custom", "grants": [entry("public", "pay")]}, WRITES),
    },
)
def test_reverted_change_leaves_the_privileges_of_the_spec(env, level, change, expected):
    env.as_owner("CREATE TABLE pay ()")
    env.create_ready_login(access=level)
    env.edit_login("reader", **change)
    injector = FaultInjector("killed after", spared=frozenset({"record_access"}))
    with pytest.raises(Killed):
        env.sync("reader", wrap=injector.services, kind=LOGINS)
    set_access(env, level)
    assert allowed(env, *WRITES) == expected
