"""Credential files, which are read on each use because they can be replaced at any time."""

from pathlib import Path

from hooks.core.errors import Misconfigured
from hooks.shared.token_files import read_token


def credential(path: Path, system: str, what: str) -> str:
    """Read a credential. It becomes a header or JSON text, so it must be one printable word."""
    try:
        text = read_token(path)
    except OSError, UnicodeDecodeError:
        text = ""
    if not text.isascii() or not text.isprintable() or not text or " " in text:
        raise Misconfigured(system, f"the {what} is missing, empty or holds something else")
    return text
