"""Write access to a DruidIngestion, Service or status, or the hook token, gains no privilege."""

import base64
import json
import zlib
from collections.abc import Iterator

import pytest

from hooks.ingestion.spec.model import Invalid
from hooks.ingestion.spec.parsing import parse
from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks_demo.druid.server import DruidServer
from metalocal.cluster.kinds import ApiKind
from tests.support.builders import merged
from tests.support.demo import DemoEnvironment
from tests.support.druid.environment import BATCH, KAFKA, edited
from tests.support.listener import Listener
from tests.support.results import Status
from tests.support.server.forged_requests import ingestion, post, request_for, router
from tests.support.tables import rows

pytestmark = pytest.mark.servers

INGESTIONS = ApiKind(
    "druid.apache.org/v1alpha1", "DruidIngestion", "druidingestions", namespaced=True
)
FINALIZER = "metacontroller.io/compositecontroller-druidingestions.druid.apache.org"
PASSWORD = "the-password-of-somebody-else"
LOGIN = {"OperatorUserName": "druid-operator", "OperatorPassword": PASSWORD}


def http_response(body: bytes, status: str = "200 OK", *headers: str) -> bytes:
    lines = (f"HTTP/1.1 {status}", f"Content-Length: {len(body)}", "Connection: close", *headers)
    return "\r\n".join([*lines, "", ""]).encode() + body


def secret(namespace: str, name: str = "login", allowed: str = "", **data: str) -> Manifest:
    notes = {"druid.apache.org/allowed-ingestions": allowed}
    return {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": name, "namespace": namespace, "annotations": notes},
        "data": {key: base64.b64encode(text.encode()).decode() for key, text in data.items()},
    }


class Team:
    """A namespace with at most one DruidIngestion."""

    def __init__(self, shared_env: DemoEnvironment, namespace: str) -> None:
        self.shared_env, self.namespace = shared_env, namespace
        double = shared_env.sandbox.druids.simulator
        assert double is not None
        self.druid: DruidServer = double

    def apply(self, *objects: Manifest, seconds: float = 0) -> None:
        cluster = self.shared_env.sandbox.cluster
        for manifest in objects:
            home = {"name": manifests.namespace(manifest)}
            cluster.apply({"apiVersion": "v1", "kind": "Namespace", "metadata": home})
            before = self.find()
            if manifest["kind"] != INGESTIONS.kind:
                cluster.apply(manifest)
            elif before is None:
                cluster.create(manifest)
            else:  # not applied: its annotation would be too long
                cluster.replace(before | {"spec": manifest["spec"]})
        self.shared_env.sandbox.runner.settle(within=seconds)

    def find(self) -> Manifest | None:
        return self.shared_env.sandbox.cluster.get(INGESTIONS, self.namespace, "load")

    def get(self) -> Manifest:
        found = self.find()
        assert found is not None
        return found

    def ready(self) -> Status:
        ready = manifests.condition(self.get(), "Ready")
        return Status(str(ready["reason"]), str(ready["message"]))

    def sync(self) -> None:
        self.shared_env.sandbox.runner.sync(INGESTIONS, self.namespace, "load")

    def annotate(self, **notes: str) -> None:
        parent = self.get()
        found = {f"druid.apache.org/{key.replace('_', '-')}": text for key, text in notes.items()}
        parent["metadata"].setdefault("annotations", {}).update(found)
        self.shared_env.sandbox.cluster.replace(parent)

    def delete(self) -> None:
        self.shared_env.sandbox.cluster.delete(INGESTIONS, self.namespace, "load")
        self.shared_env.sandbox.runner.settle(within=20)

    def post(self, hook: str, parent: Manifest, *services: Manifest) -> Manifest:
        """Send a forged request with the hook token, and return the response."""
        related = {
            "Service.v1": {f"{self.namespace}/{manifests.name(one)}": one for one in services}
        }
        request = request_for(parent, related=related, finalizing=hook == "finalize")
        replied = post(self.shared_env, f"ingestion/{hook}", request)
        replied.raise_for_status()
        found: Manifest = replied.json()
        return found


@pytest.fixture
def team(shared_env: DemoEnvironment, request: pytest.FixtureRequest) -> Iterator[Team]:
    """A namespace for each test; a remaining object is deleted with the let-go annotation."""
    name = f"ns-{zlib.crc32(request.node.name.encode()):08x}"
    found = Team(shared_env, name)
    yield found
    if found.find() is not None:
        found.annotate(let_go="true")
        found.delete()
    assert found.find() is None


