"""The adapter for PostgreSQL servers, 13 and newer."""

from hooks.clients.postgres.servers import PostgresServers

__all__ = ["PostgresServers"]
