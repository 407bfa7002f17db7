"""Options that both `hooks` and the plugin have."""

from argparse import ArgumentParser, ArgumentTypeError

STOP_AT_EOF = "--stop-at-eof"
"""Ctrl-C does not reach a Pod. The plugin passes this option, so `adopt` ends with its input."""


def add_adoption(parser: ArgumentParser) -> None:
    """Add the options of `adopt`."""
    parser.add_argument(
        "--apply",
        default="",
        metavar="STEPS",
        help="apply these comma-separated steps; the default is a dry run, which lists them",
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
    parser.add_argument("--instance", metavar="NAME", help="the same as pginstance/NAME")
    add_output(parser)


def add_output(parser: ArgumentParser) -> None:
    """Add the choice between text and JSON."""
    parser.add_argument(
        "-o", "--output", choices=("text", "json"), default="text", help="format (default: text)"
    )


def add_impersonation(parser: ArgumentParser) -> None:
    """Add --as, --as-group and --as-uid."""
    parser.add_argument(
        "--as", dest="as_user", type=not_empty, metavar="USER", help="user to impersonate"
    )
    parser.add_argument(
        "--as-group",
        dest="as_groups",
        action="append",
        type=not_empty,
        metavar="GROUP",
        help="group to impersonate; can be repeated",
    )
    parser.add_argument("--as-uid", type=not_empty, metavar="UID", help="UID to impersonate")


def not_empty(text: str) -> str:
    """Reject an empty value, which a script's variable may have produced."""
    if not text:
        raise ArgumentTypeError("must not be empty")
    return text
