"""Evaluate LabelSelector objects."""

from typing import TYPE_CHECKING

from hooks.shared import manifests
from metalocal.metacontroller.state import SyncError

if TYPE_CHECKING:
    from hooks.shared.manifests import Manifest


class BadSelector(SyncError):
    """A label selector is invalid."""


def matches(selector: Manifest | None, obj: Manifest) -> bool:
    """Return whether an object's labels match a selector; None or an empty one matches all.

    Raises:
        BadSelector: Kubernetes would reject the selector.
    """
    return satisfies(selector, manifests.metadata(obj).get("labels") or {})


def satisfies(selector: Manifest | None, labels: Manifest) -> bool:
    """Return whether a map of labels or annotations matches a selector.

    Raises:
        BadSelector: Kubernetes would reject the selector.
    """
    wanted = (selector or {}).get("matchLabels") or {}
    expressions = (selector or {}).get("matchExpressions") or ()
    results = [_matches_expression(expression, labels) for expression in expressions]
    return all(results) and all(labels.get(key) == value for key, value in wanted.items())


def _matches_expression(expression: Manifest, labels: Manifest) -> bool:
    key = expression.get("key")
    values = expression.get("values") or ()
    operator = expression.get("operator")
    if operator in ("In", "NotIn") and not values:
        raise BadSelector(f"operator {operator} requires values")
    if operator in ("Exists", "DoesNotExist") and values:
        raise BadSelector(f"operator {operator} does not accept values")
    match operator:
        case "In":
            return key in labels and labels[key] in values
        case "NotIn":
            return key not in labels or labels[key] not in values
        case "Exists":
            return key in labels
        case "DoesNotExist":
            return key not in labels
        case _:
            raise BadSelector(f"{operator} is not a valid label selector operator")
