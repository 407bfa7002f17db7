"""The decision on a login that the cluster's list lacks."""

from dataclasses import replace

from hooks.clients import Secret
from hooks.clients.postgres.values import ClusterRecord
from hooks.core.errors import Blocked, Denied, OutOfTime, Unavailable
from hooks.instance.deleted_logins import Failures, Treatment, UnlistedLogin, decide
from tests.support.accounts.members import MEMBER, members
from tests.support.builders import ROLE, ROW
from tests.support.tables import rows

INSTANCE = ROW.instance_uid
SEEN = replace(ROW, cluster=ROW.sighting(INSTANCE))
BEGUN = replace(SEEN, cluster=replace(SEEN.cluster, closed=frozenset({ROW.role})))
DELETED = UnlistedLogin(SEEN, members(), live_uid="", secret=None)
OWNED = Secret("reader-login", "secret-1", "external-secret-1", {})
DETACHED = replace(OWNED, controller_uid=None)
FORBIDDEN = Denied("Kubernetes", "forbidden", code="403")
LOCKED = replace(MEMBER, role=replace(ROLE, can_login=False))


def original(member, **slots):
    return members(**{ROW.role: member}, **slots)


@rows(
    ("changes", "expected"),
    {
        "deleted": ({}, Treatment.CLOSE),
        "recreated": ({"live_uid": "another", "secret": OWNED}, Treatment.CLOSE),
        "missing from a stale list": ({"live_uid": ROW.uid}, Treatment.IGNORE),
        "unreadable": ({"live_uid": FORBIDDEN}, FORBIDDEN),
        "never seen": ({"row": ROW}, Treatment.IGNORE),
        "adopted by another login": ({"row": replace(SEEN, uid="another")}, Treatment.IGNORE),
        "moved to another Instance": (
            {"row": replace(SEEN, instance_uid="other")},
            Treatment.IGNORE,
        ),
        "seen in another cluster": (
            {"row": replace(ROW, cluster=ClusterRecord(f"{ROW.uid} other"))},
            Treatment.IGNORE,
        ),
        "another OID": (
            {"members": original(replace(MEMBER, is_recorded=False))},
            Treatment.IGNORE,
        ),
        "detached": ({"secret": DETACHED}, Treatment.SPARE),
        "unreadable Secret": ({"secret": FORBIDDEN}, FORBIDDEN),
        "locked by hand": ({"members": original(LOCKED), "secret": FORBIDDEN}, Treatment.SPARE),
        "locked, with a session": (
            {"members": original(replace(LOCKED, has_sessions=True))},
            Treatment.CLOSE,
        ),
        "locked, with an open slot": ({"members": original(LOCKED, slot=MEMBER)}, Treatment.CLOSE),
        "interrupted": ({"row": BEGUN, "members": original(LOCKED)}, Treatment.CLOSE),
        "interrupted, and back": ({"row": BEGUN, "live_uid": ROW.uid}, Treatment.IGNORE),
    },
)
def test_only_a_verified_deletion_closes_a_login(changes, expected):
    assert decide(replace(DELETED, **changes), INSTANCE) == expected


@rows(
    ("changes", "is_recorded"),
    {
        "of the live Instance": ({}, True),
        "of another Instance": ({"instance_uid": "other"}, False),
        "without the column": ({"is_migrated": False}, False),
    },
)
def test_cluster_is_recorded_only_in_a_row_of_the_live_instance(changes, is_recorded):
    assert (replace(ROW, **changes).sighting(INSTANCE) is not None) == is_recorded


@rows(
    ("error", "is_unfinished"),
    {
        "outage": (Unavailable("Kubernetes", "timed out"), True),
        "out of time": (OutOfTime("PostgreSQL", "no time is left"), True),
        "forbidden": (FORBIDDEN, False),
        "blocked": (Blocked("PostgreSQL", "a lock is held"), False),
    },
)
def test_only_a_passing_failure_leaves_a_sync_request_pending(error, is_unfinished):
    assert Failures({"PostgreSQLLogin team-a/reader": error}).is_unfinished == is_unfinished
