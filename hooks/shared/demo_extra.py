"""How to install the `demo` extra, which the local commands and metalocal need."""

import sys

_NEWEST = (3, 14)
"""The newest Python for which pyproject.toml installs cel-expr-python."""


def describe_missing(error: ModuleNotFoundError) -> str:
    """Return the error, followed by alternative commands that install the extra, one per line."""
    version = ".".join(map(str, _NEWEST))
    with_pip = "pip install '.[demo]'"
    # Not --force, with which pipx keeps the Python of the existing installation.
    reinstall = f"pipx uninstall database-hooks; pipx install --python python{version} '.[demo]'"
    with_pipx = f"python{version} -V && {{ {reinstall}; }}"
    problem = "This command needs the extra 'demo'"
    if sys.version_info[:2] > _NEWEST:
        problem += f" and Python {version}, because cel-expr-python has no wheel for a newer one"
        venv = f".venv-{version}"
        with_pip = f"python{version} -m venv {venv} && . {venv}/bin/activate && {with_pip}"
    return (
        f"{error}. {problem}. In a checkout of database-hooks, use one of these commands:\n"
        f"  {with_pip}\n"
        f"  {with_pipx}\n"
        "  make venv && . .venv/bin/activate  # also fetches Python, if needed"
    )
