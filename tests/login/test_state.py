"""The state of a login's access, and what an attempt to narrow it records and ends."""

from dataclasses import replace

from hooks.clients import Access, Privileges
from hooks.clients.postgres.privileges.access import NO_ACCESS
from hooks.clients.postgres.privileges.applied import AppliedSpec
from hooks.clients.postgres.privileges.model import FunctionName, Grant, ObjectGroup
from hooks.login.edits import plan_withdrawal
from hooks.login.state import AccessState, classify, recorded_access
from tests.support.accounts.login_facts import OWN, spec
from tests.support.accounts.privileges import entry, functions
from tests.support.tables import rows

WITHDRAWING, WAITING, CHANGING, UNRECORDED, APPLIED = AccessState
READ_ONLY = Access.everywhere("ReadOnly")
READ_WRITE = Access.everywhere("ReadWrite")
SHORT = spec(access="Custom", grants=[entry("app", "a")]).access
LONG = spec(access="Custom", grants=[entry("app", "a", "b")]).access
CALLS = spec(
    access="Custom", grants=[entry("app", "a")], functionGrants=[functions("app", "f")]
).access

CLEAN = Privileges(OWN.role, OWN.database, "owner", SHORT, ())
INSERT = ObjectGroup("TABLE", {"t": 1}, "owner", frozenset(), (Grant("INSERT", OWN.role, "owner"),))
EXCESS = replace(CLEAN, groups=(INSERT,))
WIDER_DEFAULTS = replace(CLEAN, groups=(replace(INSERT, scope="default"),))


def row(level, access=None, **keys):
    applied = replace(AppliedSpec.of(access) if access else AppliedSpec(), **keys)
    return replace(OWN, access=level, applied=applied)


def may_call(name):
    return replace(CLEAN, granted_functions=(FunctionName("app", name),))


def state_of(found, access, privileges):
    return classify(found, recorded_access(found, access, privileges), access, OWN.rights_in)


TOO_MANY = replace(CLEAN, granted_functions=(FunctionName("app", "f"),) * 201)
ADOPTED = replace(row("ReadOnly"), rights_in=None)
UNMIGRATED = replace(row("Custom"), is_migrated=False)


