"""An idle sync of a PostgreSQLLogin, which reads its privileges, compared with its Tenant's."""

from __future__ import annotations

from functools import partial

from bench.client import Call, Client
from bench.figures import Figure, Series, compared, in_turn
from bench.stage import API_VERSION, Stage, encoded
from bench.traces import Traces
from hooks.core import manifests
from hooks.core.manifests import Manifest
from metalocal.cluster.kinds import Kind

LOGINS = Kind(API_VERSION, "PostgreSQLLogin", "postgresqllogins", namespaced=True)
FEW_TABLES = 100
MAX_RATIO = 2.0
MAX_SECONDS = 0.5


def measure(stage: Stage, tenant: Manifest, times: int, many_tables: int) -> list[Figure]:
    """Sync a login over HTTP, with few tables in its database and then with many."""
    login = stage.world.cluster.create(
        {
            "apiVersion": API_VERSION,
            "kind": LOGINS.kind,
            "metadata": {"name": "reader", "namespace": manifests.namespace(tenant)},
            "spec": {"tenantRef": manifests.name(tenant)},
        }
    )
    _create_tables(stage, tenant, 0, FEW_TABLES)
    few, of_tenant, written = _idle(stage, tenant, login, times)
    _create_tables(stage, tenant, FEW_TABLES, many_tables)
    many, _, also_written = _idle(stage, tenant, login, times // 10)
    written += also_written
    return [
        compared(f"idle sync, {FEW_TABLES} tables: login / Tenant", few, of_tenant, MAX_RATIO),
        Figure(
            f"idle sync of a login, {many_tables} tables",
            str(many),
            target=f"< {MAX_SECONDS} s",
            met=many.median < MAX_SECONDS,
        ),
        Figure(
            "writes anywhere in a login's idle syncs", str(written), target="0", met=not written
        ),
    ]


def _create_tables(stage: Stage, tenant: Manifest, existing: int, total: int) -> None:
    """Create tables with a sequence and an index each, as the owner."""
    name = manifests.name(tenant)
    stage.world.postgres.sql(
        f"DO $$ BEGIN SET ROLE {name}; FOR i IN {existing + 1}..{total} LOOP"
        " EXECUTE format('CREATE TABLE t%s (id serial PRIMARY KEY, a int, b int)', i); COMMIT;"
        " END LOOP; END $$",
        database=name,
    )


def _idle(
    stage: Stage, tenant: Manifest, login: Manifest, times: int
) -> tuple[Series, Series, int]:
    """Return the durations of the login's and the Tenant's syncs, and the number of writes."""
    world, key = stage.world, (LOGINS, manifests.namespace(login), manifests.name(login))
    for _ in range(4):
        world.runner.sync(*key)
        world.projector.reconcile_all()
    parent = world.cluster.get(*key) or {}
    assert [each["status"] for each in parent["status"]["conditions"]] == ["True", "True"], parent
    request = stage.document(login) | {"parent": parent, "related": {}}
    calls = Call("/login/sync", encoded(request)), stage.call(tenant)
    client, before = Client(world.connection), Traces.of(stage)
    of_login, of_tenant = in_turn(times, *(partial(client.timed, call) for call in calls))
    client.close()
    world.runner.sync(*key)
    return of_login, of_tenant, Traces.of(stage).since(before)
