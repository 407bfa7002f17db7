"""An idle sync of a PostgreSQLLogin, which reads its privileges, compared with its Tenant's.

A Custom login is compared with a ReadOnly one.
"""

from __future__ import annotations

from functools import partial

from bench.client import Call, Client
from bench.results import Result, Series, alternate, compare
from bench.testbed import API_VERSION, Testbed, encode
from bench.write_counters import WriteCounters
from hooks.core import manifests
from hooks.core.manifests import Manifest
from metalocal.cluster.kinds import Kind

LOGINS = Kind(API_VERSION, "PostgreSQLLogin", "postgresqllogins", namespaced=True)
Key = tuple[Kind, str, str]
"""The kind, namespace and name of an object."""
FEW_TABLES = 100
MAX_RATIO = 2.0
MAX_SECONDS = 0.5

# The most work for the query: each table is looked up by name, and because there is a sequence
# outside the list, the column defaults of each are read.
GRANTS = [
    {"schema": "public", "access": "ReadWrite"},
    {"schema": "public", "tables": [f"t{number + 1}" for number in range(FEW_TABLES)]},
]


def measure(testbed: Testbed, tenant: Manifest, times: int, many_tables: int) -> list[Result]:
    """Sync a login over HTTP, with few tables in its database and then with many."""
    login = _create_login(testbed, tenant, "reader")
    _create_tables(testbed, tenant, 0, FEW_TABLES)
    few, of_tenant, written = _idle(testbed, times, _call(testbed, login), testbed.call(tenant))
    custom = _create_login(testbed, tenant, "custom", access="Custom", grants=GRANTS)
    name = manifests.name(tenant)
    unlisted = "CREATE SCHEMA unlisted CREATE SEQUENCE s"
    testbed.sandbox.postgres.sql(f"SET ROLE {name}; {unlisted}", database=name)
    _create_tables(testbed, tenant, FEW_TABLES, many_tables)
    calls = _call(testbed, login), _call(testbed, custom)
    many, of_custom, also_written = _idle(testbed, times // 10, *calls)
    written += also_written
    return [
        compare(f"idle sync, {FEW_TABLES} tables: login / Tenant", few, of_tenant, MAX_RATIO),
        Result(
            f"idle sync of a login, {many_tables} tables",
            str(many),
            target=f"< {MAX_SECONDS} s",
            met=many.median < MAX_SECONDS,
        ),
        compare(f"idle sync, {many_tables} tables: Custom / ReadOnly", of_custom, many, MAX_RATIO),
        Result(
            "writes anywhere in a login's idle syncs", str(written), target="0", met=not written
        ),
    ]


def _create_tables(testbed: Testbed, tenant: Manifest, existing: int, total: int) -> None:
    """Create tables with a sequence and an index each, as the owner."""
    name = manifests.name(tenant)
    testbed.sandbox.postgres.sql(
        f"DO $$ BEGIN SET ROLE {name}; FOR i IN {existing + 1}..{total} LOOP"
        " EXECUTE format('CREATE TABLE t%s (id serial PRIMARY KEY, a int, b int)', i); COMMIT;"
        " END LOOP; END $$",
        database=name,
    )


def _create_login(testbed: Testbed, tenant: Manifest, name: str, **spec: object) -> Key:
    """Create a login, and sync it until it is Ready."""
    sandbox, namespace = testbed.sandbox, manifests.namespace(tenant)
    sandbox.cluster.create(
        {
            "apiVersion": API_VERSION,
            "kind": LOGINS.kind,
            "metadata": {"name": name, "namespace": namespace},
            "spec": {"tenantRef": manifests.name(tenant), **spec},
        }
    )
    for _ in range(4):
        sandbox.runner.sync(LOGINS, namespace, name)
        sandbox.projector.reconcile_all()
    return LOGINS, namespace, name


def _call(testbed: Testbed, login: Key) -> Call:
    """Return the sync request of a login that is Ready and has its privileges."""
    testbed.sandbox.runner.sync(*login)
    parent = testbed.sandbox.cluster.get(*login) or {}
    assert [each["status"] for each in parent["status"]["conditions"]] == ["True", "True"], parent
    request = testbed.hook_request(parent) | {"parent": parent, "related": {}}
    return Call("/login/sync", encode(request))


def _idle(testbed: Testbed, times: int, *calls: Call) -> tuple[Series, Series, int]:
    """Return the durations of two calls, and the number of writes of them and of every login."""
    sandbox = testbed.sandbox
    client, before = Client(sandbox.connection), WriteCounters.of(testbed)
    first, second = alternate(times, *(partial(client.timed, call) for call in calls))
    client.close()
    for login in sandbox.cluster.list(LOGINS):
        sandbox.runner.sync(LOGINS, manifests.namespace(login), manifests.name(login))
    return first, second, WriteCounters.of(testbed).since(before)
