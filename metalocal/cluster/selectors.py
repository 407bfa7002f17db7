"""Filter and paginate a list according to its query parameters.

Selectors support only equality and, for labels, existence. A page continues after the last name of
the previous page among the current objects, whereas the real server pages through a snapshot.
"""

import base64
import json
import re
from typing import TYPE_CHECKING

from hooks.shared import manifests
from metalocal.cluster.kinds import bad_request

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Mapping

    from hooks.shared.manifests import Manifest

_ALWAYS_SELECTABLE = ("metadata.name", "metadata.namespace")


def field_selector(text: str, selectable: Collection[str]) -> Callable[[Manifest], bool]:
    """Return the predicate for a fieldSelector.

    Raises:
        ApiError: It names a field that this kind does not declare selectable.
    """
    terms = list(_terms(text))
    for path, _, _ in terms:
        if path not in (*_ALWAYS_SELECTABLE, *selectable):
            raise bad_request(f"field label not supported: {path}")
    return lambda obj: all((_field(obj, path) == want) is equal for path, want, equal in terms)


def label_selector(text: str) -> Callable[[Manifest], bool]:
    """Return the predicate for a labelSelector."""
    tests = [_label_test(term) for term in text.split(",") if term]
    return lambda obj: all(test(manifests.metadata(obj).get("labels") or {}) for test in tests)


def _label_test(term: str) -> Callable[[Manifest], bool]:
    """Return a predicate on labels for one term of a selector."""
    if exists := re.fullmatch(r"(!?)([\w./-]+)", term.strip()):
        return lambda labels: (exists[2] in labels) != bool(exists[1])
    ((key, value, equal),) = _terms(term)
    return lambda labels: (labels.get(key) == value) is equal


def page(items: list[Manifest], query: Mapping[str, str]) -> tuple[list[Manifest], Manifest]:
    """Return the page that `limit` and `continue` select, and its list metadata.

    The real server serves resourceVersion=0 from its cache, so such a list is not paginated.
    """
    after = query.get("continue", "")
    version = query.get("resourceVersion", "")
    if after and version not in ("", "0"):
        raise bad_request("specifying resource version is not allowed when using continue")
    limit = query.get("limit", "") or "0"
    if not limit.isdigit():
        raise bad_request(f"limit {limit} is not a number")
    if after:
        last = _decoded(after)
        items = [item for item in items if _position(item) > last]
    size = len(items) if version == "0" or limit == "0" else int(limit)
    if len(items) <= size:
        return items, {}
    shown = items[:size]
    token = base64.urlsafe_b64encode(json.dumps(_position(shown[-1])).encode()).decode()
    more: Manifest = {"continue": token}
    if not (query.get("fieldSelector") or query.get("labelSelector")):
        more["remainingItemCount"] = len(items) - size
    return shown, more


def _terms(text: str) -> Iterator[tuple[str, str, bool]]:
    """Yield key, value and whether they must be equal; a backslash escapes `,`, `=` and itself."""
    for term in re.findall(r"(?:\\.|[^,])+", text):
        found = re.fullmatch(r"([^=]*?)(!=|==|=)(.*)", term)
        if found is None:
            raise bad_request(f"unable to parse requirement: {term} is not equality-based")
        yield found[1].strip(), re.sub(r"\\([,=\\])", r"\1", found[3].strip()), found[2] != "!="


def _field(obj: Manifest, path: str) -> str:
    value: object = obj
    for step in path.split("."):
        value = value.get(step) if isinstance(value, dict) else None
    if isinstance(value, bool):
        return str(value).lower()
    return "" if value is None else str(value)


def _position(obj: Manifest) -> list[str]:
    return [manifests.namespace(obj), manifests.name(obj)]


def _decoded(token: str) -> list[str]:
    try:
        found = json.loads(base64.urlsafe_b64decode(token))
    except ValueError as error:
        raise bad_request("continue key is not valid") from error
    if not isinstance(found, list):
        raise bad_request("continue key is not valid")
    return found
