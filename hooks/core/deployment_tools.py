"""The annotations and labels with which a deployment tool deletes an object and creates it again.

A recreated Tenant or PostgreSQLLogin has a new UID, so it loses its database or its role. That is
only reported, because a throwaway database is a valid use. The admission policy has the same table.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Literal


@dataclass(frozen=True, slots=True)
class Recreation:
    """A key that has this effect if the pattern, which CEL also reads, matches its value."""

    key: str
    pattern: str
    effect: str
    kind: Literal["annotation", "label"] = "annotation"

    @property
    def warning(self) -> str:
        """The message, for the status and for kubectl."""
        return (
            f"{self.kind} {self.key} {self.effect}. A recreated object does not get its"
            " database or role back. Unless that is intended, see"
            " docs/guides/charts.md#run-migrations"
        )


_FLUX = (
    "kustomize.toolkit.fluxcd.io/force",
    "(?i)^enabled$",
    "makes Flux recreate this object if an edit is rejected",
)
RECREATIONS = (
    Recreation(
        "helm.sh/hook",
        "(?i)(pre|post)-|test",
        "makes Helm, Flux and Argo CD recreate this object, despite helm.sh/resource-policy",
    ),
    Recreation("argocd.argoproj.io/hook", "Sync|Delete", "makes Argo CD recreate this object"),
    Recreation(
        "argocd.argoproj.io/sync-options",
        "Force=true",
        "with Force makes Argo CD recreate this object if an edit is rejected or Replace is set",
    ),
    Recreation(*_FLUX),
    Recreation(*_FLUX, kind="label"),
)


def warnings(metadata: Mapping[str, Any]) -> Iterator[str]:
    """Yield a warning for each annotation and label that has the object recreated."""
    for each in RECREATIONS:
        values = metadata.get(f"{each.kind}s")
        if isinstance(values, Mapping) and re.search(each.pattern, str(values.get(each.key, ""))):
            yield each.warning
