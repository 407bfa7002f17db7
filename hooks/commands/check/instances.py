"""Check each PostgreSQLInstance with the diagnosis of `hooks why`."""

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

from hooks.clients import INSTANCES, Services
from hooks.commands.check.results import INSTANCE, Result, failed, not_checked, passed
from hooks.core.deadline import CALL_SECONDS, Deadline
from hooks.core.errors import EffectError
from hooks.diagnosis import Diagnosis
from hooks.instance.explain import KIND
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

THREADS = 16
_NOT_SYNCED = "if this persists, see docs/operate/troubleshooting.md#no-status-or-an-old-one"

Explain = Callable[[Manifest, Services], Diagnosis]


def check(
    explain: Explain, bind: Callable[[Deadline], Services], deadline: Deadline, namespace: str
) -> list[Result]:
    """Check the Instances concurrently, so that a server that hangs does not delay the others."""

    def check_one(name: str) -> Result:
        services = bind(deadline)
        try:
            if deadline.left() < 2 * CALL_SECONDS:
                return Result(INSTANCE, "not checked", "other Instances took too long")
            if (instance := services.kubernetes.get(INSTANCES, name)) is None:
                return Result(INSTANCE, "not checked", "it was just deleted")
            return _result(instance, explain(instance, services), namespace)
        except EffectError as error:
            return Result(INSTANCE, "not checked", str(error))

    try:
        names = sorted(map(manifests.name, bind(deadline).kubernetes.list(INSTANCES)))
    except EffectError as error:
        return not_checked(error, INSTANCE)
    with ThreadPoolExecutor(THREADS) as pool:
        checked = zip(names, pool.map(check_one, names), strict=True)
        return [replace(result, subject=name) for name, result in checked]


def _result(instance: Manifest, why: Diagnosis, controller_namespace: str) -> Result:
    ready = why.ready
    if ready.status == "False":
        steps = tuple(KIND.next_steps(instance, why, controller_namespace))
        fix = (*steps, f"see {KIND.page(ready.reason)}")
        return failed(INSTANCE, f"{ready.reason}: {ready.message}", *fix)
    if ready.status != "True":
        return failed(INSTANCE, f"not Ready yet: {ready.message}", _NOT_SYNCED)
    if KIND.ready(instance).get("status") != "True":
        return failed(INSTANCE, "the server works, but the status is not Ready yet", _NOT_SYNCED)
    if warning := why.details.get("warning"):
        return Result(INSTANCE, "warning", warning)
    return passed(INSTANCE, "Ready")
