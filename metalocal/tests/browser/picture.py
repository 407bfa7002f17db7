"""Take the inspector screenshot for README.md: `make pictures`."""

import shutil
import subprocess
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path

from metalocal.processes import free_port
from metalocal.tests.browser.chromium import Chromium
from tests.support.tools.programs import PYTHON

PACKAGE = Path(__file__).parents[2]


def main() -> None:
    """Run the example, edit its object, and take a screenshot of the resulting call."""
    with tempfile.TemporaryDirectory(prefix="metalocal-") as home:
        example = Path(home) / "example"
        port = free_port()
        page = free_port()
        shutil.copytree(PACKAGE / "example", example)
        hook, objects = example / "hook.py", example / "greetings.yaml"
        hook.write_text(hook.read_text().replace("8080", str(port)))
        reached = [f"--hook=http://127.0.0.1:{port}", f"--start={PYTHON} {hook}"]
        command = [sys.executable, "-m", "metalocal", "run", str(example), f"--port={page}"]
        with subprocess.Popen([*command, *reached], stdout=subprocess.DEVNULL) as running:
            (Path(home) / "chromium").mkdir()
            with ExitStack() as stack:
                stack.callback(running.terminate)
                browser = stack.enter_context(Chromium(Path(home) / "chromium"))
                browser.open(f"http://127.0.0.1:{page}")
                browser.until("document.querySelectorAll('#list li .at').length > 2")
                objects.write_text(objects.read_text().replace("to: world", "to: everybody"))
                browser.until("document.querySelectorAll('#list li .at').length > 4")
                browser.evaluate("document.querySelectorAll('#list li')[3].click()")
                browser.until("!!document.querySelector('main .add')")
                (PACKAGE / "inspector.png").write_bytes(browser.picture())


if __name__ == "__main__":
    main()
