"""pods/exec over a real WebSocket, to a real psql in a simulated container."""

import uuid
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

import pytest
import yaml
from psycopg import sql

from hooks.clients import kubernetes
from hooks.clients.pods import Psql, WebSocketExec
from hooks.clients.pods.values import NotExecuted, NotFound, OutcomeUnknown
from hooks.clients.pods.websocket import exit_code
from hooks.core.deadline import Deadline
from hooks.core.errors import Denied, EffectError, Misconfigured, Refused, Unavailable
from hooks_demo.pods.exec_request import PROTOCOLS
from hooks_demo.pods.exec_service import ExecService
from hooks_demo.pods.exec_stream import Cut
from hooks_demo.pods.postgres import MemberServer, PodContext, PostgresPod
from hooks_demo.servers.certificates import Authority
from metalocal.cluster.memory import MemoryCluster
from metalocal.cluster.server import ApiServer
from metalocal.http_server import Fault
from metalocal.processes import free_port
from tests.support.listener import resolve_only
from tests.support.tables import rows

TOKEN = "a-token-in-no-text"
BORN = "2026-01-01T00:00:00Z"


@dataclass
class Remote:
    """An API server with one Pod, and psql in it; every run has a table of its own."""

    server: ApiServer
    execs: ExecService
    pod: PostgresPod
    directory: Path
    table: str

    def exec(self, script: str, *, pod: str = "", container: str = "database") -> None:
        api = kubernetes.account.find(self.server.kubeconfig(self.directory / "kubeconfig"))
        deadline = Deadline(90)
        psql = Psql(WebSocketExec(api, deadline), deadline, application="init-sql-test")
        psql.exec("default", pod or self.pod.name, container=container, stdin=script)

    def create(self, *, then: str = "") -> None:
        self.exec(f"CREATE TABLE {self.table} AS SELECT 1 AS n;\n{then}")

    def rows(self) -> list[tuple[object, ...]] | None:
        """Return the table's rows, or None if it does not exist."""
        found = self.pod.server.sql("SELECT to_regclass(%s)", [self.table])
        if found == [(None,)]:
            return None
        query = sql.SQL("SELECT n FROM {}").format(sql.Identifier(self.table))
        return self.pod.server.sql(query)

    def fail(self, cut: Cut | None) -> None:
        self.execs.cut = lambda _request: cut


@pytest.fixture(scope="module")
def cluster() -> MemoryCluster:
    return MemoryCluster([], lambda: datetime(2026, 1, 1, tzinfo=UTC))


@pytest.fixture(scope="module")
def serving(cluster: MemoryCluster, authority: Authority) -> Iterator[ApiServer]:
    certificate = authority.issue("kubernetes", dns=["localhost"], ips=["127.0.0.1"])
    with ApiServer(
        cluster, tls=certificate.context(), ca_file=authority.ca_file, token=TOKEN
    ) as server:
        yield server


@pytest.fixture(scope="module")
def execs(serving: ApiServer, cluster: MemoryCluster) -> Iterator[ExecService]:
    service = ExecService(cluster)
    serving.upgrade = service.upgrade
    yield service
    service.close()


@pytest.fixture(scope="module")
def member(
    execs: ExecService,
    cluster: MemoryCluster,
    authority: Authority,
    tmp_path_factory: pytest.TempPathFactory,
) -> Iterator[PostgresPod]:
    where = PodContext(cluster, execs, lambda: BORN)
    directory = tmp_path_factory.mktemp("member")
    with (
        MemberServer.start(directory, authority) as server,
        PostgresPod(where, server, owner=("default", "hippo")) as pod,
    ):
        yield pod


@pytest.fixture
def remote(
    serving: ApiServer, execs: ExecService, member: PostgresPod, tmp_path: Path
) -> Iterator[Remote]:
    yield Remote(serving, execs, member, tmp_path, f"t{uuid.uuid4().hex[:12]}")
    execs.cut = lambda _request: None
    execs.protocols = PROTOCOLS


