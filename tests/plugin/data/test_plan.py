"""The decisions of a restore, and its parsers."""

from dataclasses import replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from hooks.plugin.data import plan, privileges
from hooks.plugin.data.archive import Archive
from hooks.plugin.data.database import Database
from hooks.plugin.data.entries import Entry, parse_script, quote
from hooks.plugin.kubectl import Failure
from tests.support.tables import rows

TARGET = Database(
    role="new",
    owner="new",
    contents=[],
    schemas={"public": True},
    extensions={},
    own_extensions=[],
    available={"postgis": False},
    grantees=["reader"],
    defaults=[["reader", "TABLES", "SELECT"]],
    settings=[],
    search_path='"$user", public',
    encoding="UTF8",
    locale="en_US.utf8",
    locks=6400,
)
SOURCE = Entry("1", "DATABASE", "", statements=("ALTER DATABASE d OWNER TO old",))
DEFAULT = "ALTER DEFAULT PRIVILEGES FOR ROLE old GRANT {} ON TABLES  TO reader"


def planned(kind, *statements, access="ReadOnly", title="", **target):
    entries = SOURCE, Entry("2", "RELATION", ""), Entry("3", kind, title, ("2",), statements)
    return plan.build(Archive(entries), replace(TARGET, **target), {"reader": access}, {})


@rows(
    ("statement", "expected"),
    {
        "owner": ("REVOKE ALL ON TABLE s.t FROM old", ['REVOKE ALL ON TABLE s.t FROM "new";']),
        "PUBLIC": (
            "GRANT SELECT ON TABLE s.t TO PUBLIC",
            ['GRANT SELECT ON TABLE s.t TO "public";'],
        ),
        "role named PUBLIC": ('GRANT SELECT ON TABLE s.t TO "PUBLIC"', []),
        "another role": ("GRANT SELECT ON TABLE s.t TO other", []),
        "CREATE": ("GRANT CREATE ON SCHEMA s TO PUBLIC", []),
        "ALL": ("GRANT ALL ON SCHEMA s TO PUBLIC", ['GRANT USAGE ON SCHEMA s TO "public";']),
        "foreign default": (
            "ALTER DEFAULT PRIVILEGES FOR ROLE x GRANT ALL ON TABLES TO PUBLIC",
            [],
        ),
    },
)
def test_grant_is_translated(statement, expected):
    assert planned("ACL", statement).after == expected


@rows(
    ("access", "default", "is_kept"),
    {
        "same access": ("ReadOnly", "SELECT", True),
        "was ReadWrite": ("ReadOnly", "SELECT,INSERT,DELETE,UPDATE", False),
        "Custom": ("Custom", "SELECT", False),
    },
)
def test_login_keeps_its_grants_only_with_the_same_access(access, default, is_kept):
    grant = 'GRANT INSERT ON TABLE s.t TO "reader"'
    after = planned("ACL", grant, DEFAULT.format(default), access=access).after
    assert (f"{grant};" in after) is is_kept


@rows(
    ("kind", "statement", "is_lost"),
    {
        "user mapping": ("USER MAPPING", "", True),
        "subscription": ("SUBSCRIPTION", "", True),
        "event trigger": ("EVENT TRIGGER", "", True),
        "all tables": ("PUBLICATION", "CREATE PUBLICATION p FOR ALL TABLES", True),
        "only so named": ("PUBLICATION", 'CREATE PUBLICATION "p FOR ALL TABLES" WITH ()', False),
        "schema of the role": ("SCHEMA", "CREATE SCHEMA old", True),
        "setting": ("DATABASE PROPERTIES", "ALTER ROLE old IN DATABASE d SET jit TO 'off'", True),
        "of a login": ("DATABASE PROPERTIES", "ALTER ROLE x IN DATABASE d SET jit TO 'off'", False),
        "locale": ("DATABASE", "CREATE DATABASE d WITH LOCALE = 'C'", True),
        "its spelling": ("DATABASE", "CREATE DATABASE d WITH LOCALE = 'en_US.UTF-8'", False),
    },
)
def test_change_of_behaviour_needs_the_flag(kind, statement, is_lost):
    assert bool(planned(kind, statement).losses) is is_lost


