"""`python -m hooks_demo.launchers`: add the checkout's programs to the virtual environment.

An editable installation would do too, but pip would then find the project installed in the
package tests, whose environments borrow the packages of this one.
"""

import shlex
import sys
from pathlib import Path

_CHECKOUT = str(Path(__file__).parents[1])
_PROGRAMS = ("hooks", "metalocal")


def write(directory: Path) -> None:
    """Write a script for each program, which runs the checkout's code from any directory."""
    for name in _PROGRAMS:
        # Not PYTHONPATH, which the hooks that metalocal starts would inherit.
        code = (
            f"import sys; sys.path.insert(0, {_CHECKOUT!r});"
            f" from {name}.__main__ import main; sys.exit(main())"
        )
        command = shlex.join([sys.executable, "-P", "-c", code])
        script = directory / name
        script.write_text(f'#!/bin/sh\nexec {command} "$@"\n')
        script.chmod(0o755)


if __name__ == "__main__":
    write(Path(sys.executable).parent)
