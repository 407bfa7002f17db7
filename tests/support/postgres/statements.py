"""Run a test's code after each statement of the controller."""

from psycopg import sql

from hooks.clients.postgres.connecting.connection import PostgresConnection


def after_each_statement(monkeypatch, callback):
    """Call `callback(text, cursor)` once a statement was executed, or sent in a pipeline."""
    execute = PostgresConnection.execute

    def observed(connection, query, *arguments, **options):
        cursor = execute(connection, query, *arguments, **options)
        text = query.as_string(connection) if isinstance(query, sql.Composable) else query
        callback(text.decode() if isinstance(text, bytes) else text, cursor)
        return cursor

    monkeypatch.setattr(PostgresConnection, "execute", observed)
