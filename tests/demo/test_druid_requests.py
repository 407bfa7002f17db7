"""The Druid simulator responds to every request, whatever it stored before."""

import json
from itertools import product

import pytest

from hooks_demo.druid.behaviour import Behaviour
from hooks_demo.druid.rest import Api
from metalocal.http_server import Request
from tests.support.druid.contract import kafka, native

OVERLORD = "/druid/indexer/v1"
SUPERVISOR = f"{OVERLORD}/supervisor"
QUERY = {"query": "REPLACE INTO a OVERWRITE ALL SELECT 1 PARTITIONED BY ALL", "context": {"a": 1}}
CONFIG = {"dataSource": "a", "engine": "msq", "taskContext": {"maxNumTasks": 2}}
SUPERVISORS = [
    json.loads(kafka("a")) | {"id": "a"},
    {"type": "kinesis", "id": "a", "dataSchema": {"dataSource": "a"}, "ioConfig": {"stream": "s"}},
    {"type": "scheduled_batch", "id": "a", "spec": QUERY},
    {"type": "autocompact", "spec": CONFIG},
]
WRITES = [
    *((SUPERVISOR, one) for one in SUPERVISORS),
    (f"{OVERLORD}/task", json.loads(native("a"))),
    ("/druid/v2/sql/task", QUERY),
    (f"{OVERLORD}/compaction/config/datasources/a", CONFIG),
    ("/druid/coordinator/v1/config/compaction", CONFIG),
    ("/druid/coordinator/v1/rules/a", [{"type": "loadForever"}]),
]


def send(api, method, path, body=None):
    request = Request(method, path, {"Content-Type": "application/json"}, json.dumps(body).encode())
    return api.handle(request).status


def mistyped(value):
    """Yield copies in which the value, or one inside it, is replaced by each kind of JSON value."""
    yield from (None, 1, "x", [1], {"x": 1})
    if isinstance(value, dict):
        for key, item in value.items():
            yield from ({**value, key: other} for other in mistyped(item))
    elif isinstance(value, list) and value:
        yield from ([other] for other in mistyped(value[0]))


@pytest.mark.parametrize("version", ["33.0.0", "34.0.0"])
def test_supervisor_is_replaced_unless_druid_34_protects_its_stream(version):
    for old, new in product(SUPERVISORS, repeat=2):
        api = Api(Behaviour(version=version))
        status = send(api, "POST", SUPERVISOR, old)
        assert status == 200
        is_protected = version == "34.0.0" and old["type"] in ("kafka", "kinesis")
        is_refused = is_protected and new["type"] not in (old["type"], "autocompact")
        status = send(api, "POST", SUPERVISOR, new)
        assert status == (500 if is_refused else 200)


@pytest.mark.parametrize(
    ("version", "compacts"), [("33.0.0", "Coordinator"), ("34.0.0", "Supervisor")]
)
@pytest.mark.parametrize(("path", "valid"), WRITES)
def test_value_of_any_type_is_rejected_or_stays_readable(path, valid, version, compacts):
    for body in mistyped(valid):
        api = Api(Behaviour(version=version, compacts=compacts, seconds=0))
        status = send(api, "POST", path, body)
        assert status in (200, 202, 400, 500)
        status = send(api, "POST", path, valid)
        assert status in (200, 202, 400, 500)
        send(api, "POST", path, body)
        assert send(api, "GET", f"{OVERLORD}/tasks") == 200
        for id_ in list(api.supervisors):
            assert send(api, "GET", f"{SUPERVISOR}/{id_}/status") == 200
            status = send(api, "POST", f"{SUPERVISOR}/{id_}/terminate")
            assert status == 200
