"""When an interval starts if the clocks of the controller and the server differ."""

from types import SimpleNamespace

from hooks.account.rotation.actions import RecordInterval
from tests.support.accounts.members import with_rotation
from tests.support.accounts.rotation import INTERVAL
from tests.support.builders import facts
from tests.support.tables import rows

START = 10 * INTERVAL
LATER = START + INTERVAL


@rows(
    ("recorded", "server_time", "expected"),
    {
        "controller is behind": ({"since": 1, "stamp": "v1"}, LATER, LATER),
        "server is behind": ({"since": 1, "stamp": "v1"}, START - INTERVAL, START),
        "rotation is turned on": ({}, LATER, START),
        "schedule is edited": ({"since": START, "stamp": "v2"}, LATER, START),
    },
)
def test_only_a_new_credential_starts_its_interval_later(recorded, server_time, expected):
    written = []
    slots = SimpleNamespace(
        server_time=lambda: server_time,
        record=lambda row, change: written.append(change(row.rotation)),
    )
    session = SimpleNamespace(accounts=lambda: SimpleNamespace(slots=slots))
    RecordInterval(START, "v2", INTERVAL)(facts(server=with_rotation(**recorded)).account, session)
    assert [each.since for each in written] == [expected]
