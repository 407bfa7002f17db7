"""The decisions of a restore, and its parsers."""

from dataclasses import replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from hooks.core.text import quote
from hooks.plugin.data import plan, privileges, transaction
from hooks.plugin.data.archive import Archive
from hooks.plugin.data.database import Database
from hooks.plugin.data.entries import Entry, complete, parse_contents, parse_script
from hooks.plugin.data.server_errors import last_error
from hooks.plugin.kubectl import Failure
from tests.support.docs.quotes import assert_quoted
from tests.support.postgres.sqlstates import CHECK_VIOLATION, DISK_FULL, UNDEFINED_FUNCTION
from tests.support.tables import rows
from tests.support.workspace import TROUBLESHOOTING

LOCALE = {"ENCODING": "UTF8", "LC_COLLATE": "en_US.utf8", "LC_CTYPE": "en_US.utf8"}
TARGET = Database(
    name="db",
    role="new",
    owner="new",
    administrators=["postgres", "admin"],
    contents=[],
    schemas={"public": True},
    extensions={},
    closed_schemas=[],
    own_extensions={},
    extension_tables=[],
    languages={"c": False, "sql": True, "plv8": True},
    wrappers=[],
    routines=[],
    built_in=["format", "="],
    public_privileges={},
    parameters=["jit"],
    available={"postgis": False, "citext": True, "plpython3u": False, "plv8": False},
    grantees=["reader"],
    defaults=[["reader", "TABLES", "SELECT"]],
    closes_functions=False,
    settings=[],
    search_path='"$user", public',
    locale=LOCALE,
    locks=6400,
)
SOURCE = Entry("1", "DATABASE", "", statements=("ALTER DATABASE d OWNER TO old",))
TABLE = Entry("2", "TABLE", "", schema="s", name="t")
DEFAULT = "ALTER DEFAULT PRIVILEGES FOR ROLE old GRANT {} ON TABLES  TO reader"


def of(*entries, access="ReadOnly", mapped=(), excluded=(), **target):
    archive = Archive((SOURCE, *entries))
    logins = {"reader": access}
    return plan.build(archive, replace(TARGET, **target), logins, dict(mapped), excluded)


def planned(kind, *statements, name="", **options):
    return of(TABLE, Entry("3", kind, "", ("2",), statements, name=name, part_of="2"), **options)


def single(kind, name, *statements, parents=(), schema="public"):
    return Entry(name, kind, "", parents, statements, schema, name)


def extension(name, schema="public", parents=()):
    statement = f"CREATE EXTENSION IF NOT EXISTS {name} WITH SCHEMA {schema}"
    return single("EXTENSION", name, statement, parents=parents, schema="")


def schema(name):
    return single("SCHEMA", name, f"CREATE SCHEMA {name}")


def setting(text, role=""):
    scope = role and f"ROLE {role} IN "
    return single("DATABASE PROPERTIES", "d", f"ALTER {scope}DATABASE d SET {text}")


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
    assert planned("ACL", statement).grants == expected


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
    after = planned("ACL", grant, DEFAULT.format(default), access=access).grants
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
    },
)
def test_change_of_behaviour_needs_the_flag(kind, statement, is_lost):
    assert bool(planned(kind, statement, name="old").losses) is is_lost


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
    assert message in planned("EXTENSION", statement, extensions=installed).problems[-1]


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
    statements, unmapped = privileges.policies([policy], {role: "new"})
    assert statements == [f'{head} "new";']
    assert unmapped == {}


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
    assert [each.kind for each in found.objects] == ["TABLE"]


@rows(
    ("kind", "statement", "has_rows", "is_lost"),
    {
        "rows": ("TABLE DATA", None, True, True),
        "no rows": ("TABLE DATA", None, False, False),
        "revoke": ("ACL", "REVOKE ALL ON FUNCTION s.f() FROM PUBLIC", False, True),
        "grant": ("ACL", "GRANT ALL ON FUNCTION s.f() TO reader", False, False),
    },
)
def test_part_of_an_object_that_the_role_will_not_own(kind, statement, has_rows, is_lost):
    entries = SOURCE, Entry("3", kind, "", ("2",), (statement,) if statement else ())
    archive = Archive(entries, extension_rows=frozenset({"3"} if has_rows else ()))
    found = plan.build(archive, TARGET, {"reader": "ReadOnly"}, {})
    assert bool(found.losses) is is_lost
    assert found.objects == []


