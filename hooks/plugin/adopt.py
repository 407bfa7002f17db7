"""`kubectl hooks adopt`: run `hooks adopt`, and do what the controller has no permission to do."""

from __future__ import annotations

import argparse
import getpass
import json
import shlex
import subprocess
import sys
from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import partial

from hooks.commands import EXIT_FAILURE, USAGE, adopt_text, print_errors
from hooks.core import manifests
from hooks.core.manifests import Manifest
from hooks.plugin import controller, external_secrets, objects, sync_requests
from hooks.plugin.kubectl import Failure, Kubectl, Usage
from hooks.plugin.objects import INSTANCE, LOGIN, TENANT, Reference
from hooks.plugin.report import report
from hooks.plugin.waiting import Waiter


def main(kubectl: Kubectl, arguments: argparse.Namespace) -> int:
    """Run the adoption in the Pod and, with --apply, wait until the objects are Ready."""
    target = _target(arguments)
    pod = controller.find(kubectl, arguments.controller_namespace)
    result = pod.run(_forwarded(target, arguments), stdin=_stdin(arguments), stdout=subprocess.PIPE)
    if not result.stdout:
        if result.returncode != USAGE:
            return result.returncode or EXIT_FAILURE
        raise Failure(
            "the controller is too old for kubectl hooks adopt, and nothing was changed: upgrade"
            " it, or see docs/start/plugin.md#without-the-plugin"
        )
    try:
        document = json.loads(result.stdout)
    except ValueError:
        raise Failure("the output of hooks adopt is incomplete: repeat the command") from None
    if arguments.output == "json":
        sys.stdout.write(result.stdout.decode())
    elif document["tenants"] or document["complete"]:
        sys.stdout.writelines(f"{line}\n" for line in _lines(document, target, kubectl, arguments))
    sys.stdout.flush()
    if not (arguments.apply.strip(", ") and document["tenants"]):
        return result.returncode
    return _finish(kubectl, document, arguments) or result.returncode


def _target(arguments: argparse.Namespace) -> str:
    """Return NAMESPACE[/NAME]. With -n, the argument is the name of a Tenant."""
    target, namespace = arguments.target, arguments.namespace
    if not namespace:
        return str(target or "")
    if arguments.instance:
        raise Usage("--instance covers all namespaces: remove -n")
    if target is None:
        return str(namespace)
    target = target.removeprefix("pgtenant/")
    if "/" in target and not target.startswith(f"{namespace}/"):
        raise Usage(f"{target} is not in the namespace of -n")
    return f"{namespace}/{target.removeprefix(f'{namespace}/')}"


def _forwarded(target: str, arguments: argparse.Namespace) -> list[str]:
    options = {
        "--apply": arguments.apply,
        "--keep-connect": arguments.keep_connect,
        "--instance": arguments.instance,
        "--output": "json",
    }
    return [
        "adopt",
        *([target] if target else []),
        *(f"{name}={value}" for name, value in options.items() if value is not None),
        *(["--password-stdin"] if arguments.password_stdin else []),
    ]


def _stdin(arguments: argparse.Namespace) -> bytes | None:
    if not arguments.password_stdin:
        return b""
    # The Pod has no terminal, so it cannot hide what is typed.
    return getpass.getpass().encode() if sys.stdin.isatty() else None


def _lines(
    document: Manifest, target: str, kubectl: Kubectl, arguments: argparse.Namespace
) -> Iterator[str]:
    if arguments.instance:
        yield adopt_text.overview(document["tenants"])
        yield from adopt_text.remaining(document, partial(_command, kubectl, arguments))
    elif not document["tenants"]:
        yield adopt_text.no_tenant(target)
    else:
        for tenant in document["tenants"]:
            yield from adopt_text.step_lines(tenant)


def _command(kubectl: Kubectl, arguments: argparse.Namespace, words: Sequence[str]) -> str:
    """Return a command of the plugin for the same cluster."""
    namespace = arguments.controller_namespace
    options = [*kubectl.options, *([f"--controller-namespace={namespace}"] if namespace else [])]
    return shlex.join(["kubectl", "hooks", *words, *options])


