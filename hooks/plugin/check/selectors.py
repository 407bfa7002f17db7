"""Parse and evaluate label selectors."""

import re
from collections.abc import Mapping

from hooks.shared import manifests
from hooks.shared.manifests import Manifest

Labels = Mapping[str, str]

_COMMA = re.compile(r",(?![^(]*\))")
"""A comma between terms: only the first in `app=shop,tier in (web,db)`."""
_TERM = re.compile(
    r"(?P<absent>!\s*)?(?P<key>[\w./-]+)"
    r"(?:\s*(?P<sign>==?|!=)\s*(?P<value>[\w.-]*)|\s+(?P<word>in|notin)\s*\((?P<set>[\w.\s,-]*)\))?"
)
"""One term, such as `app`, `!app`, `app=shop`, `app!=shop` or `tier notin (web,db)`."""


def parse(text: str) -> Manifest | None:
    """Return the LabelSelector for kubectl's syntax; None if it is invalid or compares numbers."""
    terms: list[Manifest] = []
    for part in _COMMA.split(text) if text.strip() else ():
        term = _TERM.fullmatch(part.strip())
        if term is None:
            return None
        comparison = term["sign"] or term["word"]
        if not comparison:
            operator = "DoesNotExist" if term["absent"] else "Exists"
            terms.append({"key": term["key"], "operator": operator})
        elif term["absent"]:
            return None
        else:
            operator = "NotIn" if comparison in ("!=", "notin") else "In"
            values = [each.strip() for each in (term["value"] or term["set"] or "").split(",")]
            terms.append({"key": term["key"], "operator": operator, "values": values})
    return {"matchExpressions": terms}


def selects(selector: Manifest, labels: Labels) -> bool:
    """Return whether a LabelSelector matches these labels."""

    def holds(term: Manifest) -> bool:
        key = str(term["key"])
        operator = str(term["operator"])
        if operator in ("Exists", "DoesNotExist"):
            return (key in labels) == (operator == "Exists")
        # The API server does not require values in the selector of a custom resource.
        return (labels.get(key) in term.get("values", ())) == (operator == "In")

    is_subset = selector.get("matchLabels", {}).items() <= labels.items()
    return is_subset and all(map(holds, selector.get("matchExpressions", ())))


def labels_of(manifest: Manifest) -> Labels:
    """Return the labels of an object or of a Pod template."""
    return manifests.metadata(manifest).get("labels") or {}
