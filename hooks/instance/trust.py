"""Decide which CAs an Instance with the annotation `ca-from` publishes in `status.ca`.

`trust_facts.py` observes, `classify` names the state, and `decide` returns its result. A bundle is
published only as a whole that verifies the server, because a new CA cannot be verified before the
server uses it. Only the removal of a CA waits for the pooler, and for replicas that nobody can see.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from enum import Enum, auto

from hooks.clients.postgres.connecting.certificate import CertificateExpired
from hooks.clients.postgres.errors import TlsRefused
from hooks.core import pem
from hooks.core.conditions import Condition, format_time
from hooks.core.errors import EffectError, Remedy, Unavailable
from hooks.core.messages import sentences
from hooks.shared.manifests import Manifest

CA_PUBLISHED = "CAPublished"
"""`True`, with the reason `Published`, while an Instance has CAs from its annotation `ca-from` in
`status.ca`. The message names their Secret. See docs/reference/server-ca.md.
"""
MAX_KIB = 32
"""The limit for the source's certificates, and for the earlier ones that stay beside them."""
OVERLAP = timedelta(hours=1)
"""How long a CA stays after the server and its pooler have stopped using it."""

type Bundle = tuple[str, ...]
"""Certificates in PEM."""
FILE: Bundle = ()
"""Stands for those in POSTGRES_CA_FILE."""

_PRUNED = Unavailable(
    "Kubernetes",
    "status.ca was not stored, because the CRD of PostgreSQLInstance is older than the controller",
    fix="upgrade the CRDs",
    remedy=Remedy.DESCRIBE,
)


@dataclass(frozen=True, slots=True)
class Authorities:
    """The CAs in a Secret, or in `status.ca`.

    Attributes:
        source: the namespace, name and key of the Secret, joined with slashes.
        unused_since: since when neither peer has needed the CAs that the Secret has dropped.
        note: names the blocks of the Secret that are not used.
    """

    source: str
    certificates: Bundle
    unused_since: datetime | None = None
    note: str = field(default="", compare=False)


@dataclass(frozen=True, slots=True)
class TrustFacts:
    """The input of the decision.

    Attributes:
        published: what the status has.
        wanted: what the annotation names, or why that is unusable; None without the annotation.
        has_condition: the status has the condition CAPublished, which no CRD prunes.
        has_file: POSTGRES_CA_FILE has a certificate.
        server, pooler: the error for each of the `bundles` that did not verify it.
    """

    now: datetime
    published: Authorities | None = None
    wanted: Authorities | EffectError | None = None
    has_condition: bool = False
    has_file: bool = False
    server: Mapping[Bundle, EffectError] = field(default_factory=dict)
    pooler: Mapping[Bundle, EffectError] = field(default_factory=dict)

    @property
    def old(self) -> Bundle:
        """The published certificates."""
        return self.published.certificates if self.published else ()

    @property
    def new(self) -> Bundle:
        """The source's certificates."""
        return self.wanted.certificates if isinstance(self.wanted, Authorities) else ()

    @property
    def dropped(self) -> Bundle:
        """The published certificates that the source lacks; past the limit, the newest of them."""
        kept = [each for each in self.old if each not in self.new]
        while sum(map(len, kept)) > MAX_KIB * 1024:
            kept.pop()
        return tuple(kept)

    @property
    def both(self) -> Bundle:
        """The source's certificates and the dropped ones."""
        return self.new + self.dropped

    @property
    def unused_since(self) -> datetime:
        """The start of the overlap, which begins again if the source changes meanwhile."""
        is_continued = self.published is not None and self.old == self.both
        since = self.published.unused_since if self.published and is_continued else None
        return since or self.now

    @property
    def bundles(self) -> tuple[Bundle, ...]:
        """What could replace the published CAs, and so must be tried on both peers."""
        if self.wanted is None:
            return (FILE,) if self.published and self.has_file else ()
        if isinstance(self.wanted, EffectError) or self.wanted == self.published:
            return ()
        return tuple(dict.fromkeys((self.new, self.both)))

    def refusal(self, bundle: Bundle) -> EffectError | None:
        """Return why a bundle does not verify the server, or else the pooler."""
        return self.server.get(bundle) or self.pooler.get(bundle)


