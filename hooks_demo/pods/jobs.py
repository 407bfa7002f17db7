"""A simulated Job controller and kubelet, which run a Job's Pod as a local process.

An unfinished Job gets a Pod, and the result of its process is written to the status of both. The
process is killed if the Job is deleted or exceeds its deadline. Call `start` to run Jobs in the
background, or `settle` to run them step by step.

Limitations: one Pod at a time; no resumption, TTL, scheduling or grace periods; a failed Pod is
replaced without backoff.
"""

import contextlib
import threading
import time
from dataclasses import dataclass
from datetime import UTC
from functools import partial
from typing import TYPE_CHECKING

from hooks.shared import manifests
from hooks_demo.pods import job_pod, job_status
from hooks_demo.pods.change_worker import ChangeWorker
from metalocal.cluster.edits import edit_status
from metalocal.cluster.kinds import JOB, POD, SERVICE_ACCOUNT, ApiError

if TYPE_CHECKING:
    from collections.abc import Callable
    from datetime import datetime
    from pathlib import Path

    from hooks.shared.manifests import Manifest
    from hooks_demo.pods.job_pod import PodProcess
    from metalocal.cluster.interface import Change, Cluster
    from metalocal.cluster.kinds import ApiKind
    from metalocal.cluster.server import ApiServer

_STOP_SECONDS = 10.0


@dataclass(slots=True)
class _Run:
    """The execution of one Job."""

    job: Manifest
    thread: threading.Thread | None = None
    pod_uid: str = ""
    container: PodProcess | None = None
    ended: bool = False

    def kill(self) -> None:
        if self.container is not None:
            self.container.process.kill()


class Jobs:
    """Runs the Jobs of a cluster."""

    def __init__(
        self,
        cluster: Cluster,
        api: ApiServer,
        directory: Path,
        clock: Callable[[], datetime],
    ) -> None:
        """Keep the Pods' files in `directory`, which must exist. Pods connect to `api`."""
        self._cluster = cluster
        self._api = api
        self._directory = directory
        self._clock = clock
        self._lock = threading.Lock()
        self._runs: dict[str, _Run] = {}
        self._stopping = False
        self._worker = ChangeWorker(cluster, (JOB, SERVICE_ACCOUNT), self._start_pending)
        self._unsubscribe = cluster.subscribe(self._on_change)

    def start(self) -> None:
        """Run Jobs in the background until `stop`."""
        self._worker.start()

    def stop(self) -> None:
        """Kill the running Pods and stop watching for Jobs."""
        self._stopping = True
        self._worker.stop()
        self._unsubscribe()
        for run in self._running():
            run.kill()
            if run.thread is not None:
                run.thread.join(_STOP_SECONDS)

    def _start_pending(self) -> int:
        """Start every runnable Job that has not started yet; return their number."""
        started = 0
        for job in self._cluster.list(JOB):
            uid = manifests.uid(job)
            if not job_status.is_runnable(job) or not self._has_account(job):
                continue
            with self._lock:
                if uid in self._runs or self._stopping:
                    continue
                run = self._runs[uid] = _Run(job)
            run.thread = threading.Thread(target=self._run, args=(run,), daemon=True)
            run.thread.start()
            started += 1
        return started

    def settle(self) -> int:
        """Run all runnable Jobs to completion; return how many were started."""
        started = self._start_pending()
        for run in self._running():
            if run.thread is not None:
                run.thread.join()
        return started

    def logs(self) -> str:
        """Return everything that Pods have printed so far."""
        files = sorted(self._directory.glob("*/log"))
        return "\n".join(file.read_text(errors="replace") for file in files)

    def _on_change(self, change: Change, obj: Manifest, /) -> None:
        """Kill the process of a deleted Job or Pod."""
        if change == "DELETED":
            uid = manifests.uid(obj)
            for run in self._running():
                if uid in (manifests.uid(run.job), run.pod_uid):
                    run.kill()

    def _running(self) -> list[_Run]:
        with self._lock:
            return [run for run in self._runs.values() if not run.ended]

    def _has_account(self, job: Manifest) -> bool:
        """Return whether the Job's ServiceAccount exists, and record an Event if it does not."""
        account = job_pod.account_of(job)
        found = self._cluster.get(SERVICE_ACCOUNT, manifests.namespace(job), account)
        if found is None and account != "default":
            text = f'Error creating: pods is forbidden: serviceaccount "{account}" not found'
            if not any(event["message"] == text for event in self._cluster.events):
                self._cluster.record_event(job, "FailedCreate", text)
            return False
        return True

    def _run(self, run: _Run) -> None:
        try:
            self._work(run)
        except ApiError:
            # The namespace is terminating and accepts no new Pods.
            run.kill()
        finally:
            run.ended = True

    def _work(self, run: _Run) -> None:
        """Run Pods until one succeeds or the Job reaches its deadline or backoff limit."""
        spec, failed, cause = run.job["spec"], 0, None
        seconds = spec.get("activeDeadlineSeconds")
        deadline = None if seconds is None else time.monotonic() + seconds
        started = self._now()
        self._report(JOB, run.job, lambda _: job_status.job_running(started))
        while cause is None:
            code = self._attempt(run, deadline)
            if code == 0:
                self._report(JOB, run.job, partial(job_status.job_complete, now=self._now()))
                return
            failed += 1
            if code is None:
                cause = job_status.DEADLINE
            elif failed > spec["backoffLimit"]:
                cause = job_status.BACKOFF_LIMIT
        end = partial(job_status.job_failed, failed=failed, cause=cause, now=self._now())
        self._report(JOB, run.job, end)

    def _attempt(self, run: _Run, deadline: float | None) -> int | None:
        """Run one Pod and return its exit code, or None if the Job's deadline has passed."""
        pod = self._cluster.create(job_pod.pod_of(run.job))
        run.pod_uid = manifests.uid(pod)
        started = self._now()
        run.container = container = job_pod.start(pod, self._api, self._directory)
        # If the Job was deleted before the process started, `_on_change` had nothing to kill.
        if self._cluster.get(JOB, manifests.namespace(pod), manifests.name(run.job)) is None:
            run.kill()
        self._report(POD, pod, lambda _: job_status.pod_running(pod, started))
        remaining = None if deadline is None else deadline - time.monotonic()
        code = container.process.wait(remaining)
        if code is None:
            run.kill()
            with contextlib.suppress(ApiError):
                self._cluster.delete(POD, manifests.namespace(pod), manifests.name(pod))
            return None
        now = self._now()
        message = container.message
        end = partial(job_status.pod_ended, pod, code=code, message=message, now=now)
        self._report(POD, pod, end)
        return code

    def _report(self, kind: ApiKind, obj: Manifest, status: Callable[[Manifest], Manifest]) -> None:
        """Replace an object's status with the result of `status(current status)`."""

        def change(live: Manifest) -> None:
            new = status(dict(live))
            live.clear()
            live.update(new)

        edit_status(self._cluster, kind, obj, change)

    def _now(self) -> str:
        return self._clock().astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