@settings(max_examples=100)
@given(NAMES)
def test_any_function_body_stays_text(body):
    script = (
        "-- TOC entry 1 (\n-- Name: f(); Type: FUNCTION; Schema: a b; Owner: c d\n"
        f"CREATE FUNCTION AS $_$ $$ {body}$_$;\nALTER FUNCTION;\n"
    )
    (entry,) = complete(parse_contents("1; 1255 7 FUNCTION a b f() c d"), script)
    assert entry.statements == ("CREATE FUNCTION AS", "ALTER FUNCTION")
    assert str(entry) == "FUNCTION a b.f()"
    assert entry.owner == "c d"


@rows(
    ("on", "is_advised"),
    {
        "function": ('FUNCTION s."a;b"(x double precision[], s."T")', True),
        "second statement": ("TABLE t/*'*/ FROM x; SELECT 1 --'", False),
        "psql variable": ("FUNCTION f(:USER)", False),
        "line break": ('TABLE "a\nb"', False),
        "outside the database": ("TABLESPACE fast", False),
    },
)
def test_superuser_is_advised_only_a_plain_revoke(on, is_advised):
    (loss,) = of(single("ACL", "a", f"REVOKE ALL ON {on} FROM PUBLIC")).losses
    assert ("REVOKE" in loss) is is_advised


def test_superuser_is_never_advised_to_open_a_table_that_only_the_archive_names():
    entries = SOURCE, Entry("3", "TABLE DATA", "TABLE DATA pg_catalog pg_authid postgres")
    (loss,) = plan.build(Archive(entries, extension_rows=frozenset("3")), TARGET, {}, {}).losses
    assert "GRANT" not in loss


@rows(
    ("revoked", "held", "is_lost"),
    {
        "in effect": ("CREATE", ["USAGE"], False),
        "still held": ("CREATE", ["USAGE", "CREATE"], True),
        "partly": ("ALL", ["USAGE"], True),
    },
)
def test_revoke_that_is_in_effect_is_no_loss(revoked, held, is_lost):
    acl = single("ACL", "a", f'REVOKE {revoked} ON SCHEMA "s" FROM PUBLIC')
    assert bool(of(acl, public_privileges={"SCHEMA s": held}).losses) is is_lost


@rows(
    ("entry", "target", "path"),
    {
        "own name": (single("FUNCTION", "f(text)"), {}, ["public", "ext"]),
        "overload": (single("FUNCTION", "format(text)"), {}, []),
        "operator": (single("OPERATOR", "=(json, json)", schema="ext"), {}, []),
        "off the path": (single("FUNCTION", "format(text)", schema="app"), {}, ["public", "ext"]),
        "on the role's path": (
            single("FUNCTION", "format(text)", schema="app"),
            {"settings": [["new", "search_path=app"]]},
            [],
        ),
        "in the target": (TABLE, {"routines": [["public", "format(text)"]]}, []),
    },
)
def test_search_path_stays_empty_if_a_built_in_name_is_overloaded(entry, target, path):
    assert of(*CITEXT, COLUMN, APP, entry, **target).search_path == path


CITEXT = schema("ext"), extension("citext", "ext")
COLUMN = replace(TABLE, parents=("citext",))
APP = replace(schema("app"), owner="app")
RATE = single("FUNCTION", "rate()")
RATES = APP, RATE, replace(RATE, id="app.rate()", schema="app")


def searching(path):
    return {"settings": [["new", f"search_path={path}"]]}


@rows(
    ("entries", "target", "path"),
    {
        "in order": ([APP, *CITEXT, COLUMN], searching("app"), ["app", "public", "ext"]),
        "unused extension": (CITEXT, {}, ["public"]),
        "extension moves": (CITEXT, {"extensions": {"citext": "public"}}, ["public", "ext"]),
        "schema of the role": ([schema("new")], {}, ["new", "public"]),
        "empty": ([], searching('""'), ["public"]),
    },
)
def test_restore_searches_the_roles_path_and_the_needed_extensions(entries, target, path):
    assert of(*entries, **target).search_path == path


