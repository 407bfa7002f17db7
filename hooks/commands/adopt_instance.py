"""`hooks adopt --instance`: adopt all Tenants of a PostgreSQLInstance, and their logins."""

from __future__ import annotations

import shlex
import sys
import threading
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence

from hooks import wiring
from hooks.clients import TENANTS
from hooks.commands import EXIT_FAILURE, print_errors
from hooks.commands.inventory import database_sizes
from hooks.commands.tables import size, table
from hooks.core import manifests, messages
from hooks.core.deadline import Deadline
from hooks.core.errors import EffectError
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


def run(settings: Settings, instance: str, approved: frozenset[StepName], choices: Choices) -> int:
    """Apply the approved steps, and print the table and the commands to run next."""
    bind, config = wiring.services(settings, records_events=True), wiring.tenant_config(settings)
    services = bind(Deadline(_LIST_SECONDS))
    sizes = database_sizes(services, config.controller_namespace, instance)
    tenants = services.kubernetes.list(TENANTS, fields={"spec.instanceRef": instance})
    plans = _adopt_each(
        sorted((manifests.namespace(each), manifests.name(each)) for each in tenants),
        lambda target: adopt(
            bind(Deadline(settings.request_seconds)), config, target, approved, choices
        ),
        lambda target, error: failure(bind(Deadline(settings.request_seconds)), target, error),
    )
    name_vault = bind(Deadline(settings.request_seconds)).credentials.named
    print_errors(*map(name_vault, _problems(plans)))
    lines = [table(list(_rows(plans, sizes, approved)))]
    if approved:
        lines += ["", *_syncs(instance, has_logins=any(plan.logins for plan in plans.values()))]
    lines += _remaining(plans, instance, approved, config.controller_namespace)
    sys.stdout.writelines(f"{line}\n" for line in lines)
    return 0 if all(plan.is_complete(approved) for plan in plans.values()) else EXIT_FAILURE


def _adopt_each(
    targets: Sequence[Target],
    adopt_one: Callable[[Target], Plan],
    failed: Callable[[Target, EffectError], Plan],
) -> dict[Target, Plan]:
    """Continue after a failure, and return to the Tenants that a sync had locked."""
    plans: dict[Target, Plan] = {}
    for attempt in range(_ATTEMPTS):
        if attempt and targets:
            threading.Event().wait(_PAUSE_SECONDS)
        busy = []
        for target in targets:
            try:
                plans[target] = adopt_one(target)
            except EffectError as error:
                plans[target] = failed(target, error)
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


def _rows(
    plans: Mapping[Target, Plan], sizes: Mapping[str, int], approved: frozenset[StepName]
) -> Iterator[Sequence[str]]:
    yield "KIND", "NAME", "DATABASE", "SIZE", "STEPS", "RESULT"
    for (namespace, name), plan in plans.items():
        database = plan.row.database if plan.row else "-"
        shown = size(sizes.get(database)) if plan.row and plan.row.database_oid else "-"
        is_held = bool(plan.unapproved(approved))
        outcome = _outcome(plan, approved, is_held=is_held)
        yield "pgtenant", f"{namespace}/{name}", database, shown, *outcome
        for login in plan.logins:
            outcome = _outcome(login, approved, is_held=is_held)
            yield "pglogin", f"{namespace}/{login.name}", database, "-", *outcome


def _outcome(
    plan: Plan | LoginPlan, approved: frozenset[StepName], *, is_held: bool
) -> tuple[str, str]:
    """Return the steps and the result; `is_held` if a step of the Tenant was not approved."""
    if plan.problems:
        return "-", "failed"
    if not plan.steps:
        return "-", plan.state if isinstance(plan, LoginPlan) else "nothing to adopt"
    result = "not done" if is_held or plan.unapproved(approved) else "done"
    return _joined({step.name for step in plan.steps}), result


def _syncs(instance: str, *, has_logins: bool) -> Iterator[str]:
    """Yield the commands for what the controller has no permission to do."""
    name, trigger = shlex.quote(instance), "sync-requested-at=$(date +%s) --overwrite"
    yield "# Replace restored ExternalSecrets, keeping their Secrets, and trigger the syncs:"
    yield _HAND_OVER
    yield f"kubectl annotate pginstance {name} {trigger}"
    yield f"kubectl annotate pgtenant -A --field-selector spec.instanceRef={name} {trigger}"
    if has_logins:
        yield f"kubectl annotate pglogin -A --all {trigger}"


def _remaining(
    plans: Mapping[Target, Plan], instance: str, approved: frozenset[StepName], namespace: str
) -> Iterator[str]:
    """Yield the commands that apply the steps that were not approved."""
    single = {target: plan for target, plan in plans.items() if not plan.required <= STEPS}
    if single:
        yield "\n# These Tenants need other steps. Review each without --apply first:"
    for target, plan in single.items():
        command, steps = messages.adopt_command(namespace, *target), plan.required
        if plan.has_step("imported"):  # keep the password of its current clients
            command, steps = command.replace(" exec ", " exec -i "), steps - {"credential"}
            command += " --password-stdin"
        yield f"{command} --apply {_joined(steps)}"
    eligible = [plan for plan in plans.values() if not plan.unapproved(STEPS)]
    parts: list[Plan | LoginPlan] = [*eligible]
    parts += (each for plan in eligible for each in plan.logins if not each.unapproved(STEPS))
    steps = frozenset(step.name for part in parts for step in part.steps)
    if not steps <= approved:
        command = messages.adopt_command(namespace, "--instance")
        yield f"\n# To apply the steps in the table:\n{command} {instance} --apply {_joined(steps)}"


def _joined(steps: Collection[StepName]) -> str:
    return ",".join(step for step in STEP_NAMES if step in steps)
