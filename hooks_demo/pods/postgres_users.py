"""The roles, databases and schemas that PGO creates for a PostgresCluster's `spec.users`."""

import contextlib
from collections.abc import Iterator

import psycopg
from psycopg import sql

from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks_demo.servers.postgres import PostgresServer

_AUTO_CREATE_SCHEMA = "postgres-operator.crunchydata.com/autoCreateUserSchema"
_RESERVED_SCHEMAS = ("public", "pgbouncer", "monitor")


def create_users(server: PostgresServer, cluster: Manifest) -> None:
    """Create each user's role and databases, and if requested its schema in each of them."""
    for user, databases in _users(cluster):
        _try(server, "CREATE ROLE {} LOGIN", user)
        for database in databases:
            _try(server, "CREATE DATABASE {}", database)
            _try(server, "GRANT ALL ON DATABASE {} TO {}", database, user)
            if gets_schema(cluster, user):
                _try(server, "CREATE SCHEMA AUTHORIZATION {}", user, database=database)


def gets_schema(cluster: Manifest, user: str) -> bool:
    """Return whether PGO creates a schema that is named after the user."""
    is_requested = manifests.annotations(cluster).get(_AUTO_CREATE_SCHEMA, "").lower() == "true"
    return is_requested and user not in _RESERVED_SCHEMAS


def _users(cluster: Manifest) -> Iterator[tuple[str, list[str]]]:
    """Yield each user with its databases; by default, one of each named after the cluster."""
    name = manifests.name(cluster)
    given = cluster["spec"].get("users")
    users = given if isinstance(given, list) else [{"name": name, "databases": [name]}]
    for user in users:
        if isinstance(user, dict) and user.get("name"):
            databases = user.get("databases")
            names = list(map(str, databases)) if isinstance(databases, list) else []
            yield str(user["name"]), names


def _try(server: PostgresServer, template: str, *names: str, database: str = "postgres") -> None:
    """Run a statement, unless its object exists, a name is invalid, or the database is closed."""
    statement = sql.SQL(template).format(*map(sql.Identifier, names))
    with contextlib.suppress(psycopg.ProgrammingError, psycopg.OperationalError):
        server.sql(statement, database=database)
