"""`hooks sync|finalize|customize --local`: run a hook against temporary servers."""

from __future__ import annotations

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
from hooks.shared.manifests import Manifest
from hooks_demo.local import call, fixture
from hooks_demo.local.record import record
from hooks_demo.local.servers import temporary_servers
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
        setup = partial(report, "setup")
        if arguments.record:
            recording, result = record(servers, resource, hook, selected, setup)
            path = Path(arguments.record)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(recording.text(), encoding="utf-8")
            for line in recording.review():
                report("recording", line)
        else:
            result = call.run(servers, resource, hook, selected, setup)
        report_result(result)
    return json.dumps(result.response, indent=2).encode()


def report_result(result: call.Call) -> None:
    """List the side effects of a call, and the problems of its status."""
    for line in result.effects or ["none"]:
        report("effect", line)
    for line in result.problems:
        report("invalid", line)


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
