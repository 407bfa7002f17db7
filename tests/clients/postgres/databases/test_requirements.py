"""The order in which extensions are installed."""

from hooks.clients import Available
from hooks.clients.postgres.databases.requirements import with_required
from tests.support.tables import rows


@rows(
    ("listed", "requires", "expected"),
    {
        "as-listed": ("ba", {"a": "", "b": "", "c": ""}, "ba"),
        "indirect": ("a", {"a": "b", "b": "c", "c": ""}, "cba"),
        "shared-and-listed": ("abc", {"a": "c", "b": "c", "c": ""}, "cab"),
        "not-offered": ("ax", {"a": "y"}, "a"),
        "circular": ("a", {"a": "b", "b": "a"}, "ba"),
    },
)
def test_extension_follows_those_that_it_requires(listed, requires, expected):
    offered = [Available(name, by_owner=True, requires=tuple(requires[name])) for name in requires]
    assert [each.name for each in with_required(listed, offered)] == list(expected)