@rows("entries", {"with citext": [*CITEXT], "without": []})
def test_empty_path_needs_the_flag_only_with_citext(entries):
    losses = of(*entries, single("FUNCTION", "format(text)")).losses
    assert bool(losses) is bool(entries)


def test_overload_in_the_target_gets_no_option():
    (loss,) = of(*CITEXT, routines=[["public", "format(text)"]]).losses
    assert loss.endswith(": have public.format(text) renamed in this database")


@rows(
    ("entries", "is_assumed"),
    {"assumed": ([], True), "recorded": ([setting("search_path TO 'ext'")], False)},
)
def test_advice_says_whether_the_sources_path_is_assumed(entries, is_assumed):
    (loss,) = of(*CITEXT, COLUMN, *entries).losses
    assert ("only assumed" in loss) is is_assumed


@rows(
    ("entries", "options", "expected"),
    {
        "type off the path": ([*CITEXT, COLUMN], {}, 'search_path: ["public", "ext", "$user"]'),
        "extension moves": (
            CITEXT,
            {"extensions": {"citext": "public"}, "own_extensions": {"citext": 1}},
            "the schema ext on the search path of new",
        ),
        "unused extension": (CITEXT, {}, None),
        "on the path": ([*CITEXT, COLUMN], {"settings": [["", "search_path=public, ext"]]}, None),
        "off the source's too": ([*CITEXT, COLUMN, setting("search_path TO 'public'")], {}, None),
        "recorded path": ([APP, setting("search_path TO 'app'")], {}, "the schema app"),
        "schema of a mapped role": ([APP], {"mapped": {"app": "new"}}, '["app", "public"'),
        "mapped to a login": (
            [APP],
            {"mapped": {"app": "reader"}, "settings": [["new", "search_path=app"]]},
            "on the search path of reader",
        ),
        "unmapped": ([APP], {}, None),
        "other order": (
            [*RATES, setting("search_path TO 'app', 'public'")],
            searching("public, app"),
            'meaning of rate on the search path of new: add search_path: ["app", "public"]',
        ),
        "hidden by a new schema": (RATES, searching("app, public"), "other objects named rate."),
        "declared order is extended": (
            [APP, *CITEXT, COLUMN],
            searching("app, public"),
            'search_path: ["app", "public", "ext"]',
        ),
        "recorded beside an assumed path": (
            [*RATES, schema("eu"), setting("search_path TO 'eu'", "web")],
            {"mapped": {"web": "new"}, **searching("app, public")},
            'search_path: ["eu", "app", "public"]',
        ),
        "new schema hides nothing": ([APP, RATE], searching("app, public"), None),
        "new overload": (
            [
                APP,
                RATE,
                single("FUNCTION", "rate(integer)", schema="app"),
                setting("search_path TO 'public'"),
            ],
            searching("public, app"),
            'search_path: ["public"]',
        ),
        "without public": ([APP, RATE], searching("app"), "the schema public"),
        "without an empty public": ([APP], searching("app"), None),
        "conflict": (RATES, {"mapped": {"app": "new"}}, "need a review"),
        "owner becomes a login": (
            [APP, setting("search_path TO 'app'", "old")],
            {"mapped": {"old": "reader"}, "settings": [["reader", "search_path=app"]]},
            "the schema app on the search path of new",
        ),
        "setting of a mapped role": (
            [setting("jit TO 'off'", "app")],
            {"mapped": {"app": "reader"}},
            'run as reader: ALTER ROLE "reader" IN DATABASE "db" SET "jit"',
        ),
    },
)
def test_each_mapped_role_keeps_its_schemas_and_settings(entries, options, expected):
    losses = of(*entries, **options).losses
    assert [expected in each for each in losses] == ([True] if expected else [])


