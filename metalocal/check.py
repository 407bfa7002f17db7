"""`metalocal check`: report what an API server, Metacontroller or the hooks would reject.

Each object is validated as if it were created in an empty cluster: schema, CEL rules and metadata.
Controllers are parsed as Metacontroller parses them. With a hook, each parent is also synced once
and the returned status is reported.

Update restrictions need a stored object, so they are not checked. Built-in kinds are checked for
field names and types. A kind without a CRD in the files is reported as not checked.
"""

import json
import tempfile
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from metalocal import hook
from metalocal.cluster import admission
from metalocal.cluster.admission import unknown_fields
from metalocal.cluster.kinds import CRD, ApiError, ApiKind, Resource
from metalocal.cluster.memory import MemoryCluster
from metalocal.cluster.server import ApiServer
from metalocal.files import FileManifest, Files
from metalocal.metacontroller import config
from metalocal.metacontroller.config import BadController
from metalocal.metacontroller.events import Event, HookCalled
from metalocal.metacontroller.runner import Runner
from metalocal.metacontroller.state import RunnerCrashed, SyncError, TooManyRequests
from metalocal.metacontroller.webhook import HookConnection
from metalocal.run import now
from metalocal.schema.validation import metadata_problems
from metalocal.session import (
    Session,
    is_controller,
    missing_crd_message,
    suggest_kind,
    without_server_fields,
)
from metalocal.view import returned_status, shorten, summary

_INVALID = 422


@dataclass(frozen=True, slots=True)
class Finding:
    """One line about a file, or about an object in it."""

    path: Path
    subject: str
    text: str
    is_problem: bool = True

    def __str__(self) -> str:
        line = ": ".join(filter(None, (str(self.path), self.subject, self.text)))
        return " ".join(line.split())


@dataclass(slots=True)
class Report:
    """The findings, and how many manifests were and were not checked."""

    findings: list[Finding] = field(default_factory=list)
    checked: int = 0
    unchecked: int = 0

    @property
    def problems(self) -> int:
        """Return the number of findings that are problems."""
        return sum(finding.is_problem for finding in self.findings)

    def __str__(self) -> str:
        counts = {
            "checked": self.checked,
            "not checked": self.unchecked,
            "problems": self.problems,
        }
        shown = ("checked", "problems")
        return ", ".join(f"{what}: {n}" for what, n in counts.items() if n or what in shown)


def check(files: Files) -> Report:
    """Validate all manifests, without a server or a hook."""
    found, unreadable = files.manifests()
    report = Report([Finding(problem.path, "", problem.text) for problem in unreadable])
    report.findings += [
        Finding(each.path, "", each.text, is_problem=False) for each in files.skipped_entries()
    ]
    cluster = MemoryCluster([], now)
    for each in found:
        if each.manifest.get("kind") == CRD.kind:
            with suppress(ApiError):  # reported below, with the other objects
                cluster.apply(without_server_fields(each.manifest))
    for each in found:
        _check_manifest(each, cluster, report)
    return report


def sync_parents(
    files: Files, connection: HookConnection, command: str, refusals: frozenset[str], report: Report
) -> None:
    """Sync each parent once, and add the hooks' results to the report.

    Args:
        files: the manifests.
        connection: how to reach the hooks.
        command: starts the hooks; empty if they are already running.
        refusals: reasons of the Ready condition that count as problems, such as InvalidSpec.
        report: receives the findings.

    Raises:
        HookUnreachable: The hooks cannot be reached.
    """
    cluster = MemoryCluster([], now)
    session = Session(cluster, files)
    session.apply()
    calls: list[Event] = []
    paths = {_identity(each.manifest): each.path for each in files.manifests()[0]}
    with (
        ApiServer(cluster) as server,
        tempfile.TemporaryDirectory(prefix="metalocal-") as directory,
        hook.connect(connection, command, server.kubeconfig(Path(directory) / "c")) as connected,
    ):
        # `check` reports the invalid controllers.
        controllers, _ = config.partition_valid(session.controllers, cluster)
        runner = Runner(cluster, controllers, connect=connected, on_event=calls.append)
        for kind, parent in list(_parents(cluster, controllers)):
            subject = manifests.title(parent)
            path = paths.get(_identity(parent))
            if path is None:
                continue  # a Namespace that was created implicitly
            calls.clear()
            try:
                runner.sync(kind, manifests.namespace(parent), manifests.name(parent))
            except (SyncError, TooManyRequests, RunnerCrashed) as error:
                report.findings.append(Finding(path, subject, shorten(str(error))))
                continue
            status = returned_status([event for event in calls if isinstance(event, HookCalled)])
            reason = manifests.condition({"status": status}, "Ready").get("reason")
            text = f"the hook returned {summary(status) or _describe_status(status)}"
            finding = Finding(path, subject, text, is_problem=reason in refusals)
            report.findings.append(finding)