def _accounts(document: Manifest) -> Iterator[tuple[Reference, Manifest]]:
    """Yield the Tenants and logins, except for the records that have no object."""
    for tenant in document["tenants"]:
        for kind, entry in ((TENANT, tenant), *((LOGIN, each) for each in tenant["logins"])):
            if entry["uid"] or not (entry["needsNoStep"] or entry["result"] == "no object"):
                uid = entry["uid"] or ""
                yield Reference(kind, tenant["namespace"], entry["name"], uid), entry


def _finish(kubectl: Kubectl, document: Manifest, arguments: argparse.Namespace) -> int:
    accounts = dict(_accounts(document))
    adopted = objects.read(kubectl, [each for each in accounts if accounts[each]["needsNoStep"]])
    live = {each: accounts[each] for each in adopted if not manifests.deleting(adopted[each])}
    replaced = dict(_to_replace(live))
    if replaced:
        sys.stderr.write(f"Replacing restored ExternalSecrets: {len(replaced)}\n")
    for child in replaced:
        external_secrets.orphan(kubectl, child)
    if obstacles := list(_obstacles(kubectl, document, arguments)):
        sync_requests.trigger(kubectl, adopted)
        return print_errors(*obstacles, code=EXIT_FAILURE)
    sync_requests.trigger(kubectl, adopted.keys() - live.keys())  # their deletion can proceed
    sync_requests.check_crds(kubectl, {each.kind for each in live})
    with Waiter(arguments.timeout) as waiter:
        held = external_secrets.await_deletion(kubectl, replaced, waiter)
        problems = _await_ready(kubectl, live, waiter)
    for child in held:
        problems[replaced[child]] = (
            f"ExternalSecret {child.name} is still being deleted: check that External Secrets"
            " runs, and repeat this command"
        )
    if arguments.instance:  # its warnings may be about the records that were adopted
        sync_requests.trigger(kubectl, [Reference(INSTANCE, "", arguments.instance, "")])
    problems |= {
        each: _why_not_adopted(entry)
        for each, entry in accounts.items()
        if not entry["needsNoStep"]
    }
    return report(problems, sys.stderr if arguments.output == "json" else sys.stdout)


def _to_replace(accounts: Mapping[Reference, Manifest]) -> Iterator[tuple[Reference, Reference]]:
    """Yield each restored ExternalSecret with its account."""
    for account, entry in accounts.items():
        if named := entry["externalSecretToReplace"]:
            kind = external_secrets.KIND
            yield Reference(kind, account.namespace, named["name"], named["uid"]), account


def _obstacles(
    kubectl: Kubectl, document: Manifest, arguments: argparse.Namespace
) -> Iterator[str]:
    """Yield why nothing can become Ready now, and what to do next."""
    then = "and then repeat this command"
    if document["paused"]:
        yield f"the controller is paused: run {_command(kubectl, arguments, ['resume'])}, {then}"
    if not external_secrets.is_stopped(kubectl):
        return
    if document["complete"]:
        start = shlex.join(["kubectl", *kubectl.options, *external_secrets.START])
        yield (
            "External Secrets is stopped: once no other Instance or namespace needs an adoption,"
            f" run {start}, {then}"
        )
    else:
        yield (
            "External Secrets is stopped: keep it stopped until no object fails or needs a step,"
            " because it could overwrite the last copy of a password"
        )


def _await_ready(
    kubectl: Kubectl, references: Collection[Reference], waiter: Waiter
) -> dict[Reference, str | None]:
    """Sync the objects. While others become Ready, a failure may be temporary, and is retried."""
    problems: dict[Reference, str | None] = {}
    while references:
        results = sync_requests.synchronize(kubectl, references, waiter)
        problems |= {each: result.problem for each, result in results.items()}
        failed = [each for each in references if problems[each]]
        references = failed if len(failed) < len(references) and not waiter.has_expired else []
    return problems


def _why_not_adopted(entry: Manifest) -> str:
    if entry["unapprovedSteps"]:
        return f"not adopted: --apply lacks {','.join(entry['unapprovedSteps'])}"
    return f"not adopted: {'; '.join(entry['problems']) or 'waits for its Tenant'}"
