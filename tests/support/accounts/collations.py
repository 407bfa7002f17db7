"""Make a Tenant's database look as it does after an update of the server's collation library."""

from hooks.shared import manifests


def create_with_locale(env, **options):
    env.make_tenant()
    env.annotate(**options)
    env.settle()


def record_version(env, version):
    """Replace the database's recorded collation version, and return the actual one."""
    statement = """
        UPDATE pg_database SET datcollversion = %s WHERE datname = %s
        RETURNING pg_database_collation_actual_version(oid)
    """
    (actual,) = env.query_column(statement, version, env.name)
    return actual


def warning(env):
    return manifests.condition(env.tenant(), "Warning").get("message", "")
