"""The work that a part of a benchmark causes: syncs, API requests and processor time."""

import json
import time
from collections import Counter
from pathlib import Path

from bench.processes import cpu_by_program
from hooks.shared.manifests import Manifest

Figures = dict[str, float]

CONTROLLER = "controller"
_CLIENTS = {
    "database-hooks": CONTROLLER,
    "metacontroller": "Metacontroller",
    "external-secrets": "External Secrets",
}
"""By the first word of the user agent. The simulators count as other clients."""
_QUIET_SECONDS = 1.0


class Usage:
    """Measures from its creation, in the API server's audit log and the controller's log."""

    def __init__(self, audit_log: Path, controller_log: Path) -> None:
        self._audit, self._log = Tail(audit_log), Tail(controller_log)
        self._cpu = cpu_by_program()

    def cpu_seconds(self) -> Figures:
        """Return the processor time of each program."""
        used = {name: total - self._cpu.get(name, 0) for name, total in cpu_by_program().items()}
        return {f"CPU seconds: {name}": used[name] for name in sorted(used)}

    def controller_cpu_seconds(self) -> Figures:
        """Return the processor time of the controller alone."""
        name = f"CPU seconds: {CONTROLLER}"
        return {name: self.cpu_seconds()[name]}

    def per_tenant(self, tenants: int) -> Figures:
        """Return the syncs, and the requests of each client, divided by the number of Tenants."""
        hooks = [line for line in self._log.records() if line.get("event") == "hook"]
        syncs = sum((line["resource"], line["hook"]) == ("tenant", "sync") for line in hooks)
        counts = {"syncs per Tenant": syncs, **requests_by_client(self._audit.records())}
        return {name: count / tenants for name, count in counts.items()}


def requests_by_client(audited: list[Manifest]) -> dict[str, int]:
    """Count each client's requests in total, and the controller's by verb and resource too."""
    totals: Counter[str] = Counter()
    own: Counter[str] = Counter()
    for event in audited:
        if event["verb"] == "watch" or "objectRef" not in event:  # or discovery, or a probe
            continue
        client = _CLIENTS.get(event.get("userAgent", "").partition("/")[0], "other clients")
        totals[f"requests per Tenant: {client}"] += 1
        if client == CONTROLLER:
            verb, resource = event["verb"], event["objectRef"]["resource"]
            own[f"requests per Tenant: {client}, {verb} {resource}"] += 1
    return dict(sorted((totals + own).items()))


def await_quiet(log: Path) -> None:
    """Wait until the controller has logged nothing for a second."""
    size = -1
    while size != (size := log.stat().st_size):
        time.sleep(_QUIET_SECONDS)  # noqa: TID251  no event marks the end


class Tail:
    """The JSON lines that a log gains from now on."""

    def __init__(self, path: Path) -> None:
        self._path, self._start = path, path.read_bytes().rfind(b"\n") + 1

    def records(self) -> list[Manifest]:
        """Return the complete lines so far."""
        complete = self._path.read_bytes()[self._start :].split(b"\n")[:-1]
        return [json.loads(line) for line in complete]
