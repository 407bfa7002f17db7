"""Each state between an Instance's annotation ca-from and the CAs that it publishes."""

import tempfile
from dataclasses import replace
from datetime import timedelta
from itertools import product
from pathlib import Path

from hooks.clients.postgres.connecting.certificate import CertificateExpired
from hooks.clients.postgres.errors import TlsRefused
from hooks.core.errors import Refused, Unavailable
from hooks.core.instance_options import CA_FROM, InstanceOptions
from hooks.instance.trust import FILE, Authorities, State, TrustFacts, classify, decide
from hooks_demo.servers.certificates import Authority
from tests.support.builders import NOW
from tests.support.certificates import copy_of_ca
from tests.support.tables import rows

with tempfile.TemporaryDirectory() as directory:
    _issuers = [Authority(Path(directory, name)) for name in "abc"]
    A, B, C = (each.ca_file.read_text() for each in _issuers)
    RENEWED = copy_of_ca(_issuers[0], NOW, NOW + timedelta(90))

UNTRUSTED = TlsRefused("PostgreSQL", "the certificate is not signed by the configured CA")
EXPIRED = CertificateExpired("PostgreSQL", "the certificate or its CA has expired")
SILENT = Unavailable("PostgreSQL", "no answer")
EMPTY = Refused("Kubernetes", "the Secret is empty")
MINUTE = timedelta(minutes=1)


def cas(*certificates, source="db/ca/ca.crt", since=None):
    return Authorities(source, certificates, since)


def other(*certificates):
    return cas(*certificates, source="db/other/ca.crt")


def signed_by(*issuers):
    """Return a peer that each of these certificates verifies; "file" is POSTGRES_CA_FILE."""
    return lambda bundle: None if set(bundle or ["file"]) & set(issuers) else UNTRUSTED


def only_if_first(issuer):
    """Return a peer whose CA shares its subject with the others, and has no key ID."""
    return lambda bundle: None if bundle[:1] == (issuer,) else UNTRUSTED


def expired_under(issuer):
    """Return a peer whose chain leads to this CA, and has expired."""
    return lambda bundle: EXPIRED if issuer in bundle else UNTRUSTED


def silent(_bundle):
    return SILENT


def seen(published, wanted, server, pooler=lambda _: None, **others):
    facts = TrustFacts(NOW, published, wanted, **others)
    bundles = [*facts.bundles, *([facts.old] if published else [])]
    refusals = [{each: peer(each) for each in bundles if peer(each)} for peer in (server, pooler)]
    return replace(facts, server=refusals[0], pooler=refusals[1])


OLD, NEW = signed_by(A, RENEWED), signed_by(B)
READY, WARNS, FAILS = "Ready", "warns", "not Ready"

