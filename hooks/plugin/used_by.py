"""The part "Used by" of `kubectl hooks why`: who reads an account's Secret, and who else writes it.

It lists Pods and ExternalSecrets with the user's permissions, and never reads a Secret.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property

from hooks.commands import secret_facts
from hooks.commands.wrapping import wrap
from hooks.core import messages
from hooks.core.conditions import format_time
from hooks.plugin import consumers, events
from hooks.plugin.consumers import Consumer, SecretLayout, Taken
from hooks.plugin.kubectl import Failure, Kubectl
from hooks.plugin.secret_uses import ALL_KEYS
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

_MAX_WORKLOADS = 5
_MAX_KEYS = 10
_MAX_LINE = 1000
_MEANS = {"variables": "as variables", "files": "as files", "subPath": "with subPath"}


@dataclass(frozen=True, slots=True)
class UsedBy:
    """The consumers of a Secret.

    Attributes:
        secret: None if the Tenant or login could not be read.
        consumers: None if the Pods could not be read.
        other_writers: the ExternalSecrets with this target that the object does not control.
        unchecked: the error of a read that failed.
    """

    secret: SecretLayout | None = None
    consumers: Sequence[Consumer] | None = None
    other_writers: Sequence[str] = ()
    unchecked: str = ""


@dataclass(frozen=True, slots=True)
class _Listing:
    """The objects of a kind, or why they are unknown."""

    items: Sequence[Manifest] = ()
    error: str = ""


class Reader:
    """Lists a namespace's Pods and ExternalSecrets once, for any number of Tenants and logins."""

    def __init__(self, kubectl: Kubectl, namespace: str) -> None:
        self._kubectl = kubectl
        self._namespace = namespace

    def read(self, account: Manifest) -> UsedBy:
        """Return the consumers of the Secret of a Tenant or login."""
        secret = self.layout(account)
        others = (each for each in self._writers(account) if not _controls(account, each))
        other_writers = list(map(manifests.name, others))
        if self._pods.error:
            return UsedBy(secret, None, other_writers, self._pods.error)
        found = consumers.among(self._pods.items, secret)
        return UsedBy(secret, found, other_writers, self._external_secrets.error)

    def layout(self, account: Manifest) -> SecretLayout:
        """Describe the Secret of a Tenant or login."""
        own = (each for each in self._writers(account) if _controls(account, each))
        return SecretLayout.of(account, next(own, {}))

    def pods(self) -> Sequence[Manifest]:
        """Return the namespace's Pods, or raise Failure."""
        if self._pods.error:
            raise Failure(self._pods.error)
        return self._pods.items

    def _writers(self, account: Manifest) -> list[Manifest]:
        name = secret_facts.secret_name(account)
        listed = self._external_secrets.items
        return [each for each in listed if secret_facts.target_name(each) == name]

    @cached_property
    def _pods(self) -> _Listing:
        return _list(lambda: self._kubectl.pods(self._namespace))

    @cached_property
    def _external_secrets(self) -> _Listing:
        where = f"--namespace={self._namespace}"
        return _list(lambda: self._kubectl.get("externalsecrets.external-secrets.io", where))


def _controls(account: Manifest, external: Manifest) -> bool:
    return manifests.controller_uid(external) == manifests.uid(account)


def _list(read: Callable[[], list[Manifest]]) -> _Listing:
    try:
        return _Listing(read())
    except Failure as error:
        return _Listing(error=events.cause_of(error))


def lines(used: UsedBy) -> Iterator[str]:
    """Yield the text."""
    secret = used.secret
    if secret and used.other_writers:
        others = messages.few(used.other_writers)
        text = f"Secret {secret.name} is the target of another ExternalSecret: {others}"
        yield from wrap(text, indent="    ")
    if secret is None or used.consumers is None:
        yield f"Used by: not checked: {used.unchecked}"
        return
    if used.consumers:
        yield "Used by:"
    else:
        yield from wrap(f"Used by: no current Pod references Secret {secret.name}", indent="    ")
    for consumer in used.consumers[:_MAX_WORKLOADS]:
        yield from wrap(_describe_consumer(consumer, secret)[:_MAX_LINE], "  ", "    ")
    if omitted := used.consumers[_MAX_WORKLOADS:]:
        yield f"  and {len(omitted)} more, which -o json lists"
    if used.unchecked:
        yield f"Start times and usernames: not checked: {used.unchecked}"


def _describe_consumer(consumer: Consumer, secret: SecretLayout) -> str:
    pods = "1 Pod" if consumer.pods == 1 else f"{consumer.pods} Pods"
    text = f"{consumer.kind.lower()}/{consumer.name}, {pods}: {describe(consumer.taken)}"
    if consumer.started_before and secret.stored_at:
        when = format_time(secret.stored_at)
        text += (
            f"; {consumer.started_before} started before the credential was last stored ({when})"
        )
    return text


def describe(taken: Taken) -> str:
    """Return the keys that containers take, and name those that lack the username."""
    parts = [f"{_describe_keys(keys)} {_MEANS[means]}" for means, keys in taken.keys.items()]
    if taken.without_username:
        names = messages.few(taken.without_username)
        is_one = len(taken.without_username) == 1
        subject = f"container {names} takes" if is_one else f"containers {names} take"
        parts.append(f"{subject} the password without the username")
    return "; ".join(parts) or "no known key"


def _describe_keys(keys: Sequence[str]) -> str:
    if ALL_KEYS in keys:
        return "all keys"
    more = f" and {len(keys) - _MAX_KEYS} more" if len(keys) > _MAX_KEYS else ""
    return ", ".join(keys[:_MAX_KEYS]) + more


def fields(used: UsedBy) -> Manifest:
    """Return the keys for `-o json`."""
    document: Manifest = {}
    if used.other_writers:
        document["otherExternalSecrets"] = used.other_writers
    if used.secret and used.secret.stored_at:
        document["credentialStoredAt"] = format_time(used.secret.stored_at)
    if used.consumers is not None:
        document["usedBy"] = [_entry(each) for each in used.consumers]
    if used.unchecked:
        document["usedByNotChecked"] = used.unchecked
    return document


def _entry(consumer: Consumer) -> Manifest:
    entry: Manifest = {"kind": consumer.kind, "name": consumer.name, "pods": consumer.pods}
    if consumer.started_before:  # 0 would not show that all of them have the current password
        entry["startedBeforeStored"] = consumer.started_before
    return entry | taken_fields(consumer.taken)


def taken_fields(taken: Taken) -> Manifest:
    """Return what `describe` says, for `-o json`."""
    document: Manifest = {"keys": taken.keys}
    if taken.without_username:
        document["containersWithoutUsername"] = taken.without_username
    return document
