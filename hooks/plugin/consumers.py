"""Summarize how each workload uses the Secret of a Tenant or login, from objects that were read."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime

from hooks.commands import kinds, secret_facts
from hooks.plugin import secret_uses
from hooks.plugin.secret_uses import ALL_KEYS, Means, Use
from hooks.shared import manifests
from hooks.shared.manifests import Manifest


@dataclass(frozen=True, slots=True)
class SecretLayout:
    """A Secret as its ExternalSecret describes it. Without one, only the name is known."""

    name: str
    keys: set[str]
    with_username: set[str]
    with_password: set[str]
    is_rotating: bool
    stored_at: datetime | None

    @classmethod
    def of(cls, account: Manifest, child: Manifest) -> SecretLayout:
        """Describe the Secret of a Tenant or login; `child` is its ExternalSecret, or empty."""
        return cls(
            name=secret_facts.secret_name(account),
            keys=set(secret_facts.templates(child)),
            with_username=secret_facts.keys_with(child, "username"),
            with_password=secret_facts.keys_with(child, "password"),
            is_rotating=secret_facts.is_rotating(child),
            stored_at=secret_facts.stored_at(child),
        )


@dataclass(frozen=True, slots=True)
class Taken:
    """What containers take from a Secret.

    Attributes:
        without_username: with rotation, the containers that take the password without it.
    """

    keys: Mapping[Means, Sequence[str]]
    without_username: Sequence[str]


@dataclass(frozen=True, slots=True)
class Consumer:
    """A workload whose Pods reference a Secret.

    Attributes:
        started_before: how many of them read the password before the credential was last stored.
            The others can have an old one too, because the Secret is refreshed a little later.
    """

    kind: str
    name: str
    pods: int
    taken: Taken
    started_before: int


def among(pods: Iterable[Manifest], secret: SecretLayout) -> list[Consumer]:
    """Group the current Pods that reference a Secret by workload, the notable ones first."""
    groups: dict[tuple[str, str], list[Manifest]] = defaultdict(list)
    for pod in filter(_is_current, pods):
        if secret.name in secret_uses.secret_names(pod["spec"]):
            groups[workload_of(pod)].append(pod)
    consumers = []
    for (kind, name), members in sorted(groups.items()):
        taken = taken_by([pod["spec"] for pod in members], secret)
        started_before = sum(_has_started_before(pod, secret) for pod in members)
        consumers.append(Consumer(kind, name, len(members), taken, started_before))
    return sorted(consumers, key=_is_notable, reverse=True)


def taken_by(specs: Iterable[Manifest], secret: SecretLayout) -> Taken:
    """Return what any of these Pod specs takes. Those of one workload differ during a rollout."""
    keys: dict[Means, set[str]] = defaultdict(set)
    without_username: set[str] = set()
    for spec in specs:
        uses = list(secret_uses.find(spec, secret.name))
        for use in uses:
            if not use.is_ambiguous or use.key in secret.keys:
                keys[use.means].add(use.key)
        if secret.is_rotating:
            without_username |= _without_username(uses, secret)
    return Taken({means: sorted(names) for means, names in keys.items()}, sorted(without_username))


def _without_username(uses: Sequence[Use], secret: SecretLayout) -> set[str]:
    """Return the containers that take the password, but not the username."""
    passwords = [use for use in uses if _has_password(use, secret)]
    with_variable = {use.container for use in passwords if use.means == "variables"}
    lacking = {use.container for use in passwords}
    for use in uses:
        is_whole_volume = use.key == ALL_KEYS and use.means != "variables"
        if is_whole_volume and use.container in with_variable:
            continue  # it logs in with its variables, and mounts the Secret for ca.crt
        if _has_username(use, secret):
            lacking.discard(use.container)
    return lacking


def _is_current(pod: Manifest) -> bool:
    has_finished = manifests.status(pod).get("phase") in ("Succeeded", "Failed")
    return not has_finished and not manifests.deleting(pod)


def _is_notable(consumer: Consumer) -> bool:
    return bool(consumer.started_before or consumer.taken.without_username)


def workload_of(pod: Manifest) -> tuple[str, str]:
    """Return the kind and the name of what controls a Pod, without another read."""
    owner = manifests.controller(pod)
    if owner is None:
        return kinds.POD.name, manifests.name(pod)
    deployment, _, suffix = owner["name"].rpartition("-")
    labels = secret_facts.section(pod, "metadata", "labels")
    if owner["kind"] == "ReplicaSet" and suffix == labels.get("pod-template-hash"):
        return kinds.DEPLOYMENT.name, deployment
    return owner["kind"], owner["name"]


def _has_password(use: Use, secret: SecretLayout) -> bool:
    return use.key == ALL_KEYS or use.key in secret.with_password


def _has_username(use: Use, secret: SecretLayout) -> bool:
    if use.key != ALL_KEYS:
        return use.key in secret.with_username
    # A container that overrides PGUSER also gets `uri`, but then it hardly uses that.
    return use.overridden.isdisjoint(secret.with_username - secret.with_password)


def _has_started_before(pod: Manifest, secret: SecretLayout) -> bool:
    """Compare the start of each running container, because a restart reads the Secret again."""
    if secret.stored_at is None:
        return False
    read_once = (use for use in secret_uses.find(pod["spec"], secret.name) if use.means != "files")
    readers = {use.container for use in read_once if _has_password(use, secret)}
    status = manifests.status(pod)
    for each in (*status.get("initContainerStatuses", ()), *status.get("containerStatuses", ())):
        running = secret_facts.section(each, "state", "running")
        started = manifests.timestamp(running.get("startedAt"))
        if each["name"] in readers and started and started < secret.stored_at:
            return True
    return False
