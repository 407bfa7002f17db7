"""The objects that a command line selects, by name, namespace or labels."""

from argparse import Namespace
from collections.abc import Sequence
from dataclasses import dataclass

from hooks.commands import names
from hooks.commands.kinds import CliKind
from hooks.commands.names import Misnamed, Named
from hooks.plugin.kubectl import Failure, Kubectl, Usage
from hooks.shared import manifests
from hooks.shared.manifests import Manifest


@dataclass(frozen=True, slots=True)
class Selection:
    """The objects that a command line selects.

    Attributes:
        named: the objects that it names. If there are none, it selects by `kinds` and `selector`.
        kinds: the types that it gives without a name; empty for the command's default.
        namespace: the value of -n; None for the namespace of the context.
        is_bulk: the command line has --all, -A or -l.
    """

    named: tuple[Named, ...] = ()
    kinds: tuple[CliKind, ...] = ()
    namespace: str | None = None
    all_namespaces: bool = False
    selector: str | None = None
    is_bulk: bool = False

    @property
    def options(self) -> list[str]:
        """The options of `kubectl get` for the namespace and the labels."""
        namespace = [f"--namespace={self.namespace}"] if self.namespace else []
        labels = [f"--selector={self.selector}"] if self.selector else []
        return [*(["--all-namespaces"] if self.all_namespaces else namespace), *labels]

    def read(self, kubectl: Kubectl, default: Sequence[CliKind]) -> list[Manifest]:
        """Return the objects. Raise Failure if a name, or the whole selection, matches nothing."""
        if not self.named:
            selected = self.kinds or default
            if objects := kubectl.get(",".join(each.resource for each in selected), *self.options):
                return objects
            raise Failure(self.nothing_found(selected))
        words = (f"{each.kind.resource}/{each.name}" for each in self.named)
        objects = kubectl.get(*words, *self.options)
        existing = {(each["kind"], manifests.name(each)) for each in objects}
        if missing := [each for each in self.named if (each.kind.name, each.name) not in existing]:
            advice = " and -n" if any(each.kind.namespaced for each in missing) else ""
            raise Failure(f"there is no {', '.join(map(str, missing))}: check the name{advice}")
        return objects

    def nothing_found(self, selected: Sequence[CliKind]) -> str:
        """Return the error for a selection without names that matches nothing."""
        what = " or ".join(each.name for each in selected)
        labels = f" with the labels {self.selector}" if self.selector else ""
        if self.all_namespaces or not any(each.namespaced for each in selected):
            return f"the cluster has no {what}{labels}"
        return f"this namespace has no {what}{labels}: check -n"


def parse(
    arguments: Namespace, accepted: Sequence[CliKind], bare: CliKind | None = None
) -> Selection:
    """Parse the arguments that `arguments.objects` has added, or raise Usage.

    Args:
        arguments: `TYPE/NAME...`, `TYPE[,TYPE] [NAME...]` or nothing, and the options.
        accepted: the kinds that the command supports.
        bare: the kind of a single word, which is a name unless --all, -A or -l is given.
    """
    words = arguments.objects
    is_bulk = bool(arguments.all or arguments.all_namespaces or arguments.selector)
    if bare and len(words) == 1 and "/" not in words[0] and not is_bulk:
        words = [bare.short, *words]
    try:
        types, named = names.parse(words, accepted)
    except Misnamed as error:
        raise Usage(str(error)) from None
    if named and is_bulk:
        raise Usage("specify either names, or --all, -A or -l")
    return Selection(
        named=tuple(named),
        kinds=tuple(types),
        namespace=arguments.namespace,
        all_namespaces=arguments.all_namespaces,
        selector=arguments.selector,
        is_bulk=is_bulk,
    )


def exists(kubectl: Kubectl, named: Named, namespace: str | None = None) -> bool | None:
    """Return whether an object exists; None if it cannot be read."""
    options = Selection(namespace=namespace).options
    try:
        return bool(kubectl.get(f"{named.kind.resource}/{named.name}", *options))
    except Failure:
        return None
