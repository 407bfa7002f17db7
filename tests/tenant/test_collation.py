"""A Tenant warns of a stale collation version. The repair is in tests/plugin/data."""

import pytest

from hooks.clients import Database
from hooks.tenant.database import stale_collation
from tests.support.accounts.collations import create_with_locale, record_version, warning
from tests.support.accounts.environment import major_version
from tests.support.docs.pages import DOCS
from tests.support.docs.quotes import assert_quoted
from tests.support.tables import rows


def warning_for(recorded, actual):
    flags = {"allows_connections": True, "connection_limit": -1, "is_template": False}
    versions = {"recorded_collation_version": recorded, "actual_collation_version": actual}
    database = Database(1, 1, public_privileges=frozenset(), **flags, **versions)
    return stale_collation("orders", database)


@rows(
    ("recorded", "actual"),
    {
        "current": ("2.41", "2.41"),
        "none, as for C or before PostgreSQL 15": (None, None),
        "none recorded": (None, "2.41"),
        "a server without the library": ("153.120", None),
    },
)
def test_nothing_is_claimed_without_two_different_versions(recorded, actual):
    assert warning_for(recorded, actual) == ""


def test_warning_has_both_versions_and_no_statement():
    message = warning_for("2.31", "2.41")
    assert_quoted(DOCS / "guides/databases.md", "Rebuild the indexes", message)
    assert message.endswith("docs/guides/databases.md#rebuild-the-indexes")
    assert "REFRESH" not in message


@pytest.mark.matrix(since=17)  # conda-forge builds the earlier versions without ICU
def test_tenant_stays_ready_and_warns_until_the_version_is_refreshed(env):
    create_with_locale(env, icu_locale="de")
    env.create_ready_login()
    assert warning(env) == ""

    actual = record_version(env, "1.0")
    env.effects.clear()
    env.settle()
    env.settle_login()

    assert env.status().reason == "Ready"
    assert f"has collation version 1.0, but the server now has {actual}," in warning(env)
    assert "collation" not in env.status_of("reader").message
    assert env.effects == []

    env.as_owner("ALTER DATABASE {me} REFRESH COLLATION VERSION")
    env.settle()

    assert warning(env) == ""


@pytest.mark.matrix
@pytest.mark.exhaustive
def test_locale_c_has_no_warning(env):
    create_with_locale(env, locale="C")
    if major_version(env) >= 15:
        record_version(env, "1.0")
    env.settle()
    assert env.status().reason == "Ready"
    assert warning(env) == ""
