"""KubeCluster recovers from interrupted watches; a fake server scripts lists and watches."""

import json
import queue
import threading
from collections.abc import Iterator
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

import pytest

from hooks.shared.manifests import Manifest
from metalocal.cluster.kinds import CONFIG_MAP, ApiError
from metalocal.remote.cluster import KubeCluster

SECONDS = 120.0

Change = tuple[str, str, str, int]
"""A delivered event: its type, and the object's kind, name and resourceVersion."""


class Stage:
    """A fake API server that serves queued list responses and watch streams in order."""

    def __init__(self) -> None:
        self.lists: queue.SimpleQueue[Manifest | int] = queue.SimpleQueue()
        self.watches: queue.SimpleQueue[list[Manifest] | int] = queue.SimpleQueue()
        self.watched_from: queue.SimpleQueue[str] = queue.SimpleQueue()
        self._over = threading.Event()
        stage = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_GET(self) -> None:
                query = parse_qs(urlsplit(self.path).query)
                if "watch" in query:
                    stage.play(self, query["resourceVersion"][0])
                else:
                    stage.answer(self, stage.lists.get())

            def log_message(self, *_: object) -> None:
                pass

        self._http = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self._http.daemon_threads = True
        self.address = f"http://127.0.0.1:{self._http.server_address[1]}"
        threading.Thread(target=self._http.serve_forever, args=(0.02,), daemon=True).start()

    def answer(self, handler: BaseHTTPRequestHandler, body: Manifest | int) -> None:
        status = body if isinstance(body, int) else 200
        content = json.dumps({"code": status} if isinstance(body, int) else body).encode()
        handler.send_response(status)
        handler.send_header("Content-Length", str(len(content)))
        handler.end_headers()
        handler.wfile.write(content)

    def play(self, handler: BaseHTTPRequestHandler, version: str) -> None:
        """Stream the next queued watch; if there is none, stay open and send no events."""
        self.watched_from.put(version)
        try:
            events = self.watches.get_nowait()
        except queue.Empty:
            self._begin(handler)
            self._over.wait(SECONDS)
            return
        if isinstance(events, int):
            self.answer(handler, events)
            return
        self._begin(handler)
        for event in events:
            line = json.dumps(event).encode() + b"\n"
            handler.wfile.write(b"%x\r\n%s\r\n" % (len(line), line))
        handler.wfile.write(b"0\r\n\r\n")

    def _begin(self, handler: BaseHTTPRequestHandler) -> None:
        handler.send_response(200)
        handler.send_header("Transfer-Encoding", "chunked")
        handler.end_headers()

    def close(self) -> None:
        self._over.set()
        self._http.shutdown()
        self._http.server_close()


def kubeconfig(path: Path, server: str) -> Path:
    content = {
        "clusters": [{"name": "it", "cluster": {"server": server}}],
        "users": [{"name": "it", "user": {"token": "token"}}],
        "contexts": [{"name": "it", "context": {"cluster": "it", "user": "it"}}],
        "current-context": "it",
    }
    path.write_text(json.dumps(content))
    return path


@pytest.fixture
def stage() -> Iterator[Stage]:
    stage = Stage()
    yield stage
    stage.close()


@pytest.fixture
def cluster(stage: Stage, tmp_path: Path) -> Iterator[KubeCluster]:
    file = kubeconfig(tmp_path / "kubeconfig", stage.address)
    with KubeCluster(file, lambda: datetime(2026, 1, 1, tzinfo=UTC)) as cluster:
        yield cluster


@pytest.fixture
def changes(cluster: KubeCluster) -> queue.SimpleQueue[Change]:
    changes: queue.SimpleQueue[Change] = queue.SimpleQueue()

    def listen(change: str, obj: Manifest) -> None:
        meta = obj["metadata"]
        changes.put((change, obj["kind"], meta["name"], int(meta["resourceVersion"])))

    cluster.subscribe(listen)
    return changes


def config(name: str, version: int) -> Manifest:
    """Return an item of a list, which has no kind, as in lists of built-in kinds."""
    return {"metadata": {"name": name, "namespace": "default", "resourceVersion": str(version)}}


