"""The controller's session settings on every version."""

from __future__ import annotations

from tests.clients.postgres.test_session_settings import *  # noqa: F403  all of it
from tests.e2e.postgres.suits import CREATEROLE, Suits

SUITS = Suits(kinds=CREATEROLE)
