"""Identify the objects that a spec lists, in the form in which `matching` finds them."""

from collections.abc import Iterator

from hooks.clients.postgres.connecting.connection import PostgresConnection
from hooks.clients.postgres.privileges import raw_names
from hooks.clients.postgres.privileges.access import Access


class Keys:
    """The keys of a spec's objects, for a session as it is now: they change when it becomes raw.

    A key is a name that can be sent even if the database's encoding cannot represent it. For
    example, the table `app.t` has the key `617070.74`.
    """

    def __init__(self, connection: PostgresConnection, access: Access) -> None:
        self._encoded = raw_names.of_spec(connection, _names(access))

    def of(self, *path: str) -> str:
        """Return the key of a listed object, given the parts of its qualified name."""
        return ".".join(self._encoded[name].hex() for name in path)


def _names(access: Access) -> Iterator[str]:
    for entry in access.entries:
        if entry.schema is not None:
            yield from (entry.schema, *(entry.tables or ()))
    for listed in access.columns:
        yield from (listed.schema, listed.table, *listed.columns)
    for each in access.functions:
        yield from (each.schema, *each.functions)
