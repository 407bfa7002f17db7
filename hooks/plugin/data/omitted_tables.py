"""The tables that pg_dump omits without a warning, because they belong to an extension."""

from hooks.plugin.data import database, progress
from hooks.plugin.data.workspace import Workspace
from hooks.plugin.kubectl import Failure

# pg_dump keeps the rows of the tables in extconfig. A superuser's other tables are taken for the
# extension's own data, as those of PostGIS are, except that pgmq makes each queue a member.
# The tiger geocoder needs no superuser, so a Tenant's role owns its static tables.
# pg_relation_size waits for locks, and only CASE keeps it from being applied to unrelated tables.
# examples/check-move.sh has the same rule.
_OMITTED = """
    SELECT regexp_replace(format('%s of the extension %I', c.oid::regclass, extname),
        '[[:cntrl:]]', '?', 'g')
    FROM pg_class c JOIN pg_depend ON (classid, objid, deptype) = (c.tableoid, c.oid, 'e')
    JOIN pg_extension e ON e.oid = refobjid
    WHERE CASE WHEN relkind = 'r' AND c.oid <> ALL (coalesce(extconfig, '{}'))
        AND (extname = 'pgmq' OR relowner NOT IN (SELECT oid FROM pg_roles WHERE rolsuper))
        AND extname <> 'postgis_tiger_geocoder'
        THEN pg_relation_size(c.oid) > 0 END
    ORDER BY 1
"""


def describe(workspace: Workspace) -> list[str]:
    """Return a sentence for each such table that may have rows, or one on why that is unknown."""
    progress.stage("Looking for omitted tables")
    problem = "cannot check whether the archive lacks tables"
    try:
        tables = database.query(workspace, _OMITTED, problem=problem)
    except Failure as error:  # which must not discard the archive
        return [str(error)]
    return [f"the archive lacks the table {each}" for each in tables.splitlines()]
