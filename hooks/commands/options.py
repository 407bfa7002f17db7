"""Options that `hooks` and the plugin share with kubectl."""

from __future__ import annotations

from argparse import ArgumentParser, ArgumentTypeError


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