STATES = {
    "no annotation": (seen(None, None, OLD), State.FILE, None, READY),
    "a first source": (seen(None, cas(A), OLD, OLD), State.FOLLOWING, cas(A), READY),
    "a first source is unusable": (seen(None, EMPTY, OLD), State.FIRST_UNUSABLE, None, FAILS),
    "a first source of another server": (
        seen(None, cas(B), OLD),
        State.FIRST_UNVERIFIED,
        None,
        FAILS,
    ),
    "a first source without the pooler's CA": (
        seen(None, cas(A), OLD, NEW),
        State.FIRST_UNVERIFIED,
        None,
        FAILS,
    ),
    "a first source and a silent pooler": (
        seen(None, cas(A), OLD, silent),
        State.FIRST_UNVERIFIED,
        None,
        FAILS,
    ),
    "an older CRD": (seen(None, cas(A), OLD, has_condition=True), State.PRUNED, cas(A), FAILS),
    "nothing has changed": (seen(cas(A), cas(A), OLD), State.FOLLOWING, cas(A), READY),
    "the server has switched first": (seen(cas(A), cas(A), NEW), State.FOLLOWING, cas(A), FAILS),
    "a later source is unusable": (seen(cas(A), EMPTY, OLD), State.UNUSABLE, cas(A), WARNS),
    "and the server has switched": (seen(cas(A), EMPTY, NEW), State.UNUSABLE, cas(A), FAILS),
    "the server is down": (seen(cas(A), cas(B), silent), State.SERVER_SILENT, cas(A), FAILS),
    "the same key": (seen(cas(A), cas(RENEWED), OLD, OLD), State.FOLLOWING, cas(RENEWED), READY),
    "the same key, and another CA is dropped": (
        seen(cas(A, C), cas(RENEWED), OLD),
        State.OVERLAP,
        cas(RENEWED, A, C, since=NOW),
        READY,
    ),
    "an added CA": (seen(cas(A), cas(B, A), OLD, OLD), State.FOLLOWING, cas(B, A), READY),
    "an added CA and a silent pooler": (
        seen(cas(A), cas(B, A), OLD, silent),
        State.FOLLOWING,
        cas(B, A),
        READY,
    ),
    "a new key": (seen(cas(A), cas(B), OLD, OLD), State.SERVER_NEEDS_OLD, cas(B, A), WARNS),
    "a new key and a silent pooler": (
        seen(cas(A), cas(B), OLD, silent),
        State.SERVER_NEEDS_OLD,
        cas(B, A),
        WARNS,
    ),
    "the old CA has ended first": (
        seen(cas(B, A), cas(B), expired_under(A)),
        State.RENEWAL_MISSED,
        cas(B, A),
        FAILS,
    ),
    "an expired certificate from the new CA": (
        seen(cas(B, A), cas(B), expired_under(B)),
        State.REFUSED,
        cas(B, A),
        FAILS,
    ),
    "another source, and an expired certificate": (
        seen(cas(A), other(B), expired_under(A)),
        State.REFUSED,
        cas(A),
        FAILS,
    ),
    "the pooler lags": (
        seen(cas(B, A), cas(B), NEW, OLD),
        State.POOLER_NEEDS_OLD,
        cas(B, A),
        WARNS,
    ),
    "the pooler is silent": (
        seen(cas(A), cas(B), NEW, silent),
        State.POOLER_NEEDS_OLD,
        cas(B, A),
        WARNS,
    ),
    "both have switched": (
        seen(cas(B, A), cas(B), NEW, NEW),
        State.OVERLAP,
        cas(B, A, since=NOW),
        READY,
    ),
    "59 minutes later": (
        seen(cas(B, A, since=NOW - 59 * MINUTE), cas(B), NEW),
        State.OVERLAP,
        cas(B, A, since=NOW - 59 * MINUTE),
        READY,
    ),
    "an hour later": (
        seen(cas(B, A, since=NOW - 60 * MINUTE), cas(B), NEW),
        State.FOLLOWING,
        cas(B),
        READY,
    ),
    "a failover to a lagging replica ends the overlap": (
        seen(cas(B, A, since=NOW - 60 * MINUTE), cas(B), OLD),
        State.SERVER_NEEDS_OLD,
        cas(B, A),
        WARNS,
    ),
    "a second renewal gets its own hour": (
        seen(cas(B, A, since=NOW - 60 * MINUTE), cas(C), signed_by(C)),
        State.OVERLAP,
        cas(C, B, A, since=NOW),
        READY,
    ),
    "the new CA would hide the server's": (
        seen(cas(A), cas(B), only_if_first(A)),
        State.REFUSED,
        cas(A),
        WARNS,
    ),
    "an added CA would hide the pooler's": (
        seen(cas(A, C), cas(B, A, C), signed_by(C), only_if_first(A)),
        State.REFUSED,
        cas(A, C),
        WARNS,
    ),
    "neither CA verifies the server": (
        seen(cas(A), cas(B), signed_by(C)),
        State.REFUSED,
        cas(A),
        FAILS,
    ),
    "another source before the move": (seen(cas(A), other(B), OLD), State.REFUSED, cas(A), WARNS),
    "another source after the move": (
        seen(cas(A), other(B), NEW),
        State.FOLLOWING,
        other(B),
        READY,
    ),
    "another source with the same CA": (
        seen(cas(A), other(A), OLD),
        State.FOLLOWING,
        other(A),
        READY,
    ),
    "another source, and the pooler lags": (
        seen(cas(A), other(B), NEW, OLD),
        State.POOLER_NEEDS_OLD,
        other(B, A),
        WARNS,
    ),
    "removed without a file": (seen(cas(A), None, OLD), State.LEAVING, cas(A), WARNS),
    "removed with another file": (
        seen(cas(A), None, OLD, has_file=True),
        State.LEAVING,
        cas(A),
        WARNS,
    ),
    "removed, and the file lacks the pooler's CA": (
        seen(cas(A), None, signed_by(A, "file"), OLD, has_file=True),
        State.LEAVING,
        cas(A),
        WARNS,
    ),
    "removed while the server is down": (
        seen(cas(A), None, silent, has_file=True),
        State.LEAVING,
        cas(A),
        FAILS,
    ),
    "removed, and the file verifies both": (
        seen(cas(A), None, signed_by("file"), signed_by("file"), has_file=True),
        State.FILE,
        None,
        READY,
    ),
}


