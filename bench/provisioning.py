"""Provisioning by the hook, compared with scripts that make the same calls or only the writes.

The hook's time is the sum of its syncs. It excludes External Secrets and applying the responses.
The scripts reuse their connections, and only the hook reads from Kubernetes.
"""

import secrets
import time
import uuid
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass, field

import psycopg
from psycopg import sql
from psycopg.rows import TupleRow

from bench.baseline import SESSION_INFO, Baseline, compose, observe
from bench.profiler import Profiler
from bench.results import Result, Series, alternate, compare
from bench.testbed import INSTANCE, Testbed, until_ready
from hooks.core import contract
from hooks.core.contract import Response
from hooks_demo.sandbox import BASE_PATH
from hooks_demo.servers.openbao import MOUNT
from hooks_demo.servers.postgres import Credentials

MAX_SYNCS = 4
MAX_RATIO = 1.5

INSERT = """
    INSERT INTO tenant_registry.tenant (
        uid, instance_uid, instance_name, namespace, name, database_name, role_name,
        kv_path, secret_name, state)
    VALUES (%s, %s, %s, %s, %s, %s, %s, %s, %s, 'planned')
"""
MANAGED = """
    UPDATE tenant_registry.tenant SET
        state = 'managed', updated_at = now(),
        role_oid = (SELECT oid FROM pg_roles WHERE rolname = role_name)
    WHERE uid = %s AND role_name = %s AND role_oid IS NULL
"""
SECURED = """
    UPDATE tenant_registry.tenant t SET database_oid = d.oid, updated_at = now()
    FROM pg_database d
    WHERE t.uid = %s AND d.datname = t.database_name AND d.datdba = t.role_oid
"""
NO_LIMITS = """
    SELECT set_config(name, '0', false) FROM pg_settings
    WHERE name IN ('statement_timeout', 'transaction_timeout', 'client_connection_check_interval')
"""
LOCK = "SELECT pg_advisory_xact_lock(hashtextextended(%s, 0))"


def measure(testbed: Testbed, times: int) -> list[Result]:
    """Provision `times` Tenants with the hook, and as many databases with each script."""
    hook = _Hook(testbed)
    baseline = Baseline(testbed)
    with ExitStack() as stack:
        admin = stack.enter_context(baseline.connect_admin())
        same = _Script(baseline, admin, stack, "same")
        fewest = _Script(baseline, admin, stack, "fewest")
        for warm_up in (hook.run, same.same_calls, fewest.fewest_calls):
            warm_up()
        for series in (hook.kubernetes, hook.databases, same.databases, fewest.databases):
            series.seconds.clear()
        profiler = hook.profiler = Profiler()
        found = alternate(times, hook.run, same.same_calls, fewest.fewest_calls)
    parts = ", ".join(f"{name} {total / times * 1000:.0f}" for name, total in profiler.totals())
    print(f"  milliseconds per Tenant, by dependency: {parts}")
    databases = [hook.databases, same.databases, fewest.databases]
    rest = [_without(*pair) for pair in zip(found, databases, strict=True)]
    sql_and_kv = _without(found[0], hook.kubernetes)
    what = "provisioning"
    return [
        compare(f"{what}: hook / the same SQL and KV calls", found[0], found[1], MAX_RATIO),
        compare("the same without the hook's Kubernetes reads", sql_and_kv, found[1], MAX_RATIO),
        compare("the same without CREATE DATABASE", rest[0], rest[1], None),
        compare(f"{what}: hook / a script that reads nothing", found[0], found[2], None),
    ]


def _without(whole: Series, part: Series) -> Series:
    return Series([a - b for a, b in zip(whole.seconds, part.seconds, strict=True)])


class _Hook:
    """Provisions Tenants with the hook."""

    def __init__(self, testbed: Testbed) -> None:
        self.profiler = Profiler()
        self.databases = Series()
        self.kubernetes = Series()
        self._testbed = testbed
        self._number = 0

    def run(self) -> float:
        """Provision one Tenant and return the total duration of its syncs."""
        testbed, seconds = self._testbed, 0.0
        kubernetes = self.profiler.total("Kubernetes")
        tenant = testbed.create(self._number)
        self._number += 1

        def step() -> Response:
            nonlocal seconds
            body = testbed.call(tenant).body
            started = time.perf_counter()
            services = self.profiler.services(testbed.services())
            response = testbed.sync(contract.parse(body), services)
            seconds += time.perf_counter() - started
            testbed.apply(tenant, response)
            testbed.sandbox.projector.reconcile_all()
            return response

        until_ready(MAX_SYNCS, step)
        self.databases.add(self.profiler.last("create_database"))
        self.kubernetes.add(self.profiler.total("Kubernetes") - kubernetes)
        return seconds