# A forged request


def test_forged_object_does_not_leak_secret(team: Team) -> None:
    team.apply(secret("kube-system", **LOGIN))
    auth = {"secretRef": {"name": "login", "namespace": "kube-system"}}
    forged = ingestion(team.namespace, auth=auth)
    forged["metadata"] |= {"uid": "made-up", "generation": 1}
    with Listener() as listener:
        replied = team.post("sync", forged, router(team.namespace, listener.port))
        assert listener.seen == []
    assert replied["status"] == {}


def test_forged_spec_and_service_are_ignored(team: Team) -> None:
    team.apply(
        secret(team.namespace, **LOGIN),
        router(team.namespace, team.druid.port, type="ClusterIP"),
    )
    team.apply(ingestion(team.namespace))
    assert team.ready().reason == "RouterNotAllowed"
    forged = team.get()
    forged["spec"]["auth"] = {"secretRef": {"name": "login"}}
    with Listener() as listener:
        made_up = router(team.namespace, listener.port)
        other = router(team.namespace, listener.port) | {
            "metadata": {**made_up["metadata"], "name": "a-router"}
        }
        for services in ([made_up], [other, made_up]):
            team.post("sync", forged, *services)
        assert listener.seen == []


def test_forged_deletion_stops_no_task(team: Team) -> None:
    team.apply(router(team.namespace, team.druid.port), ingestion(team.namespace), seconds=3)
    running = team.get()["status"]["taskId"]
    assert running
    forged = team.get()
    forged["metadata"] |= {"deletionTimestamp": "2026-01-01T00:00:00Z", "finalizers": [FINALIZER]}
    before = len(team.druid.seen)
    for uid in (manifests.uid(forged), "another"):
        forged["metadata"]["uid"] = uid
        team.post("finalize", forged, router(team.namespace, team.druid.port))
    assert [
        path for path in team.druid.seen[before:] if "shutdown" in path and running in path
    ] == []


# Secrets and Services of others


def test_secret_is_denied_to_unlisted_ingestion(team: Team) -> None:
    secured = team.shared_env.sandbox.druids.secured
    before = len(secured.seen)
    auth = {"secretRef": {"name": "x", "namespace": "kube-system"}}
    https = {"ports": [{"name": "https", "port": secured.port}]}
    team.apply(
        router(team.namespace, 0, **https),
        ingestion(team.namespace, auth=auth),
    )
    rejection = team.ready()
    assert rejection.reason == "SecretNotAllowed"
    # The message does not reveal whether the Secret exists.
    team.apply(secret("kube-system", "x", "somebody/else", **LOGIN))
    team.sync()
    assert team.ready() == rejection
    assert len(secured.seen) == before


def test_external_name_service_is_rejected(team: Team) -> None:
    with Listener() as listener:
        inside = router(team.namespace, listener.port, externalName="127.0.0.1")
        team.apply(inside, ingestion(team.namespace))
        assert team.ready().reason == "RouterNotAllowed"
        assert listener.seen == []


# A hostile Router


INNER = "the inner page of somebody else"


@rows(
    "replied",
    {
        "page": http_response(f"<title>Error 500 {INNER}</title>".encode(), "500 No"),
        "JSON text": http_response(json.dumps(INNER).encode(), "400 No"),
        "reason phrase": http_response(b"", f"400 {INNER}"),
    },
)
def test_status_does_not_leak_internal_service_responses(team: Team, replied: bytes) -> None:
    none = http_response(b"Cannot find any task with id: [x]", "404 Not Found")
    with Listener(replied, gets=none) as listener:
        team.apply(router(team.namespace, listener.port), ingestion(team.namespace), seconds=5)
        assert [one for one in listener.seen if one.startswith(b"POST")]
    assert INNER not in json.dumps(team.get())


def gzipped(size: int) -> bytes:
    packer = zlib.compressobj(9, wbits=31)
    return packer.compress(b" " * size) + packer.flush()


@rows(
    "replied",
    {
        "titles": http_response(b"<title>" * 100_000, "502 No"),
        "compressed": http_response(gzipped(80_000_000), "200 OK", "Content-Encoding: gzip"),
        "lists": http_response(b'{"a": [' + b"[]," * 250_000 + b"[]]}"),
    },
)
def test_hostile_response_is_handled_within_request_deadline(team: Team, replied: bytes) -> None:
    """Parsing in quadratic time would exceed the request's deadline at this length."""
    team.apply(ingestion(team.namespace))
    with Listener(replied) as listener:
        team.apply(router(team.namespace, listener.port))
        assert listener.seen
    assert team.ready().reason not in {"RouterNotFound", "TaskSucceeded"}


