"""`kubectl hooks check --provision`: create a throwaway Tenant, await Ready, and delete it.

A real Tenant shows the faults that rules miss. It is deleted only by its UID, because teams can
imitate a name or a label.
"""

import json
import secrets
import signal
import string
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field

from hooks.commands import kinds
from hooks.commands.check.results import PROVISION, Result, State
from hooks.core.conditions import READY
from hooks.plugin import objects
from hooks.plugin.check import cluster, diagnosis
from hooks.plugin.controller import Controller
from hooks.plugin.kubectl import Failure, Kubectl
from hooks.plugin.objects import Reference
from hooks.plugin.waiting import Waiter
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

LABELS = {f"{kinds.GROUP}/check": "provision"}
_PHASES = (
    *("Planned", "CredentialCreated", "RoleCreated", "DatabaseCreated"),
    *("ExternalSecretCreated", "CredentialProjected"),
)
_CREATED, _LOGIN, _DELETED = "Created", "LoginWorks", "Deleted"
_STAGES = ("Synced", *_PHASES, _LOGIN, READY)
"""The stages between the creation and the deletion."""
_RETRIED = ("Reconciling", "DependencyUnavailable")
"""The reasons that can end without anyone's help."""
_INTERRUPTED = "the Tenant is being deleted; interrupt again to stop waiting for that"
_SIGNALS = [each for each in signal.Signals if each.name in ("SIGINT", "SIGTERM", "SIGHUP")]


