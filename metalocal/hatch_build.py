"""Lay out the wheel so that it shares no file with database-hooks.

database-hooks bundles this package as site-packages/metalocal. This distribution installs it into
its own directory, which metalocal.pth appends to sys.path, so either can be upgraded or uninstalled
without removing the other's files. If both are installed, Python imports the bundled copy.
"""

from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class Layout(BuildHookInterface):  # type: ignore[type-arg]  # its parameters vary by release
    """Selects the files. Hatchling's `sources` option would move the .pth file too."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        """Add the package and the .pth file, except to an editable wheel."""
        if version == "editable":
            return
        root = Path(self.root)
        target = Path((root / "metalocal.pth").read_text().strip(), "metalocal")
        files = build_data["force_include"]
        files["metalocal.pth"] = "metalocal.pth"
        for pattern in ("*.py", "*/*.py", "inspector.html", "conform/FINDINGS.md"):
            for path in (each.relative_to(root) for each in root.glob(pattern)):
                if path.parts[0] not in ("example", "tests", "hatch_build.py"):
                    files[str(path)] = str(target / path)
