"""The files that the charts copy from the rest of the repository.

They cannot be symbolic links, which Flux omits from a Git source.
"""

from pathlib import Path

from docgen import ROOT

_CRDS = ROOT / "crds"
_MONITORING = ROOT / "metacontroller" / "components" / "monitoring"
_CHARTS = ROOT / "charts"


def copies() -> dict[Path, str]:
    """Return the content of each copy by its path."""
    sources = {
        _CHARTS / "database-hooks-crds" / "files" / path.relative_to(_CRDS): path
        for path in sorted(_CRDS.rglob("*.yaml"))
        if path.name != "kustomization.yaml"
    }
    for name in ("database-hooks.json", "prometheusrule.yaml"):
        sources[_CHARTS / "database-hooks" / "files" / name] = _MONITORING / name
    for chart in ("database-hooks", "database-hooks-crds"):
        sources[_CHARTS / chart / "LICENSE"] = ROOT / "LICENSE"
    return {copy: source.read_text(encoding="utf-8") for copy, source in sources.items()}
