"""What `kubectl hooks why` prints for one name."""

from collections.abc import Sequence
from dataclasses import dataclass

from hooks.shared.manifests import Manifest


@dataclass(frozen=True, slots=True)
class Explanation:
    """An exit code, and the output in the requested format; there is none after an error."""

    code: int
    text: str = ""
    document: Manifest | None = None


def paragraphs(*groups: Sequence[str]) -> str:
    """Join the groups that have lines, with an empty line between them."""
    return "\n".join("\n".join(lines) + "\n" for lines in groups if lines)
