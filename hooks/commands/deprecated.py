"""Deprecated commands. Each still works, and prints the name of its replacement."""

from __future__ import annotations

import argparse
import difflib
import json
import sys
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import get_args

from hooks import shipped
from hooks.commands import EXIT_FAILURE, print_errors, run_hook
from hooks.commands.run_hook import NoResponse
from hooks.serving.app import Hook

_HOOKS: dict[str, Hook] = {hook: hook for hook in get_args(Hook)}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Accept any arguments; the replacement validates them."""
    parser.add_argument("words", nargs=argparse.REMAINDER)


def main(arguments: argparse.Namespace) -> int:
    """Print the deprecation notice, and run the command."""
    replacement, run = _COMMANDS[arguments.command]
    sys.stderr.write(f"hooks {arguments.command} is deprecated: use {replacement}\n")
    return run(arguments.words)


def _check(paths: Sequence[str]) -> int:
    from metalocal.cli import main as metalocal  # noqa: PLC0415  needs the demo extra

    return metalocal(["check", str(shipped.root() / "crds"), *paths])


def _sandbox(words: Sequence[str]) -> int:
    if words[:1] != ["up"]:
        return print_errors("usage: hooks sandbox up")
    return _run_command("demo", *words[1:])


def _registry(words: Sequence[str]) -> int:
    if words[:1] != ["rebind"]:
        return print_errors("usage: hooks registry rebind")
    accepted = {"--apply": "--apply=restored,instance"}
    return _run_command("adopt", *(accepted.get(word, word) for word in words[1:]))


def _replay(paths: Sequence[str]) -> int:
    """Replay recorded requests, and print how each response differs."""
    code = 0
    for path in paths:
        try:
            recording = json.loads(Path(path).read_bytes())
            route = recording.get("path") or f"/{recording['resource']}/{recording['hook']}"
            _, resource, word = route.split("/")
            hook = _HOOKS[word]
        except OSError as error:
            return print_errors(f"{path}: {error.strerror}")
        except (ValueError, KeyError, TypeError, AttributeError):
            return print_errors(f"{path}: not a recorded request")
        try:
            response = json.loads(run_hook.run_with_settings(resource, hook, Path(path).read_bytes))
        except NoResponse as error:
            return print_errors(f"{path}: {error}", code=error.code)
        difference = difflib.unified_diff(
            _lines(recording.get("answer")), _lines(response), "recorded", "answered", lineterm=""
        )
        diff = "\n".join(difference)
        print(diff or f"{path}: response unchanged")  # noqa: T201  CLI output
        code = EXIT_FAILURE if diff else code
    return code


def _lines(document: object) -> list[str]:
    return json.dumps(document, indent=2, sort_keys=True).splitlines()


def _run_command(*args: str) -> int:
    from hooks.__main__ import main as hooks  # noqa: PLC0415  it imports this module

    return hooks(args)


_COMMANDS: dict[str, tuple[str, Callable[[Sequence[str]], int]]] = {
    "check": ("metalocal check", _check),
    "replay": ("metalocal replay, or hooks sync < FILE", _replay),
    "sandbox": ("hooks demo", _sandbox),
    "registry": ("hooks adopt", _registry),
}
