"""Virtual environments to install the package into."""

import subprocess
import sysconfig
import venv
from pathlib import Path
from subprocess import PIPE, STDOUT


def run(*command: str | Path, cwd: Path, code: int = 0, stdin: bytes = b"") -> str:
    """Run a command, check its exit code and return its output."""
    result = subprocess.run(command, cwd=cwd, input=stdin, stdout=PIPE, stderr=STDOUT, check=False)
    assert result.returncode == code, result.stdout.decode()
    return result.stdout.decode()


class VirtualEnv:
    """A new virtual environment.

    Unless it is isolated, it borrows pip and the dependencies from the running one to save their
    download. Only an isolated one verifies that they are declared.
    """

    def __init__(self, path: Path, *, isolated: bool = False) -> None:
        venv.create(path, with_pip=isolated)
        self.path = path
        (self.site,) = path.glob("lib/*/site-packages")
        if not isolated:
            (self.site / "dependencies.pth").write_text(sysconfig.get_path("purelib"))

    def run(self, command: str, *arguments: str | Path, code: int = 0) -> str:
        return run(self.path / "bin" / command, *arguments, cwd=self.path, code=code)

    def pip(self, *arguments: str | Path) -> None:
        """Run pip. Compiling would take most of its time, and few of the modules are imported."""
        options = ["--no-compile"] if arguments[0] == "install" else []
        self.run("python", "-m", "pip", "--quiet", *arguments, *options)