@dataclass(slots=True)
class Trial:
    """One throwaway Tenant.

    Attributes:
        kubectl: a detached kubectl, which Ctrl-C does not reach.
        pod: the controller, which explains a failure; None if the user cannot find it.
        seconds: the limit for provisioning, and again for the deletion.
        report: receives the result of each stage.
        interruptions: the number of signals so far. The first ends the provisioning, and the
            second the wait for the deletion.
    """

    kubectl: Kubectl
    pod: Controller | None
    seconds: float
    report: Callable[[Result], None]
    interruptions: int = 0
    _last: Manifest = field(default_factory=dict)

    def run(self, instance: str, namespace: str) -> None:
        """Run the stages. The Tenant is deleted however they end."""
        with self._catching_signals():
            waiter = Waiter(self.seconds)
            if (created := self._create(instance, namespace, waiter)) is None:
                return
            self._last = created
            try:
                self._await_ready(waiter)
            finally:
                self._delete(self._last)

    @contextmanager
    def _catching_signals(self) -> Iterator[None]:
        def count(*_: object) -> None:
            self.interruptions += 1

        caught = [each for each in _SIGNALS if signal.getsignal(each) != signal.SIG_IGN]
        previous = {each: signal.signal(each, count) for each in caught}
        try:
            yield
        finally:
            for number, handler in previous.items():
                signal.signal(number, handler)

    def _create(self, instance: str, namespace: str, waiter: Waiter) -> Manifest | None:
        wanted = _tenant(instance, namespace)
        try:
            options = "--filename=-", "--validate=false", "--output=json"
            return dict(json.loads(self.kubectl.run("create", *options, stdin=json.dumps(wanted))))
        except Failure as error:
            problem = f"not reached after {waiter.elapsed:.1f} s: {cluster.cause(error)}"
        # The response may have been lost. Only that would have the UID, so nothing is deleted.
        target = f"{kinds.TENANT.short}/{manifests.name(wanted)}", "-n", namespace
        delete = self.kubectl.command("delete", *target, "--ignore-not-found")
        fix: tuple[str, ...] = (f"if the Tenant was created all the same, run {delete}",)
        with suppress(Failure):
            if not self.kubectl.get("--filename=-", stdin=objects.as_input([Reference.of(wanted)])):
                fix = ("with -n, choose a namespace in which you may create Tenants",)
        self._report(_CREATED, "failed", problem, *fix)
        return None

    def _await_ready(self, waiter: Waiter) -> None:
        stages = list(_STAGES)
        problem = ""
        self._report(
            _CREATED, "passed", f"{Reference.of(self._last)}, after {waiter.elapsed:.1f} s"
        )
        for _ in waiter.polls():
            problem, is_final = self._observe()
            while stages and stages[0] in _reached(self._last):
                self._report(stages.pop(0), "passed", f"after {waiter.elapsed:.1f} s")
            if not stages:
                return
            if is_final or self.interruptions:
                break
        when = f"after {waiter.elapsed:.1f} s"
        if self.interruptions:
            self._report(stages[0], "not checked", f"interrupted {when}", _INTERRUPTED)
            return
        cause, *fix = (
            [problem] if problem else diagnosis.explain(self.kubectl, self.pod, self._last)
        )
        # The controller can notice a rejected login in any phase after it has created the role.
        stage = _LOGIN if diagnosis.is_rejected(cause) else stages[0]
        self._report(stage, "failed", f"not reached {when}: {cause}", *fix)

    def _observe(self) -> tuple[str, bool]:
        """Read the Tenant. Return any problem that its status lacks, and whether to give up."""
        tenant = Reference.of(self._last)
        try:
            manifest = objects.read(self.kubectl, [tenant]).get(tenant)
        except Failure as error:
            return f"the Tenant cannot be read: {cluster.cause(error)}", False
        if manifest is None or manifests.deleting(manifest):
            return "something else has deleted the Tenant", True
        self._last = manifest
        if _is_retained(manifest):
            return "something else has changed the Tenant's deletionPolicy", True
        ready = manifests.condition(manifest, READY)
        is_final = ready.get("status") == "False" and ready.get("reason") not in _RETRIED
        return "", is_final

    def _delete(self, manifest: Manifest) -> None:
        tenant = Reference.of(manifest)
        waiter = Waiter(self.seconds)
        path = f"/apis/{objects.API_VERSION}/namespaces/{tenant.namespace}/postgresqltenants"
        options = {"propagationPolicy": "Background", "preconditions": {"uid": tenant.uid}}
        is_deleting = False
        error = ""
        for _ in waiter.polls():
            try:
                if not is_deleting:
                    self.kubectl.raw("delete", f"{path}/{tenant.name}", options)
                    is_deleting = True
            except Failure as refusal:  # also if the Tenant is gone, or another has its name
                error = cluster.cause(refusal)
            try:
                current = objects.read(self.kubectl, [tenant]).get(tenant)
            except Failure as failure:
                error = cluster.cause(failure)
            else:
                if current is None:
                    self._report_deleted(manifest, waiter)
                    return
                manifest = current
                is_deleting = manifests.deleting(current)
                error = "" if is_deleting else error
            if self.interruptions > 1:
                break
        self._report_left(manifest, waiter, error, is_deleting=is_deleting)

    def _report_deleted(self, manifest: Manifest, waiter: Waiter) -> None:
        if _is_retained(manifest):
            problem = f"the policy Retain has kept anything named {manifest['spec']['database']}"
            fix = "see docs/operate/adoption.md#remove-what-was-retained"
            self._report(_DELETED, "failed", problem, fix)
        elif secret := self._await_secret(manifest, waiter):
            problem = f"the Tenant is deleted, but its {secret} is left"
            self._report(_DELETED, "failed", problem, "the garbage collector should delete it")
        else:
            self._report(_DELETED, "passed", f"{waiter.elapsed:.1f} s after the request")

    def _await_secret(self, manifest: Manifest, waiter: Waiter) -> str:
        """Wait for the Secret, which can outlast its owners. Return it if it is still seen."""
        name = manifests.status(manifest).get("credential", {}).get("secretRef", {}).get("name")
        if not name:
            return ""
        namespace = manifests.namespace(manifest)
        options = f"--namespace={namespace}", "--ignore-not-found", "--output=name"
        left = ""
        with suppress(Failure):  # the user need not be allowed to read Secrets
            for _ in waiter.polls():
                left = self.kubectl.run("get", f"secret/{name}", *options).strip()
                if not left or self.interruptions > 1:
                    break
        return left

    def _report_left(
        self, manifest: Manifest, waiter: Waiter, error: str, *, is_deleting: bool
    ) -> None:
        tenant = Reference.of(manifest)
        target = f"{kinds.TENANT.short}/{tenant.name}", "-n", tenant.namespace
        cause, *fix = [error] if error else diagnosis.explain(self.kubectl, self.pod, manifest)
        left = (
            f"{tenant} is left, and possibly its Secret, its password, and the role and database"
            f" {manifest['spec']['database']}"
        )
        completion = f"to delete them, run {self.kubectl.command('delete', *target)}"
        if is_deleting:
            why = self.kubectl.command("hooks", "why", *target)
            completion = f"the controller deletes them once the cause is fixed: see {why}"
        problem = f"not reached after {waiter.elapsed:.1f} s: {cause}"
        self._report(_DELETED, "failed", problem, *fix, left, completion)

    def _report(self, stage: str, state: State, message: str, *fix: str) -> None:
        self.report(Result(PROVISION, state, message, fix, stage))


def _tenant(instance: str, namespace: str) -> Manifest:
    name = "hooks-check-" + "".join(secrets.choice(string.ascii_lowercase) for _ in range(8))
    identifier = name.replace("-", "_")  # one for both, which `samerole` in pg_hba.conf admits
    return {
        "apiVersion": objects.API_VERSION,
        "kind": objects.TENANT,
        "metadata": {"name": name, "namespace": namespace, "labels": LABELS},
        "spec": {
            "instanceRef": instance,
            "database": identifier,
            "loginRole": identifier,
            "deletionPolicy": "Delete",
        },
    }


def _is_retained(tenant: Manifest) -> bool:
    return bool(tenant["spec"].get("deletionPolicy") != "Delete")


def _reached(tenant: Manifest) -> tuple[str, ...]:
    """Return the stages that the status shows."""
    ready = manifests.condition(tenant, READY)
    phase = manifests.status(tenant).get("phase")
    if ready.get("status") == "True":
        return _STAGES
    if phase == READY:  # which it no longer is
        return _STAGES[:-2]
    if phase in _PHASES:
        return _STAGES[: _STAGES.index(phase) + 1]
    return _STAGES[:1] if ready else ()