class State(Enum):
    """Where an Instance is between its annotation and its published CAs."""

    FILE = auto()
    """There is no annotation, and POSTGRES_CA_FILE applies from now on."""
    LEAVING = auto()
    """The annotation was removed, but the file is missing or does not verify both peers."""
    FIRST_UNUSABLE = auto()
    """Nothing is published, and the annotation or its Secret is unusable."""
    FIRST_UNVERIFIED = auto()
    """Nothing is published, and the source does not verify both peers."""
    PRUNED = auto()
    """A sync has published the source, but the API server has not stored it."""
    FOLLOWING = auto()
    """The source's CAs suffice, and nothing else needs to stay."""
    UNUSABLE = auto()
    """The annotation or its Secret has become unusable."""
    SERVER_SILENT = auto()
    """The source has changed, but the server does not respond."""
    REFUSED = auto()
    """The source has changed in a way that would lock applications out."""
    SERVER_NEEDS_OLD = auto()
    """The source has renewed its CA before the server."""
    RENEWAL_MISSED = auto()
    """The server still needs a dropped CA, and that chain has expired."""
    POOLER_NEEDS_OLD = auto()
    """The source verifies the server, but the pooler needs a dropped CA or does not respond."""
    OVERLAP = auto()
    """Neither peer needs a dropped CA, but a replica may."""


def classify(facts: TrustFacts) -> State:
    """Return the state."""
    if facts.wanted is None:
        is_replaced = facts.has_file and not facts.refusal(FILE)
        return State.FILE if is_replaced or not facts.published else State.LEAVING
    if isinstance(facts.wanted, EffectError):
        return State.UNUSABLE if facts.published else State.FIRST_UNUSABLE
    if facts.published is None:
        if facts.refusal(facts.new):
            return State.FIRST_UNVERIFIED
        return State.PRUNED if facts.has_condition else State.FOLLOWING
    if facts.wanted == facts.published:
        return State.FOLLOWING
    return _classify_change(facts, is_renewal=facts.wanted.source == facts.published.source)


def _classify_change(facts: TrustFacts, *, is_renewal: bool) -> State:
    if not all(isinstance(each, TlsRefused) for each in facts.server.values()):
        return State.SERVER_SILENT
    # OpenSSL tries only the first of two CAs with one subject and no key IDs.
    loses_pooler = isinstance(facts.pooler.get(facts.both), TlsRefused)
    locks_out = facts.both in facts.server or (loses_pooler and facts.old not in facts.pooler)
    if facts.new in facts.server:
        if is_renewal and _needs_expired_chain(facts):
            return State.RENEWAL_MISSED
        return State.SERVER_NEEDS_OLD if is_renewal and not locks_out else State.REFUSED
    if facts.new in facts.pooler:
        if locks_out:
            return State.REFUSED
        return State.POOLER_NEEDS_OLD if facts.dropped else State.FOLLOWING
    successors = set(map(pem.identity, facts.new))
    drops_a_key = not successors.issuperset(map(pem.identity, facts.dropped))
    is_recent = facts.now - facts.unused_since < OVERLAP
    overlaps = is_renewal and drops_a_key and is_recent and not locks_out
    return State.OVERLAP if overlaps else State.FOLLOWING


def _needs_expired_chain(facts: TrustFacts) -> bool:
    """Return whether the server's chain has expired, and leads only to a dropped CA."""
    is_expired = isinstance(facts.server.get(facts.old), CertificateExpired)
    leads_to_source = isinstance(facts.server[facts.new], CertificateExpired)
    return is_expired and not leads_to_source