@pytest.mark.variants("exhaustive")
@pytest.mark.parametrize("protocols", [PROTOCOLS, PROTOCOLS[1:]], ids=["v5", "v4"])
@pytest.mark.parametrize("size", [0, 32 * 1024, 1024 * 1024])
def test_script_of_any_size_runs_with_either_protocol(
    remote: Remote, protocols: tuple[str, ...], size: int
) -> None:
    remote.execs.protocols = protocols
    remote.create(then="-- filler line\n" * (size // 15))
    assert remote.rows() == [(1,)]


@pytest.mark.parametrize("cut", ["cut_before", "cut_in_stdin"])
def test_early_disconnect_executes_nothing(remote: Remote, cut: Cut) -> None:
    remote.fail(cut)
    with pytest.raises((NotExecuted, OutcomeUnknown)):
        remote.create(then="-- filler\n" * 20_000)
    assert remote.rows() is None


@pytest.mark.parametrize("cut", ["cut_after", "no_status"])
def test_missing_exit_status_is_unknown_outcome(remote: Remote, cut: Cut) -> None:
    remote.fail(cut)
    with pytest.raises(OutcomeUnknown) as caught:
        remote.create()
    assert caught.value.detail == "the connection was lost before psql reported a result"
    assert remote.rows() == [(1,)]


def test_killed_container_is_unknown_outcome(remote: Remote) -> None:
    remote.create()
    script = f"UPDATE {remote.table} SET n = 2;\n\\! kill -KILL 0\n"  # noqa: S608  its own
    with pytest.raises(OutcomeUnknown):
        remote.exec(script)
    assert remote.rows() == [(2,)]


@pytest.mark.parametrize(
    ("pod", "container", "error"),
    [
        pytest.param("nobody", "database", NotFound("Kubernetes", "Pod nobody not found")),
        pytest.param(
            "", "other", Misconfigured("Kubernetes", "unexpected response to create pods")
        ),
    ],
)
def test_missing_pod_or_container_is_reported(
    remote: Remote, pod: str, container: str, error: EffectError
) -> None:
    with pytest.raises(type(error)) as caught:
        remote.exec("SELECT 1;", pod=pod, container=container)
    assert caught.value.detail.startswith(error.detail)


def test_exec_without_permission_is_denied(remote: Remote) -> None:
    remote.server.faults.append(Fault(path="/exec", status=403))
    with pytest.raises(Denied):
        remote.create()
    assert remote.rows() is None


def select(kubeconfig: Path, pod: str = "hippo-0") -> None:
    """Run a script in a Pod at the API server of a kubeconfig."""
    deadline = Deadline(90)
    websocket = WebSocketExec(kubernetes.account.find(kubeconfig), deadline)
    psql = Psql(websocket, deadline, application="x")
    psql.exec("default", pod, container="database", stdin="SELECT 1;")


def test_server_with_trailing_dot_matches_certificate(
    remote: Remote, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    kubeconfig = remote.server.kubeconfig(tmp_path / "kubeconfig")
    kubeconfig.write_text(kubeconfig.read_text().replace("127.0.0.1", "localhost."))
    resolve_only(monkeypatch, "localhost.")
    assert kubernetes.connect(kubeconfig).bind(Deadline()).secret("default", "missing") is None
    select(kubeconfig, remote.pod.name)


def test_proxy_variables_are_ignored(remote, tmp_path, monkeypatch):
    monkeypatch.setenv("https_proxy", f"http://127.0.0.1:{free_port()}")
    monkeypatch.setenv("no_proxy", "elsewhere.test")
    select(remote.server.kubeconfig(tmp_path / "kubeconfig"), remote.pod.name)


def test_invalid_token_is_rejected(remote: Remote, tmp_path: Path) -> None:
    kubeconfig = remote.server.kubeconfig(tmp_path / "kubeconfig")
    kubeconfig.write_text(kubeconfig.read_text().replace(TOKEN, "another"))
    with pytest.raises(Refused):
        select(kubeconfig)


def test_unreachable_api_server_is_unavailable(remote: Remote, tmp_path: Path) -> None:
    kubeconfig = remote.server.kubeconfig(tmp_path / "kubeconfig")
    text = kubeconfig.read_text().replace(remote.server.url, "https://127.0.0.1:1")
    kubeconfig.write_text(text)
    with pytest.raises(Unavailable) as caught:
        select(kubeconfig)
    assert TOKEN not in repr(caught.value) + repr(caught.value.__context__)


def test_certificate_from_unknown_ca_is_rejected(
    remote: Remote, tmp_path: Path, tmp_path_factory: pytest.TempPathFactory
) -> None:
    other = Authority(tmp_path_factory.mktemp("other"))
    kubeconfig = remote.server.kubeconfig(tmp_path / "kubeconfig")
    config = yaml.safe_load(kubeconfig.read_text())
    config["clusters"][0]["cluster"] = {
        "server": remote.server.url,
        "certificate-authority": str(other.ca_file),
    }
    kubeconfig.write_text(yaml.safe_dump(config))
    with pytest.raises(Refused):
        select(kubeconfig)


EXITED = b'{"status":"Failure","reason":"NonZeroExitCode","details":{"causes":[%s]}}'


@rows(
    ("status", "code"),
    {
        "nothing": (b"", None),
        "cut": (b"{", None),
        "no-object": (b"[]", None),
        "success": (b'{"status":"Success"}', 0),
        "code": (EXITED % b'{"reason":"ExitCode","message":"3"}', 3),
        "no-number": (EXITED % b'{"reason":"ExitCode","message":"x"}', None),
        "no-cause": (EXITED % b"", None),
        "internal-error": (b'{"status":"Failure","reason":"InternalError"}', None),
        "not-started": (
            b'{"status":"Failure","message":"exec failed: unable to start container process"}',
            126,
        ),
    },
)
def test_exit_code_is_parsed_from_error_channel(status: bytes, code: int | None) -> None:
    assert exit_code(status) == code