@rows(
    ("options", "here", "is_lost"),
    {
        "other": ("LOCALE = 'C'", {}, True),
        "spelling": ("LOCALE = 'en_US.UTF-8'", {}, False),
        "POSIX": ("LOCALE = 'POSIX'", {"LC_COLLATE": "C", "LC_CTYPE": "C"}, False),
        "encoding": ("LOCALE = 'en_US.utf8'", {"ENCODING": "LATIN1"}, True),
        "ctype": ("LC_COLLATE = 'en_US.utf8' LC_CTYPE = 'C'", {}, True),
        "ICU": ("LOCALE = 'en_US.utf8' ICU_LOCALE = 'en_US.utf8'", {}, True),
        "builtin": ("LOCALE = 'en_US.utf8' BUILTIN_LOCALE = 'C'", {"LC_COLLATE": "C"}, True),
        "collate under ICU": (
            "LOCALE = 'en_US.utf8' ICU_LOCALE = 'de'",
            {"ICU_LOCALE": "de", "LC_COLLATE": "C"},
            False,
        ),
        "rules": (
            "LOCALE = 'en_US.utf8' ICU_LOCALE = 'de' ICU_RULES = '&b<a'",
            {"ICU_LOCALE": "de"},
            True,
        ),
    },
)
def test_locale_is_equal_only_if_text_is_treated_alike(options, here, is_lost):
    created = f"CREATE DATABASE d WITH ENCODING = 'UTF8' {options}"
    assert bool(planned("DATABASE", created, locale=LOCALE | here).losses) is is_lost


@pytest.mark.parametrize("access", ["ReadOnly", "Custom"])
def test_function_that_a_login_loses_is_named(access):
    acl = "REVOKE ALL ON FUNCTION s.f() FROM PUBLIC", "GRANT ALL ON FUNCTION s.f() TO reader"
    found = planned("ACL", *acl, access=access)
    assert "EXECUTE for reader on FUNCTION s.f()" in "".join(found.notes)
    assert "reader" not in "".join(found.grants)


@rows(
    ("kind", "statement", "is_refused"),
    {
        "quoted C": ("FUNCTION", 'CREATE FUNCTION f()\n    LANGUAGE "c"', True),
        "untrusted": ("PROCEDURE", "CREATE PROCEDURE f()\n    LANGUAGE plpython3u", True),
        "trusted": ("FUNCTION", "CREATE FUNCTION f()\n    LANGUAGE plv8", False),
        "leakproof": ("FUNCTION", "CREATE FUNCTION f()\n    LANGUAGE sql LEAKPROOF", True),
        "in a name": ("FUNCTION", 'CREATE FUNCTION "\n LANGUAGE c"()\n    LANGUAGE sql', False),
        "files": ("SERVER", "CREATE SERVER s FOREIGN DATA WRAPPER file_fdw", True),
        "operator class": ("OPERATOR CLASS", "", True),
        "cast of an own type": ("CAST", "CREATE CAST (s.t AS text) WITH INOUT", False),
        "binary cast": ("CAST", "CREATE CAST (s.t AS text) WITHOUT FUNCTION", True),
    },
)
def test_object_for_superusers_is_refused(kind, statement, is_refused):
    assert bool(of(TABLE, single(kind, "x", statement, parents=("2",))).problems) is is_refused


POLICY = Entry(
    "4",
    "POLICY",
    "",
    ("2", "f()"),
    ("CREATE POLICY p ON s.t TO a, b",),
    "s",
    "p",
    part_of="2",
    table="t",
)
FUNCTION = single("FUNCTION", "f()")


def test_all_problems_are_reported_at_once():
    found = of(TABLE, POLICY, extension("vector"), setting("jit TO 'off'"), locks=1)
    expected = "extension vector", "role 'a'", "role 'b'", "locks", "setting jit"
    for text, line in zip(expected, [*found.problems, *found.losses], strict=True):
        assert text in line


def test_dependent_policy_is_named_without_an_option():
    (problem,) = of(FUNCTION, TABLE, POLICY, excluded=["FUNCTION public.f()"]).problems
    assert problem.endswith(": change POLICY p ON s.t in the source")


def test_policy_can_be_excluded_by_its_name():
    found = of(FUNCTION, TABLE, POLICY, excluded=["FUNCTION public.f()", "POLICY p ON s.t"])
    assert found.problems == []
    assert found.policies == []


@pytest.mark.parametrize("kind", ["ACL", "TABLE DATA", "ROW SECURITY"])
def test_property_of_an_object_cannot_be_excluded(kind):
    entry = Entry("3", kind, f"{kind} s.t", ("2",), schema="s", name="t", part_of="2")
    (warning,) = of(TABLE, entry, excluded=[f"{kind} s.t"]).warnings
    assert "the archive has no object" in warning


