"""PostgreSQL servers configured like those of managed providers.

Roles, owners, pg_hba.conf and the certificate are as a customer gets them. A provider's patches to
PostgreSQL itself are not simulated.
"""

import secrets
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from psycopg import sql

from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.postgres import HBA, Credentials, PostgresServer
from tests.support.providers.radius import RejectingRadius

FIRST = "first_admin"
"""The initial admin role of a customer."""

_ROLES = """
    CREATE ROLE {group};
    GRANT pg_signal_backend TO {group} WITH ADMIN OPTION;
    CREATE ROLE {first} LOGIN CREATEDB CREATEROLE;
    GRANT {group} TO {first} WITH ADMIN OPTION
"""


@dataclass(frozen=True, slots=True)
class Provider:
    """The characteristics of a provider.

    Attributes:
        title: its row in docs/guides/managed-services.md.
        host: the host name of a server.
        group: the group role of its admins.
        roles: other roles that its admins can grant.
        owner: the owner of the database postgres.
        owns: whether that role also owns template0 and the public schemas.
        moves: whether a failover changes the address, and the certificate has the host name.
    """

    title: str
    host: str
    group: str
    owner: str
    roles: tuple[str, ...] = ()
    owns: bool = False
    moves: bool = True


RDS = Provider(
    title="Amazon RDS and Aurora",
    host="orders-db.example.eu-central-1.rds.amazonaws.com",
    group="rds_superuser",
    owner=FIRST,
    roles=("rds_iam", "rds_extension", "rds_password"),
)
CLOUD_SQL = Provider(
    title="Google Cloud SQL and AlloyDB",
    host="orders-db.example.internal",
    group="cloudsqlsuperuser",
    owner="cloudsqlsuperuser",
    moves=False,
)
AZURE = Provider(
    title="Azure Database for PostgreSQL",
    host="orders-db.postgres.database.azure.com",
    group="azure_pg_admin",
    owner="azure_pg_admin",
    owns=True,
)


class ManagedServer(PostgresServer):
    """A server whose initial admin is not a superuser."""

    first: Credentials

    def fail_over(self, address: str) -> None:
        """Move the server to another address."""
        self.sql(f"ALTER SYSTEM SET listen_addresses = '{address}'")
        self.hostaddr = address
        self.restart()


@contextmanager
def managed(provider: Provider, directory: Path, authority: Authority) -> Iterator[ManagedServer]:
    """Start a server that is configured like this provider's."""
    named = {"dns": [provider.host]} if provider.moves else {"common_name": "project:orders-db"}
    with ExitStack() as stack:
        rules = (
            (stack.enter_context(RejectingRadius()).rule,) if "rds_iam" in provider.roles else ()
        )
        server = stack.enter_context(
            type("Server", (ManagedServer,), {"host": provider.host}).start(
                directory,
                authority,
                certificate=authority.issue(provider.group, **named),
                hba=(*rules, *HBA),
            )
        )
        _configure(server, provider)
        yield server


def _configure(server: ManagedServer, provider: Provider) -> None:
    names = {"group": sql.Identifier(provider.group), "first": sql.Identifier(FIRST)}
    server.sql(sql.SQL(_ROLES).format(**names))
    server.first = Credentials(FIRST, secrets.token_urlsafe(24))
    server.sql(f"ALTER ROLE {FIRST} PASSWORD '{server.first.password}'")
    for role in provider.roles:
        server.sql(f"CREATE ROLE {role}")
        if role != "rds_iam":  # its members can only log in with a token
            server.sql(f"GRANT {role} TO {FIRST} WITH ADMIN OPTION")
    server.sql(f"ALTER DATABASE postgres OWNER TO {provider.owner}")
    if provider.owns:
        server.sql("ALTER DATABASE template0 ALLOW_CONNECTIONS true")
        for database in ("template0", "postgres"):
            server.sql(f"ALTER SCHEMA public OWNER TO {provider.owner}", database=database)
        server.sql("ALTER DATABASE template0 ALLOW_CONNECTIONS false")
        server.sql(f"ALTER DATABASE template0 OWNER TO {provider.owner}")
