"""Nobody sees other rows than in the source, or the restore stops."""

import re
from dataclasses import replace

import pytest

from hooks.plugin.data.entries import Entry
from hooks.plugin.data.row_security import FLAG, Roles, assess
from tests.support.tables import rows

NOTES = (
    "CREATE TABLE notes AS SELECT n % 2 = 0 AS published FROM generate_series(1, 6) n",
    "ALTER TABLE notes ENABLE ROW LEVEL SECURITY",
)
VIEW_OF_ANOTHER_ROLE = (
    *NOTES,
    "CREATE POLICY visible ON notes USING (published); ALTER TABLE notes OWNER TO {me}",
    "CREATE ROLE {aside}; GRANT SELECT ON notes TO {aside}",
    "CREATE VIEW api AS TABLE notes; ALTER VIEW api OWNER TO {aside}",
)


@pytest.mark.exhaustive
@pytest.mark.matrix
def test_view_of_another_role_stops_the_restore_and_the_remedy_hides_the_rows(team, env):
    team.bring(*VIEW_OF_ANOTHER_ROLE, "CREATE MATERIALIZED VIEW cached AS TABLE api")

    refused = team.restore("--skip-unrestorable")
    contents = team.contents()
    ended = team.restore(FLAG)
    env.as_owner(refused.stderr.partition("run as the Tenant's role: ")[2])

    assert "VIEW public.api, which reads TABLE public.notes" in refused.stderr
    assert contents == []
    assert "warning: row security stops applying" in ended.stderr
    assert team.rows("TABLE api") == [(True,)] * 3
    assert team.rows("TABLE cached") == [(True,)] * 3


@pytest.mark.exhaustive
@pytest.mark.matrix
def test_owner_of_only_the_database_stops_the_restore_unless_it_becomes_a_login(team):
    team.bring(*NOTES, "CREATE POLICY visible ON notes TO {me} USING (published)")
    application = team.login("app", access="ReadWrite")

    refused = team.restore("--skip-unrestorable")
    ended = team.restore(f"--role {team.source}={team.target}_app")

    assert f"the role {team.source}, which becomes the Tenant's role" in refused.stderr
    assert ended.returncode == 0, ended.stderr
    assert team.rows("TABLE notes", application) == [(True,)] * 3


@pytest.mark.exhaustive
def test_view_that_reads_as_its_invoker_needs_no_flag(team):
    team.bring(*VIEW_OF_ANOTHER_ROLE, "ALTER VIEW api SET (security_invoker)")
    reader = team.login("reader")
    team.restore()
    assert team.rows("TABLE api", reader) == [(True,)] * 3


@pytest.mark.exhaustive
def test_view_on_a_forced_table_does_not_get_the_policy_of_the_tables_owner(team):
    team.bring(
        *VIEW_OF_ANOTHER_ROLE,
        "ALTER TABLE notes FORCE ROW LEVEL SECURITY",
        "CREATE POLICY everything ON notes TO {me} USING (true)",
    )
    application = team.login("app", access="ReadWrite")
    advised = re.search(r"--role \S+", team.restore().stderr)[0]
    team.restore(advised.replace("LOGIN", application.name))
    assert team.rows("TABLE api", application) == [(True,)] * 3
    assert team.rows("SELECT count(*) FROM notes", application) == [(6,)]


@pytest.mark.exhaustive
def test_view_whose_owner_has_a_policy_keeps_its_rows_after_the_remedies(team, env):
    team.bring(*VIEW_OF_ANOTHER_ROLE, "ALTER POLICY visible ON notes TO {aside}")
    refused = team.restore().stderr
    (advised,) = set(re.findall(r"--role \S+", refused))
    team.restore(f"{advised} {FLAG}")
    env.as_owner(refused.partition("run as the Tenant's role: ")[2])
    assert "binds the application's reads and writes" in refused
    assert team.rows("TABLE api") == [(True,)] * 3


@pytest.mark.exhaustive
def test_flag_alone_keeps_the_owners_rows_if_a_superuser_owned_the_database(team):
    team.bring(*NOTES, "ALTER TABLE notes OWNER TO {me}; ALTER DATABASE {me} OWNER TO postgres")
    refused = team.restore()
    team.restore(FLAG)
    assert re.search("(?s)postgres was a superuser.*flag alone is enough.*FORCE", refused.stderr)
    team.assert_documented("Row security would change", refused)
    assert team.rows("SELECT count(*) FROM notes") == [(6,)]


TABLE = Entry("1", "TABLE", "", statements=("CREATE TABLE s.t ()",), owner="app")
FORCED = replace(TABLE, statements=("ALTER TABLE ONLY s.t FORCE ROW LEVEL SECURITY",))
VIEW = Entry("2", "VIEW", "", ("1",), owner="api")
INVOKER = replace(VIEW, statements=("CREATE VIEW s.v WITH (security_invoker='true') AS",))
DEFINER = Entry("3", "FUNCTION", "", statements=("LANGUAGE sql SECURITY DEFINER",), owner="api")


