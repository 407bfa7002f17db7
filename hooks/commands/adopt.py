"""`hooks adopt`: import or take over a database, or replace a lost database or password."""

from __future__ import annotations

import argparse
import getpass
import json
import sys
from collections.abc import Iterator

from hooks import wiring
from hooks.clients import TENANTS
from hooks.commands import EXIT_FAILURE, adopt_instance, adopt_text, print_errors
from hooks.commands.adopt_document import Describer
from hooks.core import manifests
from hooks.core.deadline import Deadline
from hooks.core.errors import EffectError
from hooks.core.manifests import Manifest
from hooks.serving import telemetry
from hooks.settings import Settings
from hooks.tenant.adopt import STEP_NAMES, Choices, Plan, StepName

MAX_PASSWORD_BYTES = 1024


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the target, the approved steps and the options for an import."""
    parser.add_argument(
        "target",
        nargs="?",
        metavar="NAMESPACE[/NAME]",
        help="a Tenant, or all Tenants of a namespace",
    )
    parser.add_argument("-n", "--namespace", help="namespace of pgtenant/NAME")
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
    parser.add_argument(
        "-o", "--output", choices=("text", "json"), default="text", help="format (default: text)"
    )


def main(arguments: argparse.Namespace) -> int:
    """List the adoption steps, and apply them if all are approved."""
    code, document = _run(arguments)
    if arguments.output == "json":  # also after an error, which tells it from an older release
        empty = {"tenants": [], "complete": False, "toReview": [], "toApply": None}
        sys.stdout.write(f"{json.dumps(empty | document, indent=2)}\n")
    return code


def _run(arguments: argparse.Namespace) -> tuple[int, Manifest]:
    if arguments.namespace and arguments.target:
        arguments.target = f"{arguments.namespace}/{arguments.target.removeprefix('pgtenant/')}"
    requested = _split(arguments.apply)
    approved = frozenset(step for step in STEP_NAMES if step in requested)
    if requested - approved:
        return print_errors(f"--apply takes {', '.join(STEP_NAMES)}"), {}
    if problem := _target_problem(arguments, approved):
        return print_errors(problem), {}
    settings = Settings.from_process()
    try:
        choices = _choices(arguments)
    except ValueError as error:
        return print_errors(str(error)), {}
    telemetry.setup(settings.log_level, stream=sys.stderr)
    run = _adopt_instance if arguments.instance else _adopt_each
    try:
        code, document = run(settings, arguments, approved, choices)
    except EffectError as error:
        return print_errors(str(error), code=EXIT_FAILURE), {}
    return code, document | {"paused": settings.paused}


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


def _adopt_instance(
    settings: Settings,
    arguments: argparse.Namespace,
    approved: frozenset[StepName],
    choices: Choices,
) -> tuple[int, Manifest]:
    instance = arguments.instance
    document = adopt_instance.run(settings, instance, approved, choices)
    if arguments.output == "text":
        sys.stdout.write(adopt_instance.text(document, instance, applied=bool(approved)))
    return 0 if document["complete"] else EXIT_FAILURE, document


def _adopt_each(
    settings: Settings,
    arguments: argparse.Namespace,
    approved: frozenset[StepName],
    choices: Choices,
) -> tuple[int, Manifest]:
    bind = wiring.services(settings, records_events=True)
    namespace, _, name = arguments.target.partition("/")
    names, plans, tenants, is_text = [name], [], [], arguments.output == "text"
    if not name:
        found = bind(Deadline(settings.request_seconds)).kubernetes.list(TENANTS)
        names = sorted(manifests.name(t) for t in found if manifests.namespace(t) == namespace)
        if is_text and not names:
            sys.stdout.write(f"{adopt_text.no_tenant(namespace)}\n")
    for each in names:
        target = namespace, each
        plan = adopt_instance.adopt_all(settings, bind, [target], approved, choices)[target]
        name_vault = bind(Deadline(settings.request_seconds)).credentials.named
        tenant = Describer(approved, name_vault).tenant(*target, plan)
        print_errors(*(f"{namespace}/{each}: {text}" for text in _problems(tenant)))
        if is_text:
            sys.stdout.writelines(f"{line}\n" for line in adopt_text.step_lines(tenant))
        plans.append(plan)
        tenants.append(tenant)
    document = {"tenants": tenants, "complete": all(plan.is_complete(approved) for plan in plans)}
    if not document["complete"]:
        return EXIT_FAILURE, document
    is_needed = any(plan.required or _repeats_import(plan, approved) for plan in plans)
    if approved and not is_needed and is_text:  # a program can see that in the document
        problem = "--apply changed nothing: no adoption step is required"
        return print_errors(problem, code=EXIT_FAILURE), document
    return 0, document


def _repeats_import(plan: Plan, approved: frozenset[StepName]) -> bool:
    """Return whether the import is already complete; only an adopted row has a salt."""
    return "imported" in approved and plan.former is not None and plan.former.salt is not None


def _problems(tenant: Manifest) -> Iterator[str]:
    yield from (*tenant["problems"], *tenant["notes"])
    for login in tenant["logins"]:
        yield from (f"PostgreSQLLogin {login['name']}: {text}" for text in login["problems"])