def test_role_that_matches_nothing_is_a_warning():
    found = of(APP, mapped={"app": "reader", "typo": "reader"})
    assert found.warnings == ["--role: the archive has no role typo"]


def test_long_list_of_harmless_omissions_is_summarized():
    found = of(*(Entry(f"c{n}", "COMMENT", str(n)) for n in range(100)))
    assert found.notes[0] == "left out: 0, 1, 2, 3, 4 and 95 more"


@rows(
    ("statement", "state", "has_option"),
    {
        "rows": ('COPY "s".t (a) FROM stdin', CHECK_VIOLATION, True),
        "full disk": ("COPY s.t (a) FROM stdin", DISK_FULL, False),
        "policy": ("CREATE POLICY p ON s.t", UNDEFINED_FUNCTION, False),
    },
)
def test_failed_statement_gets_an_option_only_for_its_object(statement, state, has_option):
    error = last_error(f"ERROR:  {state}: failed")
    advice = transaction.remedies(of(TABLE, POLICY), statement, error)
    assert ("--exclude" in "".join(advice)) is has_option


OVERLOAD = single("FUNCTION", "format(text)")
IN_C = single("FUNCTION", "c()", "CREATE FUNCTION public.c() RETURNS int\n    LANGUAGE c")
WITHOUT_ROWS = "pass --exclude 'TABLE s.t', which leaves out all rows of s.t too"


@rows(
    ("used", "options", "first_remedy"),
    {
        "overload": (OVERLOAD, {}, "rename public.format(text) in the source"),
        "function in C": (IN_C, {}, "replace it in the source"),
        "extension": (extension("absent"), {}, "ask the Instance's administrator for it"),
        "closed schema": (schema("s"), {"closed_schemas": ["s"]}, "change the source"),
        "excluded function": (
            IN_C,
            {"excluded": ["FUNCTION public.c()"]},
            "remove that dependency in the source",
        ),
    },
)
def test_excluding_a_table_is_offered_last_and_names_the_lost_rows(used, options, first_remedy):
    found = of(extension("citext"), used, replace(TABLE, parents=(used.id,)), **options)
    (advice,) = found.problems + found.losses
    assert f": {first_remedy}, or pass " in advice
    assert advice.endswith(WITHOUT_ROWS)


def test_option_for_a_failed_table_names_the_lost_rows():
    error = last_error(f"ERROR:  {CHECK_VIOLATION}: failed")
    advice, _note = transaction.remedies(of(TABLE), "COPY s.t (a) FROM stdin", error)
    assert advice.endswith(WITHOUT_ROWS)


LEGACY_STRINGS = ["standard_conforming_strings", "escape_string_warning"]


def test_column_option_of_a_newer_minor_release_advises_another_image():
    statement = "ALTER TABLE ONLY s.t ALTER COLUMN a SET (pg_attver=22161880)"
    error = last_error('ERROR:  22023: unrecognized parameter "pg_attver"')
    table = replace(TABLE, statements=(statement,))
    advice = "\n".join(transaction.remedies(of(table), statement, error))
    assert "--image" in advice
    assert "--exclude" not in advice
    assert_quoted(TROUBLESHOOTING, "The target does not know pg_attver", advice)


@rows(
    ("assignment", "parameters", "expected"),
    {
        "off before 19": ("standard_conforming_strings TO 'off'", LEGACY_STRINGS, "ALTER "),
        "off on 19": ("standard_conforming_strings TO 'off'", LEGACY_STRINGS[:1], "write E'...'"),
        "on on 19": ("standard_conforming_strings TO 'TRUE'", LEGACY_STRINGS[:1], ""),
        "warning before 19": ("escape_string_warning TO 'off'", LEGACY_STRINGS, "ALTER "),
        "warning on 19": ("escape_string_warning TO 'off'", LEGACY_STRINGS[:1], ""),
    },
)
def test_setting_is_advised_only_if_the_target_accepts_it(assignment, parameters, expected):
    losses = of(setting(assignment), parameters=parameters).losses
    assert [expected in each for each in losses] == ([True] if expected else [])
    assert ("ALTER " in "".join(losses)) == (expected == "ALTER ")