def test_redirect_is_not_followed(team: Team) -> None:
    with Listener() as inner:
        away = http_response(b"", "307 Go", f"Location: http://localhost:{inner.port}/")
        with Listener(away) as listener:
            team.apply(router(team.namespace, listener.port), ingestion(team.namespace))
            assert listener.seen
            assert inner.seen == []


@pytest.mark.exhaustive
def test_task_lookups_are_bounded_when_router_claims_every_task(team: Team) -> None:
    task_status = http_response(b'{"task": "x", "status": {"id": "x", "statusCode": "SUCCESS"}}')
    with Listener(gets=task_status) as listener:
        team.apply(router(team.namespace, listener.port), ingestion(team.namespace))
        before = len(listener.seen)
        team.sync()
        assert 0 < len(listener.seen) - before < 200
    assert team.ready().reason != "TaskSucceeded"


# Hostile ingestion specs


@rows(
    "text",
    {
        "an unclosed string": '{"a": "' + '\\"' * 200_000,
        "an exponent": '{"a": 1e' + "9" * 400_000 + "}",
        "a small exponent": '{"a": 1e99999999999999999999}',
        "deep": '{"a": ' + "[" * 400_000 + "]" * 400_000 + "}",
        "comments": "#\n \n" * 100_000 + "x",
        "one member": "{" + '"a":1,' * 70_000 + '"a":1}',
        "a long id": edited(BATCH, "id", value="x" * 400_000),
    },
)
def test_hostile_spec_is_rejected(text: str) -> None:
    """Parsing in quadratic time would not finish at this length."""
    found = parse(merged(ingestion("a", text), {"metadata": {"uid": "u", "generation": 1}}))
    assert isinstance(found, Invalid)


@pytest.mark.exhaustive
def test_ingestion_with_hostile_spec_can_be_deleted(team: Team) -> None:
    text = '{"a": "' + "\\ud800" * 70_000 + '"}'
    team.apply(router(team.namespace, team.druid.port), ingestion(team.namespace, text))
    assert team.ready().reason == "InvalidSpec"
    team.delete()
    assert team.find() is None


@pytest.mark.parametrize("cluster", ["a b", "a,b"])
def test_ingestion_with_invalid_cluster_name_can_be_deleted(team: Team, cluster: str) -> None:
    team.apply(ingestion(team.namespace, druidCluster=cluster))
    assert team.ready().reason == "RouterNotFound"
    team.annotate(let_go="true")
    team.delete()
    assert team.find() is None


# A forged status


def forge_status(team: Team, id_: str, type_: str) -> None:
    """Forge a status that claims an unmanaged task or supervisor."""
    parent = team.get()
    history = [dict(entry) for entry in parent["status"]["history"]]
    for entry in history:
        entry |= {"id": id_, "state": "Running", "type": type_, "adopted": True}
    parent["status"] |= {"history": history, "taskId": id_}
    team.shared_env.sandbox.cluster.replace_status(parent)


def test_deletion_does_not_stop_task_named_only_in_status(team: Team) -> None:
    victim = f"victim-{team.namespace}"
    team.druid.tasks.add(victim, "index_parallel", "victims", {**json.loads(BATCH), "id": victim})
    team.apply(router(team.namespace, team.druid.port), ingestion(team.namespace), seconds=1)
    forge_status(team, victim, "native-batch")
    team.delete()
    assert team.find() is None
    assert team.druid.tasks[victim].state != "FAILED"


def test_supervisor_named_only_in_status_is_not_suspended(team: Team) -> None:
    victim = f"victim-{team.namespace}"
    own = f"own-{team.namespace}"
    path = ("spec", "dataSchema", "dataSource")
    theirs = json.loads(edited(KAFKA, *path, value=victim))
    team.druid.supervisors.submit(theirs, skip_unmodified=False)
    mine = edited(KAFKA, *path, value=own)
    team.apply(
        router(team.namespace, team.druid.port),
        ingestion(team.namespace, mine, "kafka", drift="Restore"),
        seconds=3,
    )
    forge_status(team, victim, "kafka")
    before = len(team.druid.seen)
    team.apply(ingestion(team.namespace, mine, "kafka", drift="Restore", suspend=True), seconds=3)
    writes = [one for one in team.druid.seen[before:] if one.startswith("POST") and victim in one]
    assert victim in team.druid.supervisors
    assert writes == []