@rows(
    ("name", "installed", "message"),
    {
        "unavailable": ("vector", {}, "the server lacks"),
        "untrusted": ("postgis", {}, 'run CREATE EXTENSION "postgis"'),
        "elsewhere": ("postgis", {"postgis": "gis"}, 'run DROP EXTENSION "postgis"; CREATE'),
    },
)
def test_extension_that_the_role_cannot_install_is_refused(name, installed, message):
    statement = f"CREATE EXTENSION IF NOT EXISTS {name} WITH SCHEMA public"
    with pytest.raises(Failure, match=message):
        planned("EXTENSION", statement, extensions=installed)


def test_unknown_statement_is_refused():
    with pytest.raises(Failure, match="cannot be translated"):
        planned("ACL", "GRANT other TO old")


PIECES = st.sampled_from([*"\"';\\\n\r -a", " TO ", " ON ", "-- TOC entry 9 ", " USING ("])
NAMES = st.lists(PIECES, min_size=1, max_size=8).map("".join)


@settings(max_examples=100)
@given(NAMES, NAMES)
def test_any_name_stays_text(name, role):
    table = f"{quote(name)}.{quote(name)}"
    grant = f"GRANT SELECT({quote(name)}) ON TABLE {table} TO {quote(role)};"
    head = f"CREATE POLICY {quote(name)} ON {table} TO"
    found, _ = parse_script(f"-- TOC entry 1 (\n{grant}\n-- TOC entry 2 (\n{head} {quote(role)};\n")
    acl, policy = (Entry(id_, "", "", statements=tuple(each)) for id_, each in found.items())
    assert list(map(str, privileges.grants_of(acl))) == [grant]
    assert list(privileges.policies([policy], {role: "new"})) == [f'{head} "new";']


@rows(
    ("name", "target", "is_replaced"),
    {
        "own": ("app", {"schemas": {"app": True}}, True),
        "another role's": ("app", {"schemas": {"app": False}}, False),
        "public": ("public", {}, False),
        "of an extension": ("app", {"schemas": {"app": True}, "extensions": {"x": "app"}}, False),
    },
)
def test_existing_schema_is_replaced_only_if_that_loses_nothing(name, target, is_replaced):
    found = planned("SCHEMA", f"CREATE SCHEMA {name}", **target)
    assert (f'DROP SCHEMA "{name}";' in found.before) is is_replaced
    assert any(each.kind == "SCHEMA" for each in found.objects) is is_replaced


def test_installed_extension_is_not_created_again():
    statement = "CREATE EXTENSION IF NOT EXISTS postgis WITH SCHEMA public"
    found = planned("EXTENSION", statement, extensions={"postgis": "public"})
    assert [each.kind for each in found.objects] == ["RELATION"]


@rows(
    ("kind", "statement", "has_rows", "is_lost"),
    {
        "rows": ("TABLE DATA", "", True, True),
        "no rows": ("TABLE DATA", "", False, False),
        "revoke": ("ACL", "REVOKE ALL ON FUNCTION s.f() FROM PUBLIC", False, True),
        "grant": ("ACL", "GRANT ALL ON FUNCTION s.f() TO reader", False, False),
    },
)
def test_part_of_an_object_that_the_role_will_not_own(kind, statement, has_rows, is_lost):
    entries = SOURCE, Entry("3", kind, "", ("2",), (statement,))
    archive = Archive(entries, extension_rows=frozenset({"3"} if has_rows else ()))
    found = plan.build(archive, TARGET, {"reader": "ReadOnly"}, {})
    assert bool(found.losses) is is_lost
    assert found.objects == []
