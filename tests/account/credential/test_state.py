"""The state of a credential, and the values of rotate-now that are pending, as decision tables."""

from dataclasses import replace

from hooks.account.credential import tokens
from hooks.account.credential.refill import Outdated
from hooks.account.credential.state import CredentialState, classify
from hooks.clients import AccountRoles, Rotation
from tests.support.accounts.members import MEMBER, members, with_rotation
from tests.support.builders import CREDENTIAL, facts
from tests.support.tables import rows


def member(*, has_sessions=False, **role):
    return replace(MEMBER, role=replace(MEMBER.role, **role), has_sessions=has_sessions)


RETIRED = member(has_retired_password=True)
CLOSED = member(can_login=False)
LOCKED_OUT = {"record": Rotation(revoking="a"), "pending": ["a"], "roles": members(orders=RETIRED)}
WRITTEN = Rotation(revoked_before=CREDENTIAL.stamp)


def locked_out(**roles):
    return LOCKED_OUT | {"roles": members(**{"orders": RETIRED} | roles)}


@rows(
    ("changes", "expected"),
    {
        "nothing is known": ({}, "UNTESTED"),
        "logs in": ({"logs_in": True}, "ACCEPTED"),
        "written by the revocation": ({"record": WRITTEN}, "ACCEPTED"),
        "written after it": ({"record": Rotation(revoked_before="v0")}, "UNTESTED"),
        "repeated": ({"is_repeated": True}, "RETURNED"),
        "repeated, and logs in": ({"is_repeated": True, "logs_in": True}, "RETURNED"),
        "outdated": ({"version": Outdated(CREDENTIAL)}, "OUTDATED"),
        "outdated, and logs in": ({"version": Outdated(CREDENTIAL), "logs_in": True}, "OUTDATED"),
        "outdated and repeated": (
            {"version": Outdated(CREDENTIAL), "is_repeated": True},
            "OUTDATED",
        ),
        "unverified": ({"version": None}, "UNKNOWN"),
        "only the Secret logs in": ({"version": None, "logs_in": True}, "UNKNOWN"),
        "unverified and repeated": ({"version": None, "is_repeated": True}, "UNKNOWN"),
        "requested": ({"pending": ["a"]}, "REQUESTED"),
        "requested, and logs in": ({"pending": ["a"], "logs_in": True}, "REQUESTED"),
        "requested and unverified": ({"pending": ["a"], "version": None}, "REQUESTED"),
        "requested and repeated": ({"pending": ["a"], "is_repeated": True}, "REQUESTED"),
        "requested and outdated": (
            {"pending": ["a"], "version": Outdated(CREDENTIAL)},
            "REQUESTED",
        ),
        "locked out": (LOCKED_OUT, "LOCKED_OUT"),
        "locked out, without the vault": (LOCKED_OUT | {"version": None}, "LOCKED_OUT"),
        "locked out, with a closed slot": (locked_out(orders_a=CLOSED), "LOCKED_OUT"),
        "expired by hand": (locked_out(orders=member(expired=True)), "LOCKED_OUT"),
        "beside an unmanaged role": (
            locked_out(orders_a=replace(MEMBER, is_recorded=False)),
            "LOCKED_OUT",
        ),
        "closed without a record": (LOCKED_OUT | {"record": Rotation()}, "REQUESTED"),
        "a newer request": (LOCKED_OUT | {"pending": ["a", "b"]}, "REQUESTED"),
        "a slot is open": (locked_out(orders_a=MEMBER), "REQUESTED"),
        "a client is left": (locked_out(orders_a=replace(CLOSED, has_sessions=True)), "REQUESTED"),
        "only NOLOGIN by hand": (locked_out(orders=CLOSED), "REQUESTED"),
        "no roles were read": (LOCKED_OUT | {"roles": AccountRoles()}, "REQUESTED"),
        "retired without a request": ({"roles": members(orders=RETIRED)}, "UNTESTED"),
    },
)
def test_state(changes, expected):
    arguments = {"record": Rotation(), "pending": [], "roles": members(), "version": CREDENTIAL}
    arguments |= {"is_repeated": False, "logs_in": False}
    assert classify(**arguments | changes).name == expected


def test_only_a_revocation_withdraws_a_password():
    withdrawn = {each.name for each in CredentialState if each.is_withdrawn}
    assert withdrawn == {"REQUESTED", "LOCKED_OUT", "RETURNED"}


@rows(
    ("record", "requested", "undone", "expected"),
    {
        "none": (Rotation(), None, "", ()),
        "new": (Rotation(tokens=("a",)), "b", "", ("b",)),
        "handled": (Rotation(tokens=("a", "b")), "a", "", ()),
        "begun": (Rotation(revoking="a"), "a", "", ("a",)),
        "begun, and removed": (Rotation(revoking="a"), None, "", ("a",)),
        "begun, and replaced": (Rotation(revoking="a"), "b", "", ("a", "b")),
        "undone": (Rotation(), None, "a", ("a",)),
        "undone, and replaced": (Rotation(), "b", "a", ("a", "b")),
    },
)
def test_pending_tokens(record, requested, undone, expected):
    assert tokens.pending(record, requested, undone) == expected


FIRST = "v1 2026-01-01T00:00:00Z"
SECOND = "v2 2026-02-01T00:00:00Z"
RECREATED = "v1 2026-03-01T00:00:00Z"


@rows(
    ("record", "stamps", "expected"),
    {
        "from before the first revocation": ({}, [SECOND], "a"),
        "from before a later one": ({"accepted": SECOND}, ["v3 2026-02-02T00:00:00Z"], "a"),
        "the vault was restored too": ({}, [SECOND, FIRST], "a"),
        "the ExternalSecret was deleted": ({}, ["", SECOND], "a"),
        "the path was recreated since": ({"accepted": SECOND}, [RECREATED], "a"),
        "from after the revocation": ({"tokens": ("a",)}, [SECOND], ""),
        "adopted since, or the token is forgotten": ({"accepted": SECOND}, [SECOND], ""),
        "adopted since, with a new path": ({}, [RECREATED], ""),
        "nothing was read": ({}, [""], ""),
    },
)
def test_reported_token_is_undone_only_if_the_row_predates_it(record, stamps, expected):
    account = facts(server=with_rotation(**record)).account
    account = replace(account, previous=replace(account.previous, handled_token="a"))
    assert tokens.undone(account, stamps) == expected


def test_only_the_last_hundred_tokens_are_remembered():
    record = tokens.with_handled(Rotation(), map(str, range(101)))
    assert record.tokens == tuple(map(str, range(1, 101)))
