"""`hooks adopt`: let a Tenant take over a database, or replace what it has lost."""

from __future__ import annotations

import argparse
import sys
from collections.abc import Callable, Iterator
from dataclasses import replace

from hooks import wiring
from hooks.clients import TENANTS
from hooks.commands import NOT_DONE, complain
from hooks.core import manifests
from hooks.core.deadline import Deadline
from hooks.core.errors import EffectError
from hooks.serving import telemetry
from hooks.settings import Settings
from hooks.tenant.adopt import WORDS, Plan, Word, adopt


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Take the Tenants and the steps."""
    parser.add_argument(
        "target", metavar="NAMESPACE[/NAME]", help="a Tenant, or all of a namespace"
    )
    parser.add_argument(
        "--apply",
        default="",
        metavar="STEPS",
        help=f"carry out these steps, comma-separated: {', '.join(WORDS)};"
        " without it they are only shown",
    )


def main(arguments: argparse.Namespace) -> int:
    """Show the steps, and carry out those that were accepted."""
    namespace, slash, name = arguments.target.partition("/")
    if slash and not name:  # a variable of a script may have been empty
        return complain(
            f"{arguments.target} names no Tenant: remove the / for all Tenants of the namespace"
        )
    words = {word.strip() for word in arguments.apply.split(",")} - {""}
    accepted = frozenset(word for word in WORDS if word in words)
    if words - accepted:
        return complain(f"--apply takes {', '.join(WORDS)}")
    if not name and "credential" in accepted:
        return complain("a new credential is made for one Tenant at a time: name it")
    settings = Settings.from_process()
    telemetry.setup(settings.log_level, stream=sys.stderr)
    return _carry_out(_plans(settings, namespace, name, accepted), accepted)


def _plans(
    settings: Settings, namespace: str, name: str, accepted: frozenset[Word]
) -> Iterator[tuple[str, Plan]]:
    """Plan for one Tenant, or for all of a namespace when no name is given."""
    bind, config = wiring.services(settings), wiring.tenant_config(settings)
    names = [name]
    if not name:
        found = bind(Deadline(settings.request_seconds)).kubernetes.list(TENANTS)
        names = sorted(
            manifests.name(one) for one in found if manifests.namespace(one) == namespace
        )
        if not names:
            print(f"{namespace}: this namespace has no PostgreSQLTenant")  # noqa: T201  for who typed it
    for each in names:
        bound = bind(Deadline(settings.request_seconds))
        try:
            plan = adopt(bound, config, (namespace, each), accepted)
            yield f"{namespace}/{each}", _told(plan, bound.credentials.named)
        except EffectError as error:
            yield f"{namespace}/{each}", Plan((str(error),))


def _told(plan: Plan, tell: Callable[[str], str]) -> Plan:
    """Return the plan in the words of the vault that answers."""
    steps = tuple(replace(step, description=tell(step.description)) for step in plan.steps)
    return replace(plan, problems=tuple(map(tell, plan.problems)), steps=steps)


def _carry_out(plans: Iterator[tuple[str, Plan]], accepted: frozenset[Word]) -> int:
    code = 0
    for tenant, plan in plans:
        for problem in plan.problems:
            code = complain(f"{tenant}: {problem}", code=NOT_DONE)
        missing = [step.word for step in plan.steps if step.word not in accepted]
        done = f"not done, --apply lacks {','.join(missing)}" if missing else "done"
        for step in plan.steps:
            print(f"{tenant}: {step.word}: {step.description} ({done})")  # noqa: T201  for who typed it
        if not plan.problems and not plan.steps:
            print(f"{tenant}: nothing to adopt")  # noqa: T201  the same
    return code
