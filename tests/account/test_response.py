"""When an object retries after it found its lock held."""

from datetime import UTC, datetime, timedelta

import pytest

from hooks.account.response import busy
from hooks.core.conditions import format_time
from hooks.core.contract import Request

NOW = datetime(2000, 1, 1, tzinfo=UTC)


def delay(uid, status, age):
    since = format_time(NOW - timedelta(seconds=age))
    ready = {"type": "Ready", "status": status, "lastTransitionTime": since}
    return busy(Request({"metadata": {"uid": uid}, "status": {"conditions": [ready]}}), NOW).recheck


@pytest.mark.parametrize(("status", "age", "longest"), [("Unknown", 16, 16), ("False", 3600, 60)])
def test_logins_that_wait_for_one_lock_retry_at_different_times(status, age, longest):
    delays = {delay(f"login-{number}", status, age) for number in range(20)}
    assert len(delays) >= 15
    assert 2 <= min(delays) < longest / 2 < max(delays) <= longest
