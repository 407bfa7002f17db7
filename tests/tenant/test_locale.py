"""The encoding, locale and comment of a Tenant's database."""

import pytest

from tests.support.accounts.environment import NOTHING, major_version
from tests.support.results import Status

READY = Status("Ready", "the credentials in the Secret can log in to the database")


def create(env, **options):
    env.make_tenant()
    env.annotate(**options)
    env.settle()


def database(env):
    query = """
        SELECT pg_encoding_to_char(encoding), datcollate, datctype, oid
        FROM pg_database WHERE datname = %s
    """
    return env.postgres.sql(query, [env.name])


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({"encoding": "latin1", "locale": "c"}, ("LATIN1", "C", "C")),
        ({"encoding": "SQL_ASCII", "locale": "POSIX"}, ("SQL_ASCII", "C", "C")),
        ({"encoding": "utf-8", "locale": "C.UTF-8", "lc_collate": "C"}, ("UTF8", "C", "C.UTF-8")),
    ],
)
def test_locale_is_set_at_creation_and_later_mismatch_is_reported(env, options, expected):
    create(env, **options)
    assert env.status() == READY
    [created] = database(env)
    assert created[:3] == expected
    env.annotate(encoding="WIN1252", icu_locale="'")
    env.settle()
    reason, message = env.status()
    assert reason == "Ready"
    assert database(env) == [created]
    assert f"ENCODING '{expected[0]}' instead of 'WIN1252'" in message
    assert "icu-locale is invalid" in message


@pytest.mark.matrix
@pytest.mark.parametrize("tag", ["de_de", "zh-CN"])
def test_icu_locale_determines_sort_order(env, tag):
    create(env, icu_locale=f"{tag}-u-kn-true")
    status = env.status()
    if major_version(env) < 15:
        assert "requires PostgreSQL 15" in status.message
        return
    if not env.query_column("SELECT collname FROM pg_collation WHERE collname = 'de-x-icu'"):
        assert "does not have the ICU locale" in status.message  # a server built without ICU
        return
    assert status == READY
    query = "SELECT unnest(ARRAY['Z', 'ä10', 'ä9']) ORDER BY 1"
    assert env.query_column(query, database=env.name) == ["ä9", "ä10", "Z"]
    env.annotate(icu_locale=None, locale="C")
    env.settle()
    assert "LOCALE_PROVIDER 'icu' instead of 'libc'" in env.status().message


@pytest.mark.parametrize(
    "options",
    [{"encoding": "UTF16"}, {"locale": ""}, {"locale": "C'"}, {"lcoale": "C"}, {"collation": "C"}],
    ids=str,
)
def test_invalid_or_misspelt_annotation_creates_nothing(env, options):
    create(env, **options)
    reason, message = env.status()
    assert reason == "InvalidSpec"
    assert env.snapshot() == NOTHING
    assert f"database.ddupan.top/{min(options)} is" in message


@pytest.mark.matrix
def test_locale_rejected_by_server_can_be_corrected(env):
    env.make_tenant()
    for options, cause in (
        ({"icu_locale": "xx-YY"}, "ICU locale"),
        ({"icu_locale": None, "locale": "xx_YY.UTF-8"}, "does not have the locale"),
        ({"locale": "C.UTF-8", "encoding": "LATIN1"}, "does not fit the encoding"),
    ):
        env.annotate(**options)
        env.settle()
        assert cause in env.status().message
        assert database(env) == []
    env.annotate(locale="C")
    env.settle()
    assert env.status() == READY


def test_comment_is_set_only_on_new_database(env):
    env.create_ready_tenant()
    query = "SELECT shobj_description(oid, 'pg_database') FROM pg_database WHERE datname = %s"
    assert env.query_column(query, env.name) == ["made by database-hooks"]
    env.as_owner("COMMENT ON DATABASE {me} IS 'ours'", "GRANT CONNECT ON DATABASE {me} TO PUBLIC")
    env.settle()
    assert env.status() == READY
    assert env.query_column(query, env.name) == ["ours"]
