"""Applications in Pods that keep inserting rows, each time with a new login from their Secret."""

import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import pairwise
from typing import NamedTuple

import yaml

from hooks.shared.manifests import Manifest
from tests.e2e.node.paths import ROOT
from tests.support.cluster.administrator import Administrator
from tests.support.server.process import until

_TABLE = "CREATE TABLE IF NOT EXISTS written (writer text, number integer)"
_LOOP = """
export PGCONNECT_TIMEOUT=3
for ((number = 1; ; number++)); do
  insert="INSERT INTO written VALUES ('$HOSTNAME', $number)"
  result=ok
  error=$(timeout 10 psql "$(<"/etc/database/$KEY")" -qc "$insert" 2>&1) || result=failed
  echo "$EPOCHREALTIME" "$number" "$result" $error
  sleep 0.5
done
"""


class Attempt(NamedTuple):
    """An insert, and whether the server acknowledged it."""

    time: float
    number: int
    is_acknowledged: bool


@dataclass(frozen=True)
class Writer:
    """A Pod like that of examples/orders.yaml, which must run in the same namespace."""

    admin: Administrator
    namespace: str
    name: str

    def attempts(self) -> list[Attempt]:
        """Return what the Pod has logged."""
        lines = map(str.split, self._log().splitlines())
        return [Attempt(float(at), int(number), result == "ok") for at, number, result, *_ in lines]

    def await_writes(self) -> None:
        """Wait until three more inserts are acknowledged."""
        wanted = len(self._acknowledged()) + 3
        try:
            until(lambda: len(self._acknowledged()) >= wanted)
        except TimeoutError as error:
            error.add_note(self._log()[-2000:])
            raise

    def lost(self) -> set[int]:
        """Return the acknowledged inserts that the database lacks."""
        acknowledged = {each.number for each in self._acknowledged()}
        select = f"SELECT number FROM written WHERE writer = '{self.name}'"  # noqa: S608  our name
        return acknowledged - set(map(int, query(self.admin, self.namespace, select)))

    def longest_outage(self) -> float:
        """Return the most seconds between two acknowledged inserts."""
        return max(later.time - each.time for each, later in pairwise(self._acknowledged()))

    def _acknowledged(self) -> list[Attempt]:
        return [each for each in self.attempts() if each.is_acknowledged]

    def _log(self) -> str:
        return self.admin.kubectl("logs", self.name, "-n", self.namespace)


@contextmanager
def writing(admin: Administrator, namespace: str, key: str = "uri") -> Iterator[Writer]:
    """Run a writer with the connection string in a key of the Secret."""
    query(admin, namespace, _TABLE)
    writer = Writer(admin, namespace, f"writer-{uuid.uuid4().hex[:8]}")
    pod = (f"pod/{writer.name}", "-n", namespace)
    admin.apply(_pod(writer, key))
    try:
        admin.kubectl("wait", *pod, "--for=condition=Ready", "--timeout=120s")
        writer.await_writes()
        yield writer
    finally:
        admin.kubectl("delete", *pod, "--wait=false")


def query(admin: Administrator, namespace: str, sql: str) -> list[str]:
    """Run SQL in the application's Pod, with the connection string that it had at its start."""
    psql = 'psql "$DATABASE_URL" -XAtq -v ON_ERROR_STOP=1'
    command = ("exec", "-i", "deploy/orders", "-n", namespace, "--", "sh", "-c", psql)
    return admin.kubectl(*command, stdin=f"SET client_min_messages = error; {sql}").split()


def _pod(writer: Writer, key: str) -> Manifest:
    *_, application = yaml.safe_load_all((ROOT / "examples" / "orders.yaml").read_text())
    spec = application["spec"]["template"]["spec"]
    (container,) = spec["containers"]
    del container["readinessProbe"]
    container["command"] = ["bash", "-c", _LOOP]
    container["env"].append({"name": "KEY", "value": key})
    metadata = {"name": writer.name, "namespace": writer.namespace}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}
