"""A server that reports in other languages. conda-forge's PostgreSQL has no translations."""

import subprocess
import tempfile
from contextlib import contextmanager
from pathlib import Path

from tests.support.missing import NotInstalled, require


@contextmanager
def translated_programs(*languages):
    """Yield a bin directory with Debian's PostgreSQL, which knows locales such as de_DE.UTF-8."""
    require("localedef")
    servers = sorted(Path("/usr/lib/postgresql").glob("*/bin/postgres"))
    if not servers or not Path("/usr/share/i18n/locales").is_dir():
        raise NotInstalled("Debian's packages postgresql and locales are not installed")
    with tempfile.TemporaryDirectory(prefix="postgres-translated-") as name:
        root = Path(name)
        root.chmod(0o755)  # the server may run as another account
        for each in languages:
            command = ["localedef", "-i", each, "-f", "UTF-8", root / f"{each}.UTF-8"]
            subprocess.run(command, check=True)
        for program in set(servers[-1].parent.iterdir()) - {servers[-1]}:
            (root / program.name).symlink_to(program)
        (root / "postgres").write_text(f'#!/bin/sh\nLOCPATH={root} exec {servers[-1]} "$@"\n')
        (root / "postgres").chmod(0o755)
        yield root
