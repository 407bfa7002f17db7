"""Lets SIGINT interrupt the tests and their children, and ends a quick test that hangs."""

import signal
from contextlib import contextmanager

import pytest

from tests.support.tiers import TIERS

QUICK_SECONDS = 170
"""The limit for a test of the quick tier, unless the command line has --timeout."""


def pytest_configure():
    """A script's background job inherits an ignored SIGINT, and would pass that on."""
    signal.signal(signal.SIGINT, signal.default_int_handler)


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config, items):
    if config.getoption("timeout") is not None or config.getoption("matrix", default=False):
        return
    for item in items:
        if not any(map(item.get_closest_marker, (*TIERS, "timeout"))):
            item.add_marker(pytest.mark.timeout(QUICK_SECONDS))


@contextmanager
def outside_of_the_time_limit():
    """Stop the timer of pytest-timeout, and let it go on afterwards."""
    remaining, _ = signal.setitimer(signal.ITIMER_REAL, 0)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, remaining)