@dataclass(frozen=True, slots=True)
class Trust:
    """What a sync has decided.

    Attributes:
        published: the next value of `status.ca`; None for none.
        failure: why the server must not be used.
        note: a problem that does not by itself make the Instance fail.
        unused: the published CAs whose expiry no longer matters.
    """

    published: Authorities | None = None
    failure: EffectError | None = None
    note: str = ""
    unused: Bundle = ()

    @property
    def needed(self) -> str:
        """The published CAs on which applications may depend; empty if there are none."""
        certificates = self.published.certificates if self.published else ()
        return "".join(each for each in certificates if each not in self.unused)

    @property
    def condition(self) -> Condition | None:
        """The condition that names the source."""
        if self.published is None:
            return None
        message = f"the Secrets get their CAs from {self.published.source}"
        return Condition(CA_PUBLISHED, "True", "Published", message)

    def applied(self, status: Manifest) -> Manifest:
        """Return a status with these CAs."""
        others = {key: value for key, value in status.items() if key != "ca"}
        if self.published is None:
            return others
        ca = {"source": self.published.source, "certificates": "".join(self.published.certificates)}
        if since := self.published.unused_since:
            ca["unusedSince"] = format_time(since)
        return {**others, "ca": ca}


def decide(facts: TrustFacts) -> Trust:
    """Return the CAs that the Instance has after this sync, and what it reports."""
    state = classify(facts)
    wanted = facts.wanted
    if isinstance(wanted, Authorities):
        trust = _follow(state, wanted, facts)
        return replace(trust, note=sentences(trust.note, wanted.note))
    if state is State.FILE:
        return Trust()
    if state is State.FIRST_UNUSABLE:
        return Trust(failure=wanted)
    if wanted is not None:
        return _keep(facts, sentences(wanted.detail, "the Secrets keep their CAs"))
    refusal = facts.refusal(FILE)
    problem = (
        "annotation ca-from was removed, but its CAs stay until POSTGRES_CA_FILE replaces them"
    )
    return _keep(facts, sentences(problem, refusal.detail if refusal else "that file is not set"))


def _follow(state: State, wanted: Authorities, facts: TrustFacts) -> Trust:
    source = wanted.source
    both = Authorities(source, facts.both)
    match state:
        case State.FIRST_UNVERIFIED:
            return Trust(failure=facts.refusal(facts.new))
        case State.PRUNED:
            return Trust(wanted, _PRUNED)
        case State.SERVER_SILENT:
            errors = facts.server.values()
            return Trust(facts.published, next(e for e in errors if not isinstance(e, TlsRefused)))
        case State.REFUSED:
            refusal = facts.server.get(facts.new) or facts.refusal(facts.both)
            assert refusal is not None  # noqa: S101  guaranteed by the state
            return _keep(facts, f"the CAs in {source} are not used, because {refusal.problem}")
        case State.SERVER_NEEDS_OLD | State.RENEWAL_MISSED:
            return _ask_for_renewal(state, both, facts)
        case State.POOLER_NEEDS_OLD:
            problem = f"a CA that {source} does not have stays for the pooler"
            return Trust(both, note=sentences(problem, facts.pooler[facts.new].problem))
        case State.OVERLAP:
            return Trust(Authorities(source, facts.both, facts.unused_since), unused=facts.dropped)
        case _:
            return Trust(wanted, facts.server.get(facts.new))


def _ask_for_renewal(state: State, both: Authorities, facts: TrustFacts) -> Trust:
    problem = f"the server still needs a CA that {both.source} no longer has"
    fix = "renew any intermediate CA, and then the server's certificate"
    if state is State.SERVER_NEEDS_OLD:
        return Trust(both, note=f"{problem}: {fix}")
    problem += ", and that CA or a certificate from it has expired"
    return Trust(facts.published, TlsRefused("PostgreSQL", problem, fix=fix))


def _keep(facts: TrustFacts, note: str) -> Trust:
    return Trust(facts.published, facts.server.get(facts.old), note)
