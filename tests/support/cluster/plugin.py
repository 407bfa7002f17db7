"""Installs the kubectl plugin for an administrator, with a stand-in for `kubectl exec`."""

import shlex
import subprocess
import sys
import tomllib
from contextlib import contextmanager
from pathlib import Path

from tests.support.docs.pages import ROOT
from tests.support.tools.programs import program

POD_ENVIRONMENT = "pod-environment.json"
"""The file, in the administrator's directory, with the variables of the running Pod."""

_PLUGIN = """\
#!/bin/sh
PYTHONPATH={root} exec {python} -P -c 'import sys, {module}; sys.exit({module}.{function}())' "$@"
"""
_KUBECTL = """\
#!/bin/sh
for word; do
  case $word in
    exec) exec {python} -IS {stand_in} {kubectl} {environment} "$@" ;;
    hooks) break ;;
  esac
done
exec {kubectl} "$@"
"""


def install(
    directory: Path, *, has_node: bool, kubectl: Path | None = None, source: Path = ROOT
) -> Path:
    """Write the programs, and return the directory that must come first in PATH."""
    scripts = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["scripts"]
    paths = {
        "root": source,
        "python": sys.executable,
        "kubectl": kubectl or program("kubectl"),
        "stand_in": Path(__file__).with_name("exec_stand_in.py"),
        "environment": directory / POD_ENVIRONMENT,
    }
    values = {name: shlex.quote(str(path)) for name, path in paths.items()}
    programs = directory / "bin"
    programs.mkdir(exist_ok=True)
    texts = {name: _PLUGIN for name in scripts if name.startswith("kubectl")}
    for name, text in (texts | ({} if has_node else {"kubectl": _KUBECTL})).items():
        module, _, function = scripts.get(name, "").partition(":")
        (programs / name).write_text(text.format(module=module, function=function, **values))
        (programs / name).chmod(0o755)
    return programs


def use_local_processes(directory: Path, ca_file: Path, source: Path = ROOT) -> None:
    """Make the installed plugin run `psql`, `dump` and `restore` without a Pod."""
    module = "tests.support.cluster.local_plugin"
    command = ["env", f"PYTHONPATH={source}", sys.executable, "-P", "-m", module, str(ca_file)]
    plugin = directory / "bin" / "kubectl-hooks"
    shebang, rest = plugin.read_text().split("\n", 1)
    local = f'case $1 in psql | dump | restore) exec {shlex.join(command)} "$@" ;; esac'
    plugin.write_text("\n".join([shebang, local, rest]))


@contextmanager
def started(admin, *words, **streams):
    """Yield an administrator's `kubectl hooks`, in a process group of its own."""
    command = ["kubectl", "hooks", *words]
    options = {"env": admin.environment, "cwd": admin.checkout, "start_new_session": True}
    piped = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    with subprocess.Popen(command, text=True, **options, **piped | streams) as ran:
        try:
            yield ran
        finally:
            ran.terminate()
