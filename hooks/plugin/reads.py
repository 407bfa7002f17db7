"""The reads of `kubectl hooks why`, which its names share, because each starts a kubectl."""

from collections.abc import Iterable

from hooks.commands.names import Named
from hooks.plugin.kubectl import Failure, Kubectl
from hooks.shared import manifests
from hooks.shared.manifests import Manifest


class CachedReads:
    """Runs each distinct `kubectl get` once, and then repeats its result or its failure."""

    def __init__(self, kubectl: Kubectl) -> None:
        self._kubectl = kubectl
        self._results: dict[tuple[str, ...], list[Manifest] | Failure] = {}

    def get(self, *args: str) -> list[Manifest]:
        """Return the objects that `kubectl get` finds, or raise Failure."""
        if args not in self._results:
            try:
                self._results[args] = self._kubectl.get(*args)
            except Failure as error:
                self._results[args] = error
        result = self._results[args]
        if isinstance(result, Failure):
            raise result
        return result

    def find(self, named: Named, among: Iterable[Named], namespace: str) -> Manifest | None:
        """Read an object together with the others of its kind, or raise Failure."""
        kind = named.kind
        words = (f"{kind.resource}/{each.name}" for each in among if each.kind is kind)
        found = self.get(*words, f"--namespace={namespace if kind.namespaced else ''}")
        return next((each for each in found if manifests.name(each) == named.name), None)
