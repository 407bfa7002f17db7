"""`hooks why` diagnoses the init SQL of a PostgresCluster and suggests the next command."""

import shlex
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from hooks.clients.kubernetes import connect
from hooks.commands import why
from hooks.commands.why.observation import NOT_ALLOWED
from hooks.core.deadline import Deadline
from hooks.initsql.explain import diagnose
from hooks_demo.pods.postgres import MemberServer
from hooks_demo.servers.certificates import Authority
from metalocal.http_server import Fault
from tests.support.initsql.environment import HIPPO, LABELS, SOURCE, TEAM, InitSqlEnvironment
from tests.support.initsql.pgo import Pgo
from tests.support.server.process import run_why

HOME = "database-hooks"
SQL = "SELECT 1;\n"


def explained(env: InitSqlEnvironment) -> str:
    """Return the output of `hooks why` on one line."""
    kubernetes = connect(env.api.kubeconfig(env.directory / "user")).bind(Deadline())
    seen = diagnose(env.hippo(), kubernetes, env.now())
    return " ".join(why.text(why.CLUSTER, env.hippo(), seen, HOME).split())


@pytest.fixture(scope="module")
def server(
    authority: Authority, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[MemberServer]:
    with MemberServer.start(tmp_path_factory.mktemp("primary"), authority) as member:
        yield member


@pytest.fixture
def env(authority: Authority, tmp_path: Path) -> Iterator[InitSqlEnvironment]:
    environment = InitSqlEnvironment(authority, tmp_path)
    yield environment
    environment.close()


def no_primary(env: InitSqlEnvironment, _server: MemberServer) -> None:
    env.request_sql(SQL)
    env.settle()


def failing_sql(env: InitSqlEnvironment, server: MemberServer) -> None:
    env.member(server)
    env.request_sql(f"{SQL}TABLE missing;\n")
    env.settle()


@pytest.mark.variants("exhaustive")
@pytest.mark.parametrize(
    ("trouble", "gate", "expected", "command"),
    [
        (
            no_primary,
            "PrimaryRunning",
            "Reconciling: no writable primary is running",
            f"get pods -l postgres-operator.crunchydata.com/cluster={HIPPO}",
        ),
        (
            failing_sql,
            "SQLApplied",
            "SQLFailed: the statement that ends on line 2 failed: undefined_table (SQLSTATE 42P01)",
            f"edit configmap {SOURCE}",
        ),
    ],
    ids=lambda value: getattr(value, "__name__", ""),
)
def test_why_shows_failed_gate_cause_and_next_command(
    env: InitSqlEnvironment,
    server: MemberServer,
    trouble: Callable[[InitSqlEnvironment, MemberServer], None],
    gate: str,
    expected: str,
    command: str,
) -> None:
    trouble(env, server)
    shown = explained(env)
    assert f"-> {gate} Needed: " in shown
    assert expected in shown
    assert f"Next: kubectl -n {TEAM} {command}" in shown


def test_sql_that_no_sync_has_seen_shows_how_to_sync(env, server):
    env.member(server)
    env.request_sql(SQL)
    shown = explained(env)
    assert "Reconciling: a sync is needed, which starts with: creating a Job" in shown
    sync = f"kubectl -n {TEAM} annotate postgrescluster {HIPPO} sync-requested-at="
    assert f"Next: kubectl hooks check # for an administrator {sync}" in shown


@pytest.mark.exhaustive
def test_sql_changed_after_apply_shows_how_to_rerun(
    env: InitSqlEnvironment, server: MemberServer
) -> None:
    env.member(server)
    env.request_sql(SQL)
    env.settle()
    env.write("SELECT 2;\n")
    assert "is applied. Applied: the SQL was applied and has changed since: to run it" in (
        explained(env)
    )


@pytest.mark.exhaustive
def test_unlabeled_cluster_gets_working_label_command(
    env: InitSqlEnvironment, server: MemberServer
) -> None:
    env.member(server)
    env.request_sql(SQL)
    env.change(metadata={**env.hippo()["metadata"], "labels": {}})
    env.settle()
    shown = explained(env)
    assert "the controller ignores clusters without the label database.ddupan.top/init-sql" in shown
    *command, pair = shlex.split(shown.partition("Next: ")[2])[:7]
    assert command == ["kubectl", "-n", TEAM, "label", "postgrescluster", HIPPO]
    assert dict([pair.split("=")]) == LABELS
    env.change(metadata={**env.hippo()["metadata"], "labels": dict([pair.split("=")])})
    env.settle()
    assert env.record() == SOURCE


@pytest.mark.exhaustive
def test_why_falls_back_to_status_without_rbac_permission(env: InitSqlEnvironment) -> None:
    env.request_sql(SQL)
    env.settle()
    user = {"KUBECONFIG": str(env.api.kubeconfig(env.directory / "user"))}
    code, shown = run_why("postgrescluster", f"{TEAM}/{HIPPO}", user)
    assert code == 1
    assert "-> PrimaryRunning" in shown

    env.api.faults.append(Fault("GET", "/pods", times=9, status=403))
    code, shown = run_why("postgrescluster", f"{TEAM}/{HIPPO}", user)
    assert code == 1
    assert "-> " not in shown
    assert "Reconciling: no writable primary is running" in shown
    assert " ".join(shown.split()).endswith(NOT_ALLOWED)


def test_spec_field_with_pgo_is_explained_as_deferred(env: InitSqlEnvironment) -> None:
    Pgo(env.cluster).reconcile(env.request_sql(SQL))
    shown = explained(env)
    assert f"{TEAM}/{HIPPO} is left to Crunchy's operator." in shown
    assert "DeferredToOperator: Crunchy's operator runs spec.databaseInitSQL" in shown


def test_cluster_without_init_sql_names_field_to_set(env: InitSqlEnvironment) -> None:
    env.request_sql(SQL)
    env.change(spec={})
    shown = explained(env)
    assert "NotCalled: no init SQL is requested: spec.databaseInitSQL is not set" in shown
    assert f"Next: kubectl -n {TEAM} edit postgrescluster {HIPPO}" in shown