def policy(role):
    return Entry(role, "POLICY", "", ("1",), (f"CREATE POLICY p ON s.t TO {role}",), part_of="1")


def lines(entries, **mapped):
    enabled = Entry("9", "ROW SECURITY", "", part_of="1")
    roles = Roles({"app": "new", **mapped}, "app", "new")
    return assess([*entries, enabled], roles, lambda _: set()).lines


@rows(
    ("entries", "is_bypassed"),
    {
        "view": ([TABLE, VIEW], True),
        "rule": ([TABLE, replace(VIEW, kind="RULE")], True),
        "the owner's view": ([TABLE, replace(VIEW, owner="app")], False),
        "view on another table": ([TABLE, replace(VIEW, parents=("7",))], False),
        "forced": ([FORCED, VIEW, DEFINER], False),
        "invoker": ([TABLE, INVOKER], False),
        "materialized invoker": (
            [TABLE, INVOKER, Entry("4", "MATERIALIZED VIEW", "", ("2",), owner="api")],
            True,
        ),
        "materialized function": (
            [TABLE, Entry("2", "FUNCTION", ""), Entry("4", "MATERIALIZED VIEW", "", ("2",))],
            True,
        ),
        "subquery of a policy": (
            [
                TABLE,
                replace(FORCED, id="5"),
                Entry("6", "ROW SECURITY", "", part_of="5"),
                replace(policy("PUBLIC"), part_of="5", parents=("5", "1")),
                replace(VIEW, parents=("5",)),
            ],
            True,
        ),
        "forced, with the same policies": ([FORCED, VIEW, policy("PUBLIC"), policy("x")], False),
        "forced, with the owner's policy": ([FORCED, DEFINER, policy("app")], True),
        "policy of pg_database_owner": ([FORCED, VIEW, policy("pg_database_owner")], True),
        "definer": ([TABLE, DEFINER], True),
        "the owner's definer": ([TABLE, replace(DEFINER, owner="app")], False),
        "only in a string": ([TABLE, replace(DEFINER, statements=("' SECURITY DEFINER'",))], False),
        "another role's table": ([replace(TABLE, owner="postgres")], True),
        "pg_database_owner": ([replace(TABLE, owner="pg_database_owner")], False),
    },
)
def test_bypass_needs_a_role_other_than_the_tables_owner(entries, is_bypassed):
    assert bool(lines(entries)) is is_bypassed


@rows(
    ("entries", "mapped", "remedy"),
    {
        "view of a login": ([TABLE, VIEW, policy("api")], {"api": "web"}, ["api=new", "FORCE"]),
        "forced already": ([FORCED, VIEW, policy("api")], {}, ["api=new", "app=LOGIN"]),
        "owner becomes a login": ([TABLE], {"app": "web"}, ["app=new"]),
        "shared login": ([TABLE, policy("a")], {"a": "web", "b": "web"}, ["a=LOGIN", "b=LOGIN"]),
        "forcing shows the owner's rows": ([TABLE, VIEW, policy("app")], {}, ["review"]),
        "forcing binds a definer": ([TABLE, VIEW, replace(DEFINER, owner="app")], {}, ["review"]),
        "two owners": ([FORCED, VIEW, replace(DEFINER, owner="x"), policy("x")], {}, ["review"]),
    },
)
def test_remedy_is_printed_only_if_it_keeps_the_rows(entries, mapped, remedy):
    printed = "\n".join(lines(entries, **mapped))
    assert re.findall(r"\w+=\w+|FORCE|review", printed) == remedy


OF_ANOTHER_ROLE = replace(TABLE, owner="x")
OWNERS_VIEW = replace(VIEW, owner="app")


@rows(
    ("entries", "mapped", "expected"),
    {
        "its sessions": ([OF_ANOTHER_ROLE], {}, ["flag alone"]),
        "its view": ([OF_ANOTHER_ROLE, OWNERS_VIEW], {}, ["flag alone"]),
        "also another role's view": ([OF_ANOTHER_ROLE, VIEW], {}, ["needed only"]),
        "its view is bound": ([FORCED, OWNERS_VIEW, policy("x")], {"x": "new"}, ["needed only"]),
        "only another role's view": ([TABLE, VIEW], {}, []),
        "it becomes a login": ([TABLE], {"app": "web"}, []),
    },
)
def test_flag_alone_is_advised_only_if_a_superuser_explains_each_change(entries, mapped, expected):
    printed = "\n".join(lines(entries, **mapped))
    assert re.findall("flag alone|needed only", printed) == expected
