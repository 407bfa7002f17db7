"""The script that prepares the throwaway OpenBao of docs/start/try.md."""

import tempfile
from pathlib import Path

import yaml

from docgen import ROOT
from hooks.commands.onboard import for_all_namespaces
from hooks.settings import Settings

_TRIAL = ROOT / "examples" / "try"
_VALUES = (ROOT / "charts" / "database-hooks" / "values.yaml", _TRIAL / "values.yaml")
_HEADER = "# The output of kubectl hooks onboard --all-namespaces. Do not edit: run make docs.\n"


def trial_files() -> dict[Path, str]:
    """Return, by its path, the script that `onboard` prints with the trial's values."""
    environment = {"CONTROLLER_NAMESPACE": "database-hooks"}
    for path in _VALUES:
        environment |= yaml.safe_load(path.read_text(encoding="utf-8"))["postgresql"]["settings"]
    # Without a token, the controller's role gets no audience, and so suits every cluster.
    with tempfile.NamedTemporaryFile() as empty:
        environment |= dict.fromkeys(("HOOK_TOKEN_FILES", "OPENBAO_JWT_FILE"), empty.name)
        script = for_all_namespaces(Settings.from_env(environment))
    return {_TRIAL / "servers" / "onboard.sh": _HEADER + script}
