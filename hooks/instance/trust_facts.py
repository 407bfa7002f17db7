"""Observe the Secret in an Instance's `ca-from`, and which CAs verify its server and its pooler."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial

from hooks.clients import Endpoint, Services
from hooks.clients.instances import endpoint_of, published_cas
from hooks.clients.postgres.connecting.certificate import Peer
from hooks.core import pem
from hooks.core.errors import Denied, EffectError, Refused, Remedy, Unavailable, read_or_error
from hooks.core.instance_options import CA_FROM, InstanceOptions, SecretKey
from hooks.core.messages import sentences
from hooks.instance.spec import Config
from hooks.instance.trust import CA_PUBLISHED, MAX_KIB, Authorities, Bundle, TrustFacts
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

_SYSTEM = "Kubernetes"
_INVALID = Refused(
    _SYSTEM,
    f"annotation {CA_FROM} is invalid or misspelt",
    fix="give it the value namespace/name of a Secret, and add /key unless that is ca.crt",
    remedy=Remedy.EDIT,
)
# The Secrets keep the address that the annotation had before.
_UNKNOWN_POOLER = Refused(
    _SYSTEM,
    "the pooler is unknown, because annotation client-endpoint is invalid",
    remedy=Remedy.EDIT,
)


def gather(instance: Manifest, services: Services, config: Config) -> TrustFacts:
    """Observe an Instance with a valid spec. Without CAs of its own, that makes no request."""
    options = InstanceOptions.of(instance)
    if not (options.requests_own_ca or published_cas(instance)):
        return TrustFacts(services.now)
    facts = TrustFacts(
        now=services.now,
        published=_published(instance),
        wanted=_wanted(options, services),
        has_condition=bool(manifests.condition(instance, CA_PUBLISHED)),
        has_file=bool(config.authorities()),
    )
    endpoint = endpoint_of(instance)
    if endpoint.ssl_mode == "disable":
        return facts
    bundles = (facts.old, *facts.bundles) if facts.published else facts.bundles
    if not facts.bundles:
        # With sslMode require, no login would show that the published CAs are wrong.
        unverified = () if endpoint.verified else bundles
        return replace(facts, server=_refusals(endpoint, "server", unverified, services))
    facts = replace(facts, server=_refusals(endpoint, "server", bundles, services))
    if options.client_endpoint:
        pooler = endpoint.at(*options.client_endpoint)
        return replace(facts, pooler=_refusals(pooler, "pooler", bundles, services))
    if "client_endpoint" in options.invalid:
        return replace(facts, pooler=dict.fromkeys(bundles, _UNKNOWN_POOLER))
    return facts


def _published(instance: Manifest) -> Authorities | None:
    certificates = published_cas(instance)
    if not certificates:
        return None
    stored = manifests.status(instance)["ca"]
    since = manifests.timestamp(stored.get("unusedSince"))
    return Authorities(stored.get("source", ""), certificates, since)


def _wanted(options: InstanceOptions, services: Services) -> Authorities | EffectError | None:
    if options.ca_from:
        return read_or_error(partial(_read, options.ca_from, services))
    return _INVALID if options.requests_own_ca else None


def _read(source: SecretKey, services: Services) -> Authorities:
    """Return the certificates in a Secret, and nothing else of it."""
    subject = f"Secret {source.namespace}/{source.name} of annotation ca-from"
    try:
        secret = services.kubernetes.secret(source.namespace, source.name)
    except Denied as error:
        fix = "grant its ServiceAccount get on that Secret"
        problem = f"the controller may not read {subject}"
        raise Unavailable(_SYSTEM, problem, fix=fix, remedy=Remedy.DESCRIBE) from error
    except EffectError as error:
        problem = f"{subject} cannot be read: {error.problem}"
        raise type(error)(_SYSTEM, problem, remedy=Remedy.DESCRIBE) from error
    if secret is None:
        raise Unavailable(_SYSTEM, f"{subject} does not exist", remedy=Remedy.EDIT)
    if source.key not in secret.data:
        raise Refused(_SYSTEM, f"{subject} has no key {source.key!r}", remedy=Remedy.EDIT)
    text = secret.data[source.key].decode("latin-1")  # accepts comments in any encoding
    return _authorities(pem.read(text), source, subject)


def _authorities(contents: pem.Contents, source: SecretKey, subject: str) -> Authorities:
    """Refuse a source only if nothing in it is usable, because that stops its renewals."""
    certificates = contents.certificates
    left_out = list(_left_out(contents, subject))
    if left_out and not certificates:
        raise left_out[0]
    if not certificates:
        problem = f"{subject} has no PEM certificate under key {source.key!r}"
        fix = "store the CA there as UTF-8, not as UTF-16, DER or base64"
        raise Refused(_SYSTEM, problem, fix=fix, remedy=Remedy.EDIT)
    if sum(map(len, certificates)) > MAX_KIB * 1024:
        problem = f"{subject} has over {MAX_KIB} KiB of certificates"
        fix = "keep only this server's CA, or use POSTGRES_CA_FILE for a provider's bundle"
        raise Refused(_SYSTEM, problem, fix=fix, remedy=Remedy.EDIT)
    note = sentences(*(each.detail for each in left_out))
    return Authorities("/".join(source), certificates, note=note)


def _left_out(contents: pem.Contents, subject: str) -> Iterator[Refused]:
    """Yield the reason for each kind of block that is not used."""
    if contents.has_trust_settings:
        problem = f"{subject} has a TRUSTED CERTIFICATE, which is not used"
        fix = "remove it, or if you trust that CA, convert its block alone with openssl x509"
        yield Refused(_SYSTEM, problem, fix=fix, remedy=Remedy.EDIT)
    if contents.has_damaged_block:
        problem = f"{subject} has a damaged certificate, which is not used"
        yield Refused(_SYSTEM, problem, fix="replace or remove it", remedy=Remedy.EDIT)


def _refusals(
    endpoint: Endpoint, peer: Peer, bundles: Sequence[Bundle], services: Services
) -> dict[Bundle, EffectError]:
    """Shake hands once with each bundle, but do not wait twice for a peer that is silent."""
    refusals = {}
    for bundle in dict.fromkeys(bundles):
        trusting = replace(endpoint, ca="".join(bundle))
        error = read_or_error(partial(services.postgres.verify_chain, trusting, peer=peer))
        if isinstance(error, Unavailable):
            return dict.fromkeys(bundles, _silence(error, endpoint, peer))
        if error:
            refusals[bundle] = error
    return refusals


def _silence(error: Unavailable, endpoint: Endpoint, peer: Peer) -> Unavailable:
    """Return the error with advice that fits the peer."""
    if peer == "server":
        return error
    problem = f"the pooler at {endpoint.host}:{endpoint.port} does not respond"
    fix = "start it, or correct annotation client-endpoint"
    return Unavailable(error.system, problem, fix=fix, remedy=Remedy.EDIT)