def listed(version: int, *items: Manifest) -> Manifest:
    return {"metadata": {"resourceVersion": str(version)}, "items": list(items)}


def event(change: str, name: str, version: int) -> Manifest:
    return {"type": change, "object": {"kind": "ConfigMap", **config(name, version)}}


def follow(stage: Stage, cluster: KubeCluster, first: Manifest) -> None:
    """Start the watch. Two lists are queued: one for the watch, and one for the caller."""
    stage.lists.put(first)
    stage.lists.put(first)
    cluster.list(CONFIG_MAP)


def test_watch_events_are_delivered_in_order(
    stage: Stage, cluster: KubeCluster, changes: queue.SimpleQueue[Change]
) -> None:
    stage.watches.put([event("ADDED", "b", 6), event("MODIFIED", "a", 7), event("DELETED", "b", 8)])
    follow(stage, cluster, listed(5, config("a", 3)))
    received = [changes.get(timeout=SECONDS) for _ in range(3)]
    assert received == [
        ("ADDED", "ConfigMap", "b", 6),
        ("MODIFIED", "ConfigMap", "a", 7),
        ("DELETED", "ConfigMap", "b", 8),
    ]


def test_ended_watch_resumes_from_last_resource_version(
    stage: Stage, cluster: KubeCluster, changes: queue.SimpleQueue[Change]
) -> None:
    bookmark = {"type": "BOOKMARK", "object": {"metadata": {"resourceVersion": "20"}}}
    stage.watches.put([event("ADDED", "b", 6)])
    stage.watches.put([bookmark])
    stage.watches.put(503)
    stage.watches.put([event("ADDED", "c", 21)])
    follow(stage, cluster, listed(5))
    received = [changes.get(timeout=SECONDS) for _ in range(2)]
    assert received == [
        ("ADDED", "ConfigMap", "b", 6),
        ("ADDED", "ConfigMap", "c", 21),
    ]
    sent = [stage.watched_from.get(timeout=SECONDS) for _ in range(5)]
    assert sent == ["5", "6", "20", "20", "21"]


@pytest.mark.parametrize("expected", ["before", "within"])
def test_expired_resource_version_triggers_relist(
    stage: Stage, cluster: KubeCluster, changes: queue.SimpleQueue[Change], expected: str
) -> None:
    gone = {"type": "ERROR", "object": {"kind": "Status", "code": 410, "reason": "Expired"}}
    stage.watches.put(410 if expected == "before" else [gone])
    follow(stage, cluster, listed(5, config("kept", 1), config("changed", 2), config("lost", 3)))
    stage.lists.put(503)
    stage.lists.put(listed(30, config("kept", 1), config("changed", 25), config("new", 26)))
    received = {changes.get(timeout=SECONDS) for _ in range(3)}
    assert received == {
        ("DELETED", "ConfigMap", "lost", 30),
        ("MODIFIED", "ConfigMap", "changed", 25),
        ("ADDED", "ConfigMap", "new", 26),
    }
    versions = [stage.watched_from.get(timeout=SECONDS) for _ in range(2)]
    assert versions == ["5", "30"]


def test_close_stops_idle_watch(
    stage: Stage, cluster: KubeCluster, changes: queue.SimpleQueue[Change]
) -> None:
    before = set(threading.enumerate())
    follow(stage, cluster, listed(5))
    assert stage.watched_from.get(timeout=SECONDS) == "5"
    new = set(threading.enumerate()) - before
    (watching,) = (thread for thread in new if thread.name.startswith("watch "))
    cluster.close()
    assert not watching.is_alive()
    assert changes.empty()


def test_unreachable_server_raises_service_unavailable(tmp_path: Path) -> None:
    unreachable = kubeconfig(tmp_path / "kubeconfig", "http://127.0.0.1:1")
    with pytest.raises(ApiError) as down:
        KubeCluster(unreachable, lambda: datetime(2026, 1, 1, tzinfo=UTC)).get(CONFIG_MAP, "a", "b")
    assert down.value.status == 503
    assert down.value.reason == "ServiceUnavailable"
