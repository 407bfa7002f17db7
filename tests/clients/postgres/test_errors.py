"""Which errors count as those of a trigger."""

import pytest

from hooks.clients.postgres.errors import has_stored_function, lockout_fix, of_login
from tests.support.postgres.sqlstates import DENIED
from tests.support.tables import rows

OWN_BLOCK = 'SQL statement "GRANT ALL ON FUNCTION f() TO r"\nPL/pgSQL function inline_code_block'


@rows(
    ("context", "expected"),
    {
        "none": ("", False),
        "own DO block": (OWN_BLOCK, False),
        "row lock": ('while locking tuple (0,1) in relation "tenant"', False),
        "trigger": ("PL/pgSQL function public.note() line 1 at RAISE", True),
        "trigger in own DO block": (f"PL/pgSQL function note() line 1\n{OWN_BLOCK}", True),
        "localized": ("PL/pgSQL-Funktion note() Zeile 1 bei RAISE", True),
        "other language": ('PL/Perl function "note"', True),
    },
)
def test_stored_function_is_recognized_in_the_context(context, expected):
    assert has_stored_function(context) is expected


@pytest.mark.parametrize(
    ("raised_by", "is_advised"), [("CheckMyDatabase", True), ("aclcheck_error", False)]
)
def test_grant_connect_is_advised_only_if_that_privilege_is_missing(raised_by, is_advised):
    fix = lockout_fix(of_login(DENIED, raised_by), "orders", "orders")
    assert ("GRANT CONNECT" in fix) is is_advised
