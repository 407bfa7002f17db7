"""The command line.

Exit codes: 0 success, 1 problems found, 2 the command could not start, 130 interrupted by Ctrl-C.
"""

import argparse
import io
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from urllib.parse import urlsplit

from hooks.shared.parsers import Parser
from hooks.shared.token_files import read_token
from metalocal import check, child_status, proxy, replay, run
from metalocal.child_status import BadRule
from metalocal.cluster.kinds import ApiError
from metalocal.conform import suite
from metalocal.files import Files
from metalocal.hook import DEFAULT_URL, connect
from metalocal.metacontroller.config import BadController
from metalocal.metacontroller.webhook import HookConnection, HookUnreachable
from metalocal.processes import ServerFailed, interruptible
from metalocal.recording import BadRecording
from metalocal.remote.control_plane import NoControlPlane

_USAGE = 2
_INTERRUPTED = 130


class BadOption(Exception):
    """An option is invalid."""


_STARTUP_ERRORS = (
    BadOption,
    BadController,
    HookUnreachable,
    NoControlPlane,
    BadRecording,
    BadRule,
    ServerFailed,
    ApiError,
)


def main(argv: Sequence[str] | None = None) -> int:
    """Run a command and return the exit code."""
    if isinstance(sys.stdout, io.TextIOWrapper):  # the terminal may not support every character
        sys.stdout.reconfigure(errors="backslashreplace")
    arguments = _parse_arguments(sys.argv[1:] if argv is None else argv)
    missing = [path for path in getattr(arguments, "paths", ()) if not path.exists()]
    for path in missing:
        _print_error(f"no such file or directory: {path}")
    if missing:
        return _USAGE
    try:
        code: int = arguments.run(arguments)
    except _STARTUP_ERRORS as error:
        _print_error(str(error))
        return _USAGE
    except OSError as error:  # a file or an address given by the user
        if error.filename is None:
            raise
        _print_error(f"{error.filename}: {error.strerror}")
        return _USAGE
    except KeyboardInterrupt:
        return _INTERRUPTED
    return code


def _print_error(text: str) -> None:
    print(f"metalocal: {text}", file=sys.stderr)  # noqa: T201  command output


def _parse_arguments(given: Sequence[str]) -> argparse.Namespace:
    """Parse the command line, allowing paths after options."""
    parser, subparsers = _parsers()
    if given and given[0] in subparsers:
        return subparsers[given[0]].parse_intermixed_args(given[1:])
    return parser.parse_args(given)


def _parsers() -> tuple[argparse.ArgumentParser, Mapping[str, argparse.ArgumentParser]]:
    """Return the top-level parser, and the parser of each command."""
    parser = Parser(
        prog="metalocal", description="Run, check, record and replay Metacontroller hooks."
    )
    commands = parser.add_subparsers(required=True, metavar="COMMAND")
    _add_run(
        commands.add_parser("run", help="call hooks as Metacontroller would, and show each sync")
    )
    _add_check(commands.add_parser("check", help="validate manifests as an API server would"))
    faults = "test hooks under the faults of a real cluster, such as duplicate calls"
    _add_conform(commands.add_parser("conform", help=faults))
    proxied = "run a proxy in front of a hook, and record each call"
    _add_record(commands.add_parser("record", help=proxied))
    _add_replay(
        commands.add_parser("replay", help="replay recorded calls and compare the responses")
    )
    return parser, commands.choices


def _add_run(parser: argparse.ArgumentParser) -> None:
    _add_paths(parser, "manifests: CRDs, controllers and objects")
    _add_hook(parser)
    where = parser.add_mutually_exclusive_group()
    where.add_argument(
        "--kubeconfig", type=Path, help="use this API server instead of the in-memory cluster"
    )
    where.add_argument(
        "--api-server",
        action="store_true",
        help="start a real API server; its binaries must be in KUBEBUILDER_ASSETS or PATH",
    )
    _add_status(parser)
    parser.add_argument("--record", type=Path, metavar="DIR", help="record each call in DIR")
    parser.add_argument("--once", action="store_true", help="exit when no sync is pending")
    parser.add_argument(
        "--port", type=int, default=0, help="port of the web inspector (default: a free port)"
    )
    parser.add_argument(
        "--server-side-apply", action="store_true", help="write children with server-side apply"
    )
    parser.set_defaults(run=_run)


def _add_check(parser: argparse.ArgumentParser) -> None:
    _add_paths(parser, "manifests: CRDs, controllers and objects")
    _add_hook(parser)
    parser.add_argument(
        "--refusal",
        action="append",
        default=[],
        metavar="REASON",
        help="report a Ready condition with this reason as a problem",
    )
    parser.set_defaults(run=_check)


def _add_conform(parser: argparse.ArgumentParser) -> None:
    _add_paths(parser, "manifests: CRDs, controllers and objects")
    _add_hook(parser)
    _add_status(parser)
    parser.set_defaults(run=_conform)