def _describe_status(status: object) -> str:
    """Describe a status that has no Ready condition, phase or state."""
    if not isinstance(status, dict) or not status:
        return "no status"
    return shorten(f"a status without a Ready condition: {json.dumps(status)}")


def _parents(
    cluster: MemoryCluster, controllers: list[Manifest]
) -> Iterator[tuple[ApiKind, Manifest]]:
    found: dict[str, tuple[ApiKind, Manifest]] = {}
    for controller in controllers:
        for kind, parent in config.read(controller, cluster).select_parents(cluster):
            found.setdefault(manifests.uid(parent), (kind, parent))
    yield from found.values()


def _identity(manifest: Manifest) -> tuple[object, ...]:
    """Return a key that matches an object to its file; a missing namespace means `default`."""
    namespace = manifests.namespace(manifest) or "default"
    return manifest.get("apiVersion"), manifest.get("kind"), namespace, manifests.name(manifest)


def _check_manifest(each: FileManifest, cluster: MemoryCluster, report: Report) -> None:
    manifest = each.manifest
    subject = manifests.title(each.manifest)
    if is_controller(manifest):
        try:
            config.read(manifest, cluster)
        except BadController as error:
            if error.missing:
                report.unchecked += 1
                text = f"not checked: there is no CRD in these files for {error.missing}"
                report.findings.append(Finding(each.path, subject, text, is_problem=False))
                return
            report.findings.append(Finding(each.path, "", str(error)))
        report.checked += 1
        return
    served = {(each.kind.api_version, each.kind.kind): each for each in cluster.resources}
    resource = served.get((str(manifest.get("apiVersion")), str(manifest.get("kind"))))
    if resource is None:
        report.unchecked += 1
        report.findings.append(_unknown_kind(each.path, subject, manifest, served))
        return
    report.checked += 1
    report.findings += [Finding(each.path, subject, text) for text in _problems(resource, manifest)]
    report.findings += [
        Finding(each.path, subject, text, is_problem=False)
        for text in cluster.unchecked_rules(manifest)
    ]


def _unknown_kind(
    path: Path, subject: str, manifest: Manifest, served: dict[tuple[str, str], Resource]
) -> Finding:
    """Report a misspelled kind as a problem, and a kind defined elsewhere as not checked."""
    if suggestion := suggest_kind(manifest, served):
        return Finding(path, subject, suggestion)
    return Finding(path, subject, f"not checked: {missing_crd_message(manifest)}", is_problem=False)


def _problems(resource: Resource, manifest: Manifest) -> list[str]:
    """Return the errors that an API server would report when the object is created."""
    stored: Manifest = {}
    found: list[str] = []
    try:
        unknown = [f"{path}: unknown field" for path in unknown_fields(resource.schema, manifest)]
        stored = admission.canonical(without_server_fields(manifest))
        admission.created(resource, stored)
    except ApiError as error:
        if error.status != _INVALID:
            return [str(error)]
        # The error joins all problems into one message, but each needs a line of its own here.
        problems = [*metadata_problems(stored), *resource.schema.problems(stored)]
        found = [str(problem) for problem in problems]
    return found + unknown
