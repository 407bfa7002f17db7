"""A changed lock timeout ends with its block, because a later request reuses the session."""

from contextlib import suppress

import pytest

from hooks.core.deadline import Deadline
from hooks.core.errors import Blocked, Unavailable


def lock_timeout(admin):
    return admin._connection.rows("SHOW lock_timeout")[0][0]  # noqa: SLF001


def test_lock_timeout_is_reset_also_after_an_error(admin):
    with suppress(Blocked), admin.lock_timeout(0.01):
        inside = lock_timeout(admin)
        raise Blocked("PostgreSQL", "another session holds a lock")

    assert inside == "10ms"
    assert lock_timeout(admin) == "3s"


def test_session_is_closed_if_there_is_no_time_for_the_reset(admin):
    with admin.lock_timeout(0.01):
        admin._connection.deadline = Deadline(0)  # noqa: SLF001

    with pytest.raises(Unavailable):
        admin.resume(Deadline())
