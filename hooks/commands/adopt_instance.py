"""`hooks adopt --instance`: adopt all Tenants of a PostgreSQLInstance, and their logins."""

from __future__ import annotations

import shlex
import time
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence

from hooks import wiring
from hooks.clients import TENANTS, Services
from hooks.commands import adopt_text, print_errors
from hooks.commands.adopt_document import Describer
from hooks.commands.inventory import database_sizes
from hooks.core import manifests, messages
from hooks.core.deadline import Deadline
from hooks.core.errors import EffectError
from hooks.core.manifests import Manifest
from hooks.settings import Settings
from hooks.tenant.adopt import STEP_NAMES, Busy, Choices, LoginPlan, Plan, StepName, adopt, failure

STEPS: frozenset[StepName] = frozenset({"retained", "instance", "restored", "refill"})
"""The steps that keep all data and passwords, and so can be approved for many Tenants at once."""

_LIST_SECONDS = 300
_ATTEMPTS, _PAUSE_SECONDS = 20, 0.5

# Only ExternalSecrets without an owner, which a restore leaves. Their Secrets stay.
_HAND_OVER = """\
kubectl get externalsecret -A -l app.kubernetes.io/managed-by=database-hooks -o go-template \\
  --template='{{range .items}}{{with .metadata}}{{if not .ownerReferences}}\
{{println .namespace .name}}{{end}}{{end}}{{end}}' |
  xargs -r -L1 kubectl delete externalsecret --cascade=orphan -n"""

Target = tuple[str, str]


def run(
    settings: Settings, instance: str, approved: frozenset[StepName], choices: Choices
) -> Manifest:
    """Apply the approved steps, print the problems, and return the adoption's document."""
    bind, config = wiring.services(settings, records_events=True), wiring.tenant_config(settings)
    services = bind(Deadline(_LIST_SECONDS))
    sizes = database_sizes(services, config.controller_namespace, instance)
    found = services.kubernetes.list(TENANTS, fields={"spec.instanceRef": instance})
    targets = sorted((manifests.namespace(each), manifests.name(each)) for each in found)
    plans = adopt_all(settings, bind, targets, approved, choices)
    name_vault = bind(Deadline(settings.request_seconds)).credentials.named
    print_errors(*map(name_vault, _problems(plans)))
    describer = Describer(approved, name_vault, sizes)
    return {
        "tenants": [describer.tenant(*target, plan) for target, plan in plans.items()],
        "complete": all(plan.is_complete(approved) for plan in plans.values()),
        "toReview": list(_to_review(plans)),
        "toApply": _to_apply(plans, instance, approved),
    }


def text(document: Manifest, instance: str, *, applied: bool) -> str:
    """Return the table, and the commands to run next."""
    tenants = document["tenants"]
    lines = [adopt_text.overview(tenants)]
    if applied:
        lines += ["", *_syncs(instance, has_logins=any(each["logins"] for each in tenants))]
    lines += adopt_text.remaining(document, lambda words: f"{messages.PLUGIN} {shlex.join(words)}")
    return "".join(f"{line}\n" for line in lines)


def adopt_all(
    settings: Settings,
    bind: Callable[[Deadline], Services],
    targets: Sequence[Target],
    approved: frozenset[StepName],
    choices: Choices,
) -> dict[Target, Plan]:
    """Continue after a failure, and return to the Tenants that a sync had locked."""
    plans: dict[Target, Plan] = {}
    config, seconds = wiring.tenant_config(settings), settings.request_seconds
    for attempt in range(_ATTEMPTS):
        if attempt and targets:
            time.sleep(_PAUSE_SECONDS)  # noqa: TID251  nothing signals the release of a lock
        busy = []
        for target in targets:
            try:
                plans[target] = adopt(bind(Deadline(seconds)), config, target, approved, choices)
            except EffectError as error:
                plans[target] = failure(bind(Deadline(seconds)), target, error)
                if isinstance(error, Busy):
                    busy.append(target)
        targets = busy
    return plans


def _problems(plans: Mapping[Target, Plan]) -> Iterator[str]:
    for (namespace, name), plan in plans.items():
        yield from (
            f"pgtenant {namespace}/{name}: {text}" for text in (*plan.problems, *plan.notes)
        )
        for login in plan.logins:
            yield from (f"pglogin {namespace}/{login.name}: {text}" for text in login.problems)


def _syncs(instance: str, *, has_logins: bool) -> Iterator[str]:
    """Yield the commands for what the controller has no permission to do."""
    name, trigger = shlex.quote(instance), "sync-requested-at=$(date +%s) --overwrite"
    yield "# Replace restored ExternalSecrets, keeping their Secrets, and trigger the syncs:"
    yield _HAND_OVER
    yield f"kubectl annotate pginstance {name} {trigger}"
    yield f"kubectl annotate pgtenant -A --field-selector spec.instanceRef={name} {trigger}"
    if has_logins:
        yield f"kubectl annotate pglogin -A --all {trigger}"


def _to_review(plans: Mapping[Target, Plan]) -> Iterator[list[str]]:
    """Yield the arguments for each Tenant that needs a step that --instance cannot apply."""
    for (namespace, name), plan in plans.items():
        if plan.required <= STEPS:
            continue
        steps, options = plan.required, []
        if plan.has_step("imported"):  # keep the password of its current clients
            steps, options = steps - {"credential"}, ["--password-stdin"]
        yield ["adopt", f"pgtenant/{name}", "-n", namespace, *options, "--apply", _joined(steps)]


def _to_apply(
    plans: Mapping[Target, Plan], instance: str, approved: frozenset[StepName]
) -> list[str] | None:
    """Return the arguments that apply the remaining steps that --instance can apply."""
    eligible = [plan for plan in plans.values() if not plan.unapproved(STEPS)]
    parts: list[Plan | LoginPlan] = [*eligible]
    parts += (each for plan in eligible for each in plan.logins if not each.unapproved(STEPS))
    steps = frozenset(step.name for part in parts for step in part.steps)
    if steps <= approved:
        return None
    return ["adopt", "--instance", instance, "--apply", _joined(steps)]


def _joined(steps: Collection[StepName]) -> str:
    return ",".join(step for step in STEP_NAMES if step in steps)