@dataclass
class _Script:
    """Provisions databases with direct calls, without a Tenant."""

    baseline: Baseline
    admin: psycopg.Connection[TupleRow]
    stack: ExitStack
    prefix: str
    databases: Series = field(default_factory=Series)
    _uid: str = ""
    _name: str = ""
    _session: psycopg.Connection[TupleRow] | None = None

    def same_calls(self) -> float:
        """Make the same calls as the hook, including the reads before each write."""
        started = self._begin()
        self._observe()
        self.admin.execute("SELECT pg_try_advisory_lock(hashtextextended(%s, 0))", [self._uid])
        for write in self._writes(self.baseline.read_mount):
            self._observe()
            write()
        for _ in range(2):  # the final read of the first sync, and the second sync
            self._observe()
            self._log_in()
        return time.perf_counter() - started

    def fewest_calls(self) -> float:
        """Make only the writes, and log in once."""
        started = self._begin()
        for write in self._writes(lambda: None):
            write()
        self._log_in()
        return time.perf_counter() - started

    def _begin(self) -> float:
        self._uid = str(uuid.uuid4())
        self._name = f"{self.prefix}{len(self.databases.seconds)}_{self._uid[:8]}"
        self._session = None
        return time.perf_counter()

    def _writes(self, before_kv: Callable[[], None]) -> tuple[Callable[[], object], ...]:
        path = f"{BASE_PATH}/bare/{self._name}"
        login = Credentials(self._name, secrets.token_urlsafe(24))

        def reserve() -> None:
            before_kv()
            if self.prefix == "same":
                self.baseline.kv("GET", f"{MOUNT}/metadata/{path}")
            owner = {"tenant-uid": self._uid, "tenant-name": self._name}
            envelope = {"custom_metadata": owner, "metadata_cas": 0}
            self.baseline.kv("POST", f"{MOUNT}/metadata/{path}", envelope)

        def store() -> None:
            before_kv()
            data = {"username": login.name, "password": login.password}
            envelope = {"options": {"cas": 0}, "data": data}
            self.baseline.kv("POST", f"{MOUNT}/data/{path}", envelope)

        names = [INSTANCE, "bare", self._name, self._name, self._name, path, self._name]
        row = [self._uid, str(uuid.uuid4()), *names]
        return (
            lambda: self.admin.execute(INSERT, row),
            reserve,
            store,
            lambda: self._create_role(login),
            self._create_database,
            self._restrict_database,
        )

    def _observe(self) -> None:
        observe(self.admin, self._uid, self._name)
        self.baseline.read_credentials(f"bare/{self._name}")

    def _create_role(self, login: Credentials) -> None:
        name, execute = self._name, self.admin.execute
        verifier = self.admin.pgconn.encrypt_password(
            login.password.encode(), name.encode(), b"scram-sha-256"
        )
        create = "CREATE ROLE {name} LOGIN PASSWORD {verifier}"
        with self.admin.transaction():
            execute(LOCK, [f"role:{name}"])
            execute(compose(create, name, verifier=sql.Literal(verifier.decode())))
            execute(compose("GRANT {name} TO CURRENT_USER WITH INHERIT TRUE, SET TRUE", name))
            execute(compose("COMMENT ON ROLE {name} IS 'bare'", name))
            execute(MANAGED, [self._uid, name])

    def _create_database(self) -> None:
        statement = "CREATE DATABASE {name} OWNER {name} TEMPLATE template0"
        started = time.perf_counter()
        self.admin.execute(NO_LIMITS)
        self.admin.execute(compose(statement, self._name))
        self.admin.execute("RESET statement_timeout")
        self.databases.add(time.perf_counter() - started)

    def _restrict_database(self) -> None:
        name, execute = self._name, self.admin.execute
        with self.admin.transaction():
            execute(LOCK, [f"database:{name}"])
            execute(compose("REVOKE ALL ON DATABASE {name} FROM PUBLIC", name))
            execute(compose("COMMENT ON DATABASE {name} IS 'bare'", name))
            execute(SECURED, [self._uid])

    def _log_in(self) -> None:
        if self._session is None:
            login = self.baseline.read_credentials(f"bare/{self._name}")
            assert login, self._name
            self._session = self.stack.enter_context(
                self.baseline.connect(login, database=self._name)
            )
        self._session.execute(SESSION_INFO).fetchall()
