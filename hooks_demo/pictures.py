"""Make the pictures of README.md: `make pictures`."""

from __future__ import annotations

import io
import subprocess
import tempfile
import threading
from pathlib import Path

import yaml
from rich.console import Console
from rich.text import Text

from hooks_demo import world
from hooks_demo.command import View
from hooks_demo.screen import table
from hooks_demo.session import Demo
from hooks_demo.world import ROOT, World
from metalocal.files import Files

SAMPLES = ROOT / "samples"
PICTURES = ROOT / "docs" / "images"
MISTAKE = ("PostgreSQLTenant", "invoices", "postgiss")


def main() -> None:
    """Start the demo, wait until everything is Ready, and draw what a terminal would show."""
    PICTURES.mkdir(exist_ok=True)
    with (
        tempfile.TemporaryDirectory(prefix="database-hooks-") as directory,
        world.started(Path(directory)) as running,
    ):
        shown = Demo.of(running, Files((SAMPLES, Path(directory) / "mistakes")))
        view = View(shown, Console(file=io.StringIO()))
        view.watch(threading.Event(), once=True)
        _draw("demo", "make demo", table(shown.lines()), width=84)
        _mistake(Path(directory) / "mistakes")
        view.watch(threading.Event(), once=True)
        told = _why(running, f"team-a/{MISTAKE[1]}")
        _draw("why", f"hooks why pgtenant team-a/{MISTAKE[1]}", Text(told), width=84)


def _mistake(directory: Path) -> None:
    kind, name, extension = MISTAKE
    tenant = {
        "apiVersion": "database.ddupan.top/v1alpha1",
        "kind": kind,
        "metadata": {"name": name, "namespace": "team-a"},
        "spec": {"instanceRef": "shared", "extensions": [extension]},
    }
    directory.mkdir()
    (directory / "tenant.yaml").write_text(yaml.safe_dump(tenant))


def _why(running: World, target: str) -> str:
    """Ask with the settings that the program has, as in its pod."""
    done = subprocess.run(
        [running.hooks, "why", "pgtenant", target],
        capture_output=True,
        text=True,
        check=False,
    )
    return done.stdout


def _draw(name: str, command: str, shown: object, *, width: int) -> None:
    console = Console(record=True, width=width, file=io.StringIO(), force_terminal=True)
    console.print(f"[bold]$ {command}[/bold]\n")
    console.print(shown)
    console.save_svg(str(PICTURES / f"{name}.svg"), title="database-hooks")


if __name__ == "__main__":
    main()