@rows(
    ("found", "access", "privileges", "state"),
    {
        "the same level": (row("ReadOnly"), READ_ONLY, EXCESS, APPLIED),
        "the same list": (row("Custom", SHORT), SHORT, EXCESS, APPLIED),
        "a lower level": (row("ReadWrite"), READ_ONLY, CLEAN, WITHDRAWING),
        "a list after a level": (row("ReadOnly"), SHORT, CLEAN, WITHDRAWING),
        "a shorter list": (row("Custom", LONG), SHORT, CLEAN, WITHDRAWING),
        "a shorter list without a read": (row("Custom", LONG), SHORT, None, WITHDRAWING),
        "a level after functions": (row("Custom", CALLS), READ_WRITE, CLEAN, WITHDRAWING),
        "a wait for this spec": (row(None, LONG, waits_for=SHORT.digest), SHORT, CLEAN, WAITING),
        "a wait for another": (row(None, LONG, waits_for=CALLS.digest), SHORT, CLEAN, WITHDRAWING),
        "a reverted wait": (row(None, LONG, waits_for=SHORT.digest), LONG, CLEAN, CHANGING),
        "a higher level": (row("ReadOnly"), READ_WRITE, EXCESS, CHANGING),
        "a level after a list": (row("Custom", LONG), READ_ONLY, EXCESS, CHANGING),
        "an unfinished change": (row(None, SHORT), SHORT, CLEAN, CHANGING),
        "another database": (replace(row("ReadOnly"), rights_in=7), READ_ONLY, CLEAN, CHANGING),
        "no LOGIN yet": (replace(row("ReadWrite"), was_enabled=False), SHORT, None, CHANGING),
        "a longer list": (row("Custom", SHORT), LONG, EXCESS, UNRECORDED),
        "a reverted narrowing": (row("Custom", LONG, is_withdrawing=True), LONG, CLEAN, UNRECORDED),
        "first functions, as granted": (row("Custom", SHORT), CALLS, may_call("f"), UNRECORDED),
        "first functions, but others": (row("Custom", SHORT), CALLS, may_call("g"), WITHDRAWING),
        "first functions without a read": (row("Custom", SHORT), CALLS, None, WITHDRAWING),
        "first functions, but too many": (row("Custom", SHORT), CALLS, TOO_MANY, WITHDRAWING),
        "an adoption": (ADOPTED, READ_ONLY, EXCESS, CHANGING),
        "an adoption of a writer": (ADOPTED, READ_ONLY, WIDER_DEFAULTS, WITHDRAWING),
        "0.11.1, unedited": (row("Custom", digest=SHORT.digest), SHORT, EXCESS, UNRECORDED),
        "0.11.1, edited": (row("Custom", digest=LONG.digest), SHORT, CLEAN, WITHDRAWING),
        "0.11.1, widest": (row("Custom", digest=LONG.digest), READ_WRITE, EXCESS, CHANGING),
        "0.11.1, granting": (row(None, digest="ReadOnly"), READ_WRITE, CLEAN, CHANGING),
        "0.11.1, revoking": (
            row(None, digest="ReadOnly", only_revokes=True),
            READ_ONLY,
            CLEAN,
            WITHDRAWING,
        ),
        "0.11.0, as listed": (row("Custom"), SHORT, CLEAN, UNRECORDED),
        "0.11.0, with excess": (row("Custom"), SHORT, EXCESS, WITHDRAWING),
        "0.11.0, changing": (row(None), SHORT, CLEAN, WITHDRAWING),
        "no column, as listed": (UNMIGRATED, SHORT, CLEAN, APPLIED),
        "no column, with excess": (UNMIGRATED, SHORT, EXCESS, WITHDRAWING),
        "no column, changing": (replace(UNMIGRATED, access=None), SHORT, CLEAN, CHANGING),
    },
)
def test_state(found, access, privileges, state):
    assert state_of(found, access, privileges) is state


def attempt(found, access):
    recorded = recorded_access(found, access, EXCESS)
    state = state_of(found, access, EXCESS)
    return plan_withdrawal(state, found, recorded, access, changes_defaults=False)


@rows(
    ("found", "earlier"),
    {
        "a record": (row("Custom", LONG), LONG),
        "a retry": (row("Custom", LONG, is_withdrawing=True), LONG),
        "a wait": (row(None, LONG, waits_for=SHORT.digest), NO_ACCESS),
        "only a digest": (row("Custom", digest=LONG.digest), NO_ACCESS),
        "no record": (row("Custom"), NO_ACCESS),
    },
)
def test_what_transactions_may_hold_besides_the_attempts_revokes(found, earlier):
    assert attempt(found, SHORT).earlier == earlier


@rows("found", {"only a digest": row("Custom", digest=LONG.digest), "no record": row("Custom")})
def test_retry_without_a_record_counts_everything_but_does_not_store_that(found):
    begun = attempt(found, SHORT).begun
    retry = attempt(replace(found, applied=begun), SHORT)
    assert begun.access is None
    assert retry.earlier.includes(READ_WRITE)


@rows(
    ("found", "access", "levels"),
    {
        "a shorter list": (row("Custom", LONG), SHORT, ("Custom", "Custom")),
        "a list after a level": (row("ReadWrite"), SHORT, (None, None)),
        "ReadOnly after ReadWrite": (row("ReadWrite"), READ_ONLY, (None, "ReadOnly")),
        "its retry": (row(None, READ_WRITE, only_revokes=True), READ_ONLY, (None, "ReadOnly")),
        "ReadOnly after another change": (row(None, READ_WRITE), READ_ONLY, (None, None)),
    },
)
def test_level_during_and_after_a_withdrawal(found, access, levels):
    withdrawal = attempt(found, access)
    assert (withdrawal.name, withdrawal.final_name) == levels
