"""`hooks adopt`: import or take over a database, or replace a lost database or password."""

from __future__ import annotations

import argparse
import getpass
import json
import sys
from collections.abc import Callable

from hooks import wiring
from hooks.clients import TENANTS
from hooks.commands import EXIT_FAILURE, adopt_instance, print_errors
from hooks.core import manifests
from hooks.core.deadline import Deadline
from hooks.core.errors import EffectError
from hooks.serving import telemetry
from hooks.settings import Settings
from hooks.tenant.adopt import STEP_NAMES, Choices, LoginPlan, Plan, StepName, adopt, failure

MAX_PASSWORD_BYTES = 1024


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the target, the approved steps and the options for an import."""
    parser.add_argument(
        "target",
        nargs="?",
        metavar="NAMESPACE[/NAME]",
        help="a Tenant, or all Tenants of a namespace",
    )
    parser.add_argument(
        "--apply",
        default="",
        metavar="STEPS",
        help=f"apply these comma-separated steps:"
        f" {', '.join(STEP_NAMES)}; the default is a dry run",
    )
    parser.add_argument(
        "--password-stdin",
        action="store_true",
        help="read the current password of an imported database's owner from stdin, and keep it",
    )
    parser.add_argument(
        "--keep-connect",
        metavar="ROLES",
        help="the roles that keep the database privileges that they have through PUBLIC:"
        " comma-separated names, all or none; a dry run shows the default",
    )
    parser.add_argument(
        "--instance",
        help="instead of a target: all Tenants and PostgreSQLLogins of this PostgreSQLInstance",
    )


def main(arguments: argparse.Namespace) -> int:
    """List the adoption steps, and apply them if all are approved."""
    requested = _split(arguments.apply)
    approved = frozenset(step for step in STEP_NAMES if step in requested)
    if requested - approved:
        return print_errors(f"--apply takes {', '.join(STEP_NAMES)}")
    if problem := _target_problem(arguments, approved):
        return print_errors(problem)
    settings = Settings.from_process()
    try:
        choices = _choices(arguments)
    except ValueError as error:
        return print_errors(str(error))
    telemetry.setup(settings.log_level, stream=sys.stderr)
    try:
        if arguments.instance:
            return adopt_instance.run(settings, arguments.instance, approved, choices)
        namespace, _, name = arguments.target.partition("/")
        return _adopt_each(settings, namespace, name, approved, choices)
    except EffectError as error:
        return print_errors(str(error), code=EXIT_FAILURE)


def _target_problem(arguments: argparse.Namespace, approved: frozenset[StepName]) -> str | None:
    if bool(arguments.target) == bool(arguments.instance):
        return "specify either NAMESPACE[/NAME] or --instance"
    if arguments.instance and not approved <= adopt_instance.STEPS:
        others = ", ".join(sorted(approved - adopt_instance.STEPS))
        return f"--instance cannot apply {others}: use NAMESPACE/NAME"
    _, slash, name = (arguments.target or "").partition("/")
    if slash and not name:  # a script's variable may have been empty
        return f"{arguments.target} names no Tenant: remove the / for all Tenants of the namespace"
    if not name and (approved & {"credential", "imported"} or arguments.password_stdin):
        return "an import or a new password applies to one Tenant: use NAMESPACE/NAME"
    return None


def _split(text: str) -> frozenset[str]:
    return frozenset(map(str.strip, text.split(","))) - {""}


def _choices(arguments: argparse.Namespace) -> Choices:
    keep = None if arguments.keep_connect is None else _split(arguments.keep_connect)
    if keep == frozenset():
        raise ValueError("--keep-connect takes comma-separated role names, all or none")
    if not arguments.password_stdin:
        return Choices(keep_connect=keep)
    if sys.stdin.isatty():
        return Choices(parse_password(getpass.getpass().encode()), keep)
    return Choices(parse_password(sys.stdin.buffer.read(MAX_PASSWORD_BYTES + 1)), keep)


def parse_password(data: bytes) -> str:
    """Decode a password, without a byte order mark and final line breaks; raise ValueError."""
    if len(data) > MAX_PASSWORD_BYTES:
        raise ValueError(f"the password on stdin is longer than {MAX_PASSWORD_BYTES} bytes")
    password = data.decode(json.detect_encoding(data), errors="replace").rstrip("\r\n")
    if not password:
        raise ValueError("there is no password on stdin: with kubectl exec, add -i")
    if not (password.isascii() and password.isprintable()):
        raise ValueError(
            "the password must be one line of printable ASCII: change it first, or generate a new"
            " one with --apply imported,credential"
        )
    return password


def _adopt_each(
    settings: Settings, namespace: str, name: str, approved: frozenset[StepName], choices: Choices
) -> int:
    bind, config = wiring.services(settings, records_events=True), wiring.tenant_config(settings)
    names, plans = [name], []
    if not name:
        found = bind(Deadline(settings.request_seconds)).kubernetes.list(TENANTS)
        names = sorted(manifests.name(t) for t in found if manifests.namespace(t) == namespace)
        if not names:
            sys.stdout.write(f"{namespace}: this namespace has no PostgreSQLTenant\n")
    for each in names:
        services = bind(Deadline(settings.request_seconds))
        try:
            plan = adopt(services, config, (namespace, each), approved, choices)
        except EffectError as error:
            plan = failure(bind(Deadline(settings.request_seconds)), (namespace, each), error)
        _report(namespace, each, plan, approved, services.credentials.named)
        plans.append(plan)
    if not all(plan.is_complete(approved) for plan in plans):
        return EXIT_FAILURE
    if approved and not any(plan.required or _repeats_import(plan, approved) for plan in plans):
        return print_errors(
            "--apply changed nothing: no adoption step is required", code=EXIT_FAILURE
        )
    return 0


def _repeats_import(plan: Plan, approved: frozenset[StepName]) -> bool:
    """Return whether the import is already complete; only an adopted row has a salt."""
    return "imported" in approved and plan.former is not None and plan.former.salt is not None


def _report(
    namespace: str,
    name: str,
    plan: Plan,
    approved: frozenset[StepName],
    name_vault: Callable[[str], str],
) -> None:
    tenant = f"{namespace}/{name}"
    print_errors(*(f"{tenant}: {name_vault(text)}" for text in (*plan.problems, *plan.notes)))

    def steps(part: Plan | LoginPlan, subject: str = "") -> list[str]:
        missing = ",".join(dict.fromkeys([*plan.unapproved(approved), *part.unapproved(approved)]))
        outcome = f"not done, --apply lacks {missing}" if missing else "done"
        return [f"{step.name}: {subject}{step.description} ({outcome})" for step in part.steps]

    lines = steps(plan)
    if not plan.required and plan.is_complete(approved):
        lines = ["nothing to adopt"]
    for login in plan.logins:
        subject = f"PostgreSQLLogin {login.name}: "
        print_errors(*(f"{tenant}: {subject}{name_vault(text)}" for text in login.problems))
        if not login.problems:
            lines += steps(login, subject) or [f"{subject}{login.state}"]
    sys.stdout.writelines(f"{tenant}: {line}\n" for line in lines)