def test_legacy_string_literals_advise_another_dump():
    error = last_error("ERROR:  0A000: non-standard string literals are not supported")
    (advice,) = transaction.remedies(of(TABLE), "SET standard_conforming_strings = off", error)
    assert "dump again" in advice


def test_missing_setting_is_documented():
    (loss,) = of(setting("jit TO 'off'"), name="staging", role="staging").losses
    assert_quoted(TROUBLESHOOTING, "A setting of the source is missing", loss)


def test_function_that_uses_a_missing_object_is_advised_with_all_its_users():
    indexes = (single("INDEX", each, f"CREATE INDEX {each}", parents=("f()",)) for each in "ab")
    error = last_error(
        'ERROR:  42883: function public.g() does not exist\nCONTEXT:  SQL function "f"'
    )
    advice = "".join(transaction.remedies(of(FUNCTION, *indexes), "CREATE INDEX a", error))
    assert "--exclude 'INDEX public.b'" in advice
    assert "search path" not in advice


CLOSE = "REVOKE ALL ON FUNCTION public.f() FROM PUBLIC"
CLOSED = Entry("5", "ACL", "", statements=(CLOSE,), owner="app", part_of="f()")


@rows(
    ("entries", "options", "is_named"),
    {
        "owner becomes ReadOnly": ([FUNCTION, CLOSED], {}, True),
        "owner becomes ReadWrite": ([FUNCTION, CLOSED], {"access": "ReadWrite"}, False),
        "of an extension": (
            [single("ACL", "a", "GRANT ALL ON FUNCTION public.f() TO app")],
            {"access": "ReadWrite"},
            True,
        ),
    },
)
def test_function_is_named_only_if_the_mapped_role_loses_it(entries, options, is_named):
    notes = "".join(of(*entries, mapped={"app": "reader"}, **options).notes)
    assert ("EXECUTE for reader on FUNCTION public.f()" in notes) is is_named


BOUNCER = replace(schema("pgbouncer"), schema="", owner="admin")
GET_AUTH = Entry("f", "FUNCTION", "", (BOUNCER.id,), (), "pgbouncer", "get_auth(text)", "postgres")
USERS = Entry("t", "TABLE", "", (BOUNCER.id,), (), "pgbouncer", "users", "postgres")
CALLER = single("VIEW", "caller", parents=(GET_AUTH.id,))
AUDIT = extension("pgaudit")


@rows(
    ("entries", "options", "left_out"),
    {
        "unused": ([BOUNCER, GET_AUTH, AUDIT], {}, [AUDIT, BOUNCER, GET_AUTH]),
        "a team's function": ([BOUNCER, replace(GET_AUTH, owner="old")], {}, []),
        "another function": ([BOUNCER, replace(GET_AUTH, name="other()")], {}, []),
        "a table in the schema": ([BOUNCER, GET_AUTH, USERS], {}, [GET_AUTH]),
        "a table with a view's name": (
            [replace(USERS, schema="metric_helpers", name="table_bloat")],
            {},
            [],
        ),
        "needed by a view": ([BOUNCER, GET_AUTH, CALLER], {}, []),
        "needed by an excluded view": (
            [BOUNCER, GET_AUTH, CALLER],
            {"excluded": [str(CALLER)]},
            [BOUNCER, GET_AUTH],
        ),
        "installed extension": ([AUDIT], {"extensions": {"pgaudit": "public"}}, []),
        "installable extension": ([AUDIT], {"available": {"pgaudit": True}}, []),
    },
)
def test_operators_objects_are_left_out_unless_they_are_needed(entries, options, left_out):
    result = of(*entries, **options)
    prefix = "left out, because an operator creates them: "
    notes = [each.removeprefix(prefix) for each in result.notes if each.startswith(prefix)]
    listed = ", ".join(map(str, left_out))
    caution = "uses of an excluded object inside function bodies are not detected"
    assert notes == ([f"{listed}; {caution}"] if left_out else [])
    assert set(result.objects).isdisjoint(left_out)
    assert result.problems == []


def test_excluded_schema_of_an_operator_needs_no_option_for_its_function():
    result = of(BOUNCER, GET_AUTH, excluded=["SCHEMA pgbouncer"])
    assert result.problems == []
    assert result.objects == []