def _add_record(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "directory", type=Path, metavar="DIR", help="where to write the recorded calls"
    )
    _add_hook(parser)
    parser.add_argument(
        "--listen",
        default="127.0.0.1:8081",
        metavar="HOST:PORT",
        help="listen address of the proxy",
    )
    parser.set_defaults(run=_record)


def _add_replay(parser: argparse.ArgumentParser) -> None:
    _add_paths(parser, "recorded calls, and additional manifests to load into the cluster")
    _add_hook(parser)
    parser.add_argument("--update", action="store_true", help="overwrite the recorded responses")
    parser.add_argument("--junit", type=Path, metavar="FILE", help="write a JUnit XML report")
    parser.set_defaults(run=_replay)


def _add_paths(parser: argparse.ArgumentParser, help_text: str) -> None:
    parser.add_argument("paths", nargs="+", type=Path, metavar="PATH", help=help_text)
    parser.add_argument(
        "-R", "--recursive", action="store_true", help="read directories recursively"
    )


def _add_status(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--status",
        action="append",
        default=[],
        metavar="RULE",
        help="simulated status of children: pods=Failed, or a file of objects with a status",
    )


def _add_hook(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--hook",
        default="",
        metavar="URL",
        help="base URL of the hooks; replaces the host in the controllers' webhook URLs",
    )
    parser.add_argument(
        "--start",
        default="",
        metavar="COMMAND",
        help=f"shell command that starts the hooks, at {DEFAULT_URL} unless --hook is given",
    )
    parser.add_argument(
        "--token-file", type=Path, metavar="FILE", help="file with the hook's Bearer token"
    )
    parser.add_argument(
        "--ca-file", type=Path, metavar="FILE", help="CA certificate for verifying the hook"
    )


def _files(arguments: argparse.Namespace) -> Files:
    return Files(tuple(arguments.paths), recursive=arguments.recursive)


def _connection(arguments: argparse.Namespace) -> HookConnection:
    try:
        token = read_token(arguments.token_file) if arguments.token_file else ""
    except UnicodeDecodeError:
        raise BadOption(f"{arguments.token_file}: invalid UTF-8: save the file as UTF-8") from None
    if arguments.hook and urlsplit(arguments.hook).scheme not in ("http", "https"):
        raise BadOption(f"{arguments.hook} must start with http:// or https://")
    return HookConnection(arguments.hook, token=token, ca_file=arguments.ca_file)


def _run(arguments: argparse.Namespace) -> int:
    if arguments.status and (arguments.api_server or arguments.kubeconfig):
        raise BadOption(
            "--status requires the in-memory cluster: omit --api-server and --kubeconfig"
        )
    options = run.Options(
        _connection(arguments),
        command=arguments.start,
        kubeconfig=arguments.kubeconfig,
        api_server=arguments.api_server,
        strategy="server-side-apply" if arguments.server_side_apply else "dynamic-apply",
        record=arguments.record,
        once=arguments.once,
        statuses=child_status.parse_rules(arguments.status),
        port=arguments.port,
    )
    with interruptible() as stopped:
        try:
            return run.run(_files(arguments), options, stopped)
        except HookUnreachable:
            if stopped.is_set():
                return _INTERRUPTED
            raise


def _check(arguments: argparse.Namespace) -> int:
    files = _files(arguments)
    report = check.check(files)
    if not (report.checked or report.findings):
        raise BadOption("no manifests found in these files")
    if arguments.hook or arguments.start:
        refusals = frozenset(arguments.refusal)
        check.sync_parents(files, _connection(arguments), arguments.start, refusals, report)
    for line in (*report.findings, report):
        print(line)  # noqa: T201  command output
    if not (report.checked or report.problems):
        raise BadOption("no manifest was checked")
    return 1 if report.problems else 0


def _conform(arguments: argparse.Namespace) -> int:
    report = suite.conform(
        _files(arguments),
        _connection(arguments),
        arguments.start,
        child_status.parse_rules(arguments.status),
    )
    for line in report.lines():
        print(line)  # noqa: T201  command output
    return 0 if report.has_passed else 1


def _record(arguments: argparse.Namespace) -> int:
    host, _, port = arguments.listen.rpartition(":")
    if not port.isdigit():
        raise BadOption(f"--listen {arguments.listen} has no port")
    _require_hook(arguments)
    with (
        interruptible() as stopped,
        connect(_connection(arguments), arguments.start, None, stopped=stopped) as connection,
    ):
        return proxy.record(
            arguments.directory,
            connection,
            address=(host or "127.0.0.1", int(port)),
            stopped=stopped,
        )


def _require_hook(arguments: argparse.Namespace) -> None:
    if not (arguments.hook or arguments.start):
        raise BadOption("no hook specified: pass its URL with --hook or its command with --start")


def _replay(arguments: argparse.Namespace) -> int:
    _require_hook(arguments)
    return replay.replay(
        _files(arguments),
        _connection(arguments),
        arguments.start,
        update=arguments.update,
        junit=arguments.junit,
    )
