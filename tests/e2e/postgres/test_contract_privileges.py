"""The contract of a login's privileges on every version."""

from __future__ import annotations

from tests.clients.postgres import test_privileges as contract
from tests.clients.postgres.test_privileges import *  # noqa: F403  all of it
from tests.e2e.postgres.suits import CREATEROLE, Suits, only

SUITS = Suits(kinds=CREATEROLE)  # the owner does the work, whoever the admin role is

# Until 14 everybody may create in schema public, unless a superuser has closed it.
only(Suits(since=15))(
    contract.test_a_reader_reads_what_is_there_and_what_is_made_later_and_changes_nothing
)