@rows(("facts", "state", "published", "result"), STATES)
def test_state(facts, state, published, result):
    trust = decide(facts)
    assert classify(facts) is state
    assert trust.published == published
    assert (FAILS if trust.failure else WARNS if trust.note else READY) == result


def test_every_state_has_a_row():
    assert {state for _, state, *_ in STATES.values()} == set(State)


def test_no_decision_loses_a_peer_that_the_published_cas_verify():
    bundles = [(A,), (B,), (RENEWED,), (A, B), (B, A), (RENEWED, B)]
    published_values = [cas(*b, since=t) for b in bundles for t in (None, NOW - 60 * MINUTE)]
    sources = [None, EMPTY, *(source(*each) for each in bundles for source in (cas, other))]
    ordinary = [OLD, NEW, signed_by(A, RENEWED, "file")]
    responding = [*ordinary, only_if_first(A), only_if_first(B), expired_under(A)]
    # Each is how a peer would verify, and what the sync sees of it. That a CA would hide the one
    # of a silent peer cannot be seen.
    peers = [*((each, each) for each in responding), *((each, silent) for each in ordinary)]
    states = set()

    for published, wanted, server, pooler in product(published_values, sources, peers, peers):
        for has_file in (True, False) if wanted is None else (False,):
            facts = seen(published, wanted, server[1], pooler[1], has_file=has_file)
            states.add(classify(facts))
            result = decide(facts).published
            after = result.certificates if result else FILE
            for refusal, _ in (server, pooler):
                assert refusal(facts.old) or not refusal(after), facts

    unpublished = {State.FIRST_UNUSABLE, State.FIRST_UNVERIFIED, State.PRUNED}
    assert states == set(State) - unpublished


def test_only_a_change_needs_further_handshakes():
    assert seen(cas(A), cas(A), OLD).bundles == ()
    assert seen(cas(A), cas(B), OLD).bundles == ((B,), (B, A))
    assert seen(cas(A), None, OLD, has_file=True).bundles == (FILE,)


def test_oldest_dropped_cas_go_if_they_exceed_the_limit():
    newer, older = ("n" * 20 * 1024, "o" * 20 * 1024)
    assert seen(cas(newer, older), cas(B), OLD).both == (B, newer)


def test_expiry_of_a_ca_in_the_overlap_does_not_matter():
    assert decide(seen(cas(A), cas(B), NEW)).needed == B
    assert decide(seen(cas(A), cas(B), OLD)).needed == B + A


@rows(
    ("value", "expected"),
    {
        "the default key": ("db/pg-ca", ("db", "pg-ca", "ca.crt")),
        "another key": (" db/pg.ca/Root_1.pem\n", ("db", "pg.ca", "Root_1.pem")),
        "no namespace": ("pg-ca", None),
        "empty": ("", None),
        "a path": ("db/../secrets", None),
        "a query": ("db/pg?watch=1", None),
        "a letter outside ASCII": ("db/pg/cä", None),
    },
)
def test_annotation(value, expected):
    options = InstanceOptions.of({"metadata": {"annotations": {CA_FROM: value}}})
    assert options.ca_from == expected
    assert options.requests_own_ca
