"""The entry point. It is also installed without the extra that has the dependencies."""

import sys
from collections.abc import Sequence

from hooks.shared import demo_extra


def main(argv: Sequence[str] | None = None) -> int:
    """Run the command line, and return its exit code."""
    try:
        from metalocal import cli  # noqa: PLC0415  to report a missing dependency
    except ModuleNotFoundError as error:
        sys.stderr.write(f"metalocal: {demo_extra.describe_missing(error)}\n")
        return 2
    return cli.main(argv)


if __name__ == "__main__":
    sys.exit(main())
