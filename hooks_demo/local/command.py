"""`hooks sync|finalize|customize --local`: run a hook against temporary servers."""

import argparse
import json
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from hooks.commands import request_files
from hooks.commands.request_files import InvalidInput
from hooks.commands.run_hook import NoResponse, print_response
from hooks.serving.app import Hook
from hooks.shared.manifests import Manifest
from hooks_demo.local import call, fixture, settle
from hooks_demo.local.record import masked_input, record
from hooks_demo.local.servers import Servers, temporary_servers
from metalocal.files import CALL
from metalocal.recording import BadRecording


def main(arguments: argparse.Namespace) -> int:
    """Run the hook and print its response."""
    return print_response(_run_hook, arguments)


def _run_hook(arguments: argparse.Namespace) -> bytes:
    """Run one hook, list its side effects on stderr, and return the response as JSON.

    Raises:
        NoResponse: The input is invalid, a server did not start, or the hook failed.
    """
    resource, hook = arguments.resource, arguments.command
    if resource not in fixture.KINDS:
        raise NoResponse(f"unknown resource {resource}: use one of {', '.join(fixture.KINDS)}")
    if arguments.record and not arguments.record.endswith(CALL):
        raise NoResponse(f"--record: the file name must end with {CALL}")
    entries: list[fixture.Fixture | Manifest] = []
    for file in arguments.files:
        with _naming(file):
            entries += fixture.parse(request_files.read(file))
    with _naming(*arguments.files), temporary_servers() as servers:
        selected = fixture.select(entries, resource, hook, arguments.name or "")
        if arguments.record:
            response = _record(servers, selected, arguments)
        elif arguments.settle:
            response = settle.run(servers, resource, hook, selected, report).response
        else:
            response = run_once(servers, resource, hook, selected, "--settle")
    return json.dumps(response, indent=2).encode()


def run_once(
    servers: Servers, resource: str, hook: Hook, given: fixture.Fixture, settle_option: str
) -> Manifest:
    """Run one call, list its side effects, and return its response."""
    result = call.run(servers, resource, hook, given, partial(report, "setup"))
    result.report(report)
    _report_if_unfinished(result, hook, settle_option)
    return result.response


def _record(servers: Servers, given: fixture.Fixture, arguments: argparse.Namespace) -> Manifest:
    """Save a call as a fixture, and return its response."""
    resource = arguments.resource
    hook = arguments.command
    if arguments.settle:
        given = settle.run(servers, resource, hook, masked_input(given), report).fixture
        report("call", "for the recording, on emptied servers")
    recording, result = record(servers, resource, hook, given, partial(report, "setup"))
    path = Path(arguments.record)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(recording.text(), encoding="utf-8")
    for line in recording.review():
        report("recording", line)
    result.report(report)
    if not arguments.settle:
        _report_if_unfinished(result, hook, "--settle")
    return result.response


def _report_if_unfinished(result: call.Call, hook: Hook, settle_option: str) -> None:
    if hook == "customize" or not settle.is_unfinished(result):
        return
    if result.parent["kind"] == fixture.POSTGRES_CLUSTER:
        report("result", f"the work is unfinished; {settle.NO_JOBS}, even with {settle_option}")
    else:
        report("result", f"the work is unfinished; add {settle_option} to run the next calls too")


def report(label: str, line: str) -> None:
    """Print a line to stderr, apart from the response."""
    print(f"{label}: {line}", file=sys.stderr)  # noqa: T201  command output


@contextmanager
def _naming(*paths: str) -> Iterator[None]:
    """Prefix errors in the input with the names of its files."""
    try:
        yield
    except (InvalidInput, BadRecording) as error:
        names = ", ".join(map(request_files.display_name, paths))
        raise NoResponse(f"{names}: {error}") from error
