"""An idle sync of a PostgreSQLLogin, which reads its privileges, compared with its Tenant's.

A Custom login is compared with a ReadOnly one, and many logins with named tables show the CPU that
their frequent resyncs take. A new login on many tables shows the cost of the grants.
"""

import math
from collections.abc import Sequence
from functools import partial

from bench.client import Call, Client
from bench.processes import cpu_by_program
from bench.results import Result, Series, alternate, compare, timed
from bench.testbed import API_VERSION, Testbed, encode, is_ready
from bench.write_counters import WriteCounters
from hooks.login.privileges import NAMED_RECHECK
from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from metalocal.cluster.kinds import ApiKind

LOGINS = ApiKind(API_VERSION, "PostgreSQLLogin", "postgresqllogins", namespaced=True)
Key = tuple[ApiKind, str, str]
"""The kind, namespace and name of an object."""
FEW_TABLES = 100
MAX_RATIO = 2.0
MAX_SECONDS = 0.5
MAX_CORES = 1 / 3
PER_TENANT = 20
NAMED_TABLES = 10
ROUNDS = 2
MAX_SLOWDOWN = 1.2
CPU_CALLS = 10
NEW_LOGINS = 3

# The most work for the query: each table is looked up by name, and because there is a sequence
# outside the list, the column defaults of each are read.
GRANTS = [
    {"schema": "public", "allTables": True, "access": "ReadWrite"},
    {"schema": "public", "tables": [f"t{number + 1}" for number in range(FEW_TABLES)]},
]

# Functions that no login may execute, so that each is searched for in pg_depend.
FUNCTIONS = """
    ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC;
    DO $$ BEGIN FOR i IN 1..500 LOOP
        EXECUTE format('CREATE FUNCTION f%s() RETURNS int LANGUAGE sql AS %L', i, 'SELECT 1');
    END LOOP; END $$
"""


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


def measure_creation(testbed: Testbed, tables: int) -> list[Result]:
    """Time new logins until they are Ready, in a database that already has many tables."""
    (tenant,) = testbed.populate([0])
    _create_tables(testbed, tenant, 0, tables)
    testbed.sandbox.postgres.sql("VACUUM ANALYZE", database=manifests.name(tenant))
    durations = Series()
    for number in range(NEW_LOGINS):
        login = apply_login(testbed, tenant, f"new{number}", access="ReadWrite")
        durations.add(timed(partial(_provision, testbed, [login])))
        created = testbed.sandbox.cluster.get(*login) or {}
        assert is_ready(created), created
    return [Result(f"create a login, {tables} tables", str(durations))]


def measure_named(testbed: Testbed, count: int) -> list[Result]:
    """Resync logins with named tables, and convert the CPU time to cores at their interval."""
    tables = [f"t{number + 1}" for number in range(NAMED_TABLES)]
    grants = [{"schema": "public", "tables": tables, "access": "ReadWrite"}]
    tenants = testbed.populate(range(math.ceil(count / PER_TENANT)))
    for tenant in tenants:
        _create_tables(testbed, tenant, 0, FEW_TABLES)
    logins = [
        apply_login(testbed, tenants[n // PER_TENANT], f"l{n}", access="Custom", grants=grants)
        for n in range(count)
    ]
    _provision(testbed, logins)
    calls = [_call(testbed, login) for login in logins]
    client, counters = Client(testbed.sandbox.connection), WriteCounters.of(testbed)
    before = cpu_by_program()
    for call in calls * ROUNDS:
        client.timed(call)
    cores = {
        program: (seconds - before.get(program, 0)) / ROUNDS / NAMED_RECHECK
        for program, seconds in cpu_by_program().items()
    }
    client.close()
    for login in logins:  # the runner writes any difference in a response
        testbed.sandbox.runner.sync(*login)
    written, own = WriteCounters.of(testbed).since(counters), cores.pop("controller")
    others = ", ".join(f"{program} {used:.2f}" for program, used in sorted(cores.items()))
    what = f"{count} logins with named tables"
    return [
        Result(
            f"controller's cores for {what}, every {NAMED_RECHECK:g} s",
            f"{own:.2f} ({others})",
            target=f"<= {MAX_CORES:.2f}",
            met=own <= MAX_CORES,
        ),
        Result(
            f"writes anywhere in idle syncs of {what}", str(written), target="0", met=not written
        ),
    ]


def measure_against(baseline: Testbed, current: Testbed, times: int, tables: int) -> list[Result]:
    """Compare the CPU time of idle syncs with another release's, which runs in `baseline`.

    CPU time depends less on the machine's load than the duration does.
    """
    specs: dict[str, dict[str, object]] = {
        "ReadOnly": {"access": "ReadOnly"},
        "ReadWrite": {"access": "ReadWrite"},
        "Custom": {"access": "Custom", "grants": GRANTS},
    }
    measurements = []
    for testbed in (current, baseline):
        (tenant,) = testbed.populate([0])
        name = manifests.name(tenant)
        testbed.sandbox.postgres.sql(f"SET ROLE {name}; {FUNCTIONS}", database=name)
        _create_tables(testbed, tenant, 0, FEW_TABLES)
        keys = [_create_login(testbed, tenant, key.lower(), **spec) for key, spec in specs.items()]
        _create_tables(testbed, tenant, FEW_TABLES, tables)
        measurements.append([partial(_cpu, testbed, _call(testbed, key)) for key in keys])
    return [
        compare(f"CPU of an idle sync, {tables} tables: {name}", now, before, MAX_SLOWDOWN)
        for name, *pair in zip(specs, *measurements, strict=True)
        for now, before in [alternate(times, *pair)]
    ]


def _cpu(testbed: Testbed, call: Call) -> float:
    """Return the CPU seconds of one call in all programs, as the mean of several."""
    client, before = Client(testbed.sandbox.connection), sum(cpu_by_program().values())
    for _ in range(CPU_CALLS):
        client.timed(call)
    client.close()
    return (sum(cpu_by_program().values()) - before) / CPU_CALLS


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
    login = apply_login(testbed, tenant, name, **spec)
    _provision(testbed, [login])
    return login


def apply_login(testbed: Testbed, tenant: Manifest, name: str, **spec: object) -> Key:
    """Create a login, without syncing it."""
    namespace = manifests.namespace(tenant)
    testbed.sandbox.cluster.create(
        {
            "apiVersion": API_VERSION,
            "kind": LOGINS.kind,
            "metadata": {"name": name, "namespace": namespace},
            "spec": {"tenantRef": manifests.name(tenant), **spec},
        }
    )
    return LOGINS, namespace, name


def _provision(testbed: Testbed, logins: Sequence[Key]) -> None:
    sandbox = testbed.sandbox
    for _ in range(4):
        for login in logins:
            if not is_ready(sandbox.cluster.get(*login) or {}):
                sandbox.runner.sync(*login)
        sandbox.projector.reconcile_all()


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
