"""The estimate of a restore's locks, against those that it holds before its COMMIT."""

import pytest

from hooks.plugin.data import transaction
from tests.support.postgres_versions import NEWEST
from tests.support.tables import rows

pytestmark = [pytest.mark.exhaustive, pytest.mark.matrix]

HELD = (
    "SELECT count(DISTINCT (locktype, database, relation, classid, objid)) FROM pg_locks"
    " WHERE pid = pg_backend_pid();"
)
ORDINARY = """
    CREATE TYPE e# AS ENUM ('a');
    CREATE TABLE t# (id serial PRIMARY KEY, name text UNIQUE, state e# NOT NULL DEFAULT 'a');
    CREATE TABLE u# (id int REFERENCES t#, code varchar(20)); CREATE INDEX ON u# (id);
    CREATE VIEW v# AS TABLE t#; COMMENT ON TABLE t# IS 'a';
    CREATE FUNCTION f#() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN END';
    CREATE TRIGGER g AFTER INSERT ON t# EXECUTE FUNCTION f#()
"""


@pytest.fixture
def measure(team, monkeypatch, tmp_path):
    """Restore 40 copies of some objects, and return the estimate divided by the truth."""
    plans, commit, output = [], transaction.commit, tmp_path / "held"

    def record(workspace, plan, archive):
        plans.append(plan)
        commit(workspace, plan, archive)

    def measure(statements):
        team.prepare(*(statements.replace("#", str(number)) for number in range(1, 41)))
        counting = f"""sed 's/^COMMIT;$/{HELD} &/' | real "$@" -At -o {output}"""
        team.pods.wrap("psql", f'case $* in */null) {counting};; *) real "$@"; esac')
        team.restore()
        return plans[0].locks / int(output.read_text().split()[-1])

    monkeypatch.setattr(transaction, "commit", record)
    return measure


def test_estimate_for_an_ordinary_schema_is_close_on_the_newest_server(measure, version):
    ratio = measure(ORDINARY)
    assert ratio >= 1
    assert ratio <= 1.3 or version < NEWEST


@pytest.mark.variants("release")
@rows(
    "statements",
    {
        "partitions": """
            CREATE TABLE IF NOT EXISTS p (id int PRIMARY KEY) PARTITION BY LIST (id);
            CREATE TABLE p# PARTITION OF p FOR VALUES IN (#);
            CREATE TABLE r# (id int REFERENCES p) PARTITION BY LIST (id);
            CREATE TABLE s# PARTITION OF r# DEFAULT
        """,
        "large objects": """
            SELECT lo_create(#), lo_create(#00); COMMENT ON LARGE OBJECT # IS 'a';
            GRANT SELECT ON LARGE OBJECT #00 TO PUBLIC
        """,
        "materialized views": "CREATE MATERIALIZED VIEW m# AS SELECT 'a' a; CREATE INDEX ON m# (a)",
        "types": """
            CREATE TYPE r# AS RANGE (subtype = int); CREATE TYPE c# AS (a r#[]);
            CREATE DOMAIN d# AS c#[]; CREATE TABLE t# (a d#[]); CREATE TABLE u# () INHERITS (t#)
        """,
        "extensions": "CREATE EXTENSION IF NOT EXISTS btree_gist",
    },
)
def test_estimate_is_never_too_low(measure, statements):
    ratio = measure(statements)
    assert ratio >= 1
