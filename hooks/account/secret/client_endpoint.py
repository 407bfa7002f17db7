"""Choose the address in the Secret of an account: the server's, or the Instance's client endpoint.

A Secret keeps its address until its credentials have logged in through the client endpoint. The
controller never connects to that address, because users of the namespace can edit it. An account's
first Secret gets the client endpoint at once.

The login is postponed while the server has few free connections. Only three things wait for it: a
change of address, a new account's Ready, and a scheduled rotation.
"""

from dataclasses import replace

from hooks.account.facts import AccountFacts, Provision
from hooks.account.reasons import DEPENDENCY_UNAVAILABLE
from hooks.account.server import CLIENT_ENDPOINT_VERIFIED, NOT_VERIFIED, Previous
from hooks.clients import Endpoint, SessionInfo
from hooks.clients.postgres.errors import LimitReached, Postponed
from hooks.core.conditions import RECONCILING, Condition
from hooks.core.decision import Evidence, Met, Verdict, Wait
from hooks.core.errors import EffectError, Misconfigured, OutOfTime, Refused
from hooks.core.messages import sentences
from hooks.core.options import PREFIX

POSTPONED_RECHECK = 30.0
"""The seconds until a postponed login is retried, if something waits for it."""
_WARNING_SECONDS = 1800
"""How long a login may stay postponed without a warning: a few resyncs of a Ready object."""

_NOT_VERIFIED = Condition(
    CLIENT_ENDPOINT_VERIFIED,
    "Unknown",
    NOT_VERIFIED,
    "no login through the client endpoint has succeeded yet",
)


def for_secret(facts: AccountFacts) -> Endpoint:
    """Return the endpoint that the Secret should have."""
    instance = facts.instance
    wanted = instance.client_endpoint or instance.endpoint
    if not instance.requests_client_endpoint or isinstance(facts.probes.client, SessionInfo):
        return wanted
    if facts.secrets.is_address_lost(facts.previous):
        return wanted if isinstance(facts.probes.client, LimitReached) else instance.endpoint
    address = facts.secrets.address
    if address is None:
        return wanted
    known = {(each.host, each.port): each for each in (instance.endpoint, wanted)}
    return known.get(address) or replace(wanted, host=address[0], port=address[1])


def check(facts: AccountFacts) -> Verdict[Provision]:
    """Evaluate the address in the Secret, given that its credentials log in to the server."""
    instance = facts.instance
    probe = facts.probes.client
    endpoint = for_secret(facts)
    is_in_use = endpoint == instance.client_endpoint
    # At the role's connection limit, a pooler rejects or queues logins that are otherwise valid.
    is_busy = isinstance(probe, LimitReached) or isinstance(facts.probes.direct, LimitReached)
    is_working = is_busy or isinstance(probe, SessionInfo)
    if not instance.requests_client_endpoint or (is_in_use and is_working):
        return Met()
    subject = f"annotation {PREFIX}client-endpoint of PostgreSQLInstance {instance.name}"
    if isinstance(probe, Postponed):
        return _report_postponed_login(
            facts, f"{subject}: {probe.detail}", is_direct=endpoint == instance.endpoint
        )
    reason = DEPENDENCY_UNAVAILABLE
    fix = ""
    if instance.client_endpoint is None:
        problem = f"{subject} is invalid"
        fix = "see the status of the Instance"
    elif isinstance(probe, EffectError) and not isinstance(probe, OutOfTime):
        problem = f"{subject}: {probe.problem}"
        fix = probe.fix
    else:
        reason = RECONCILING
        problem = f"{subject} has not been tested yet"
    if not is_in_use:
        problem += "; the Secret keeps its previous address"
    message = sentences(problem, fix)
    if endpoint == instance.endpoint:
        return Met(message)
    is_rejected = isinstance(probe, Refused | Misconfigured)
    evidence = Evidence.OBSTACLE if is_rejected else Evidence.NONE
    return Wait(reason, message, evidence=evidence)


def _report_postponed_login(
    facts: AccountFacts, message: str, *, is_direct: bool
) -> Verdict[Provision]:
    """Keep the result of the last login through the pooler, or wait for the first one."""
    before = facts.previous.ready
    has_failed = (before.get("status"), before.get("reason")) == ("False", DEPENDENCY_UNAVAILABLE)
    if not is_direct and (has_failed or _awaits_first_login(facts)):
        evidence = Evidence.NONE if has_failed else Evidence.STATE
        return Wait(RECONCILING, message, evidence=evidence, recheck=POSTPONED_RECHECK)
    fix = "raise max_connections, or reduce the pool sizes"
    return Met(sentences(message, fix) if _is_overdue(facts) else "")


def _is_overdue(facts: AccountFacts) -> bool:
    since = facts.previous.postponed_since
    return since is not None and facts.now - since.timestamp() >= _WARNING_SECONDS


def _awaits_first_login(facts: AccountFacts) -> bool:
    """Return whether the Secret has the client endpoint, where it is not known to have worked."""
    previous = facts.previous
    is_unrecorded = facts.secrets.external is None or not previous.provisioned
    is_new = is_unrecorded and not previous.was_published
    was_untested = is_new or previous.awaits_client_login
    is_accepted = isinstance(facts.probes.client, SessionInfo | LimitReached)
    return was_untested and not is_accepted and for_secret(facts) == facts.instance.client_endpoint


def rotation_wait(facts: AccountFacts, reason: str) -> Wait | None:
    """Wait, if the Secret has the client endpoint and the login there is postponed."""
    probe = facts.probes.client
    if not isinstance(probe, Postponed) or for_secret(facts) != facts.instance.client_endpoint:
        return None
    message = f"the next credential waits for the client endpoint: {probe.detail}"
    return Wait(reason, message, recheck=POSTPONED_RECHECK)


def is_move_postponed(facts: AccountFacts) -> bool:
    """Return whether the Secret waits to move to the client endpoint, and not for long yet."""
    is_waiting = isinstance(facts.probes.client, Postponed) and not _is_overdue(facts)
    return is_waiting and for_secret(facts) != facts.instance.client_endpoint


def condition(observation: object, previous: Previous) -> Condition | None:
    """Return the condition for a login without a result; its age decides on the warning."""
    if not isinstance(observation, AccountFacts):
        return _NOT_VERIFIED if previous.awaits_client_login else None
    row = observation.server.row
    probe = observation.probes.client
    if row is not None and row.was_enabled and _awaits_first_login(observation):
        return _NOT_VERIFIED
    if isinstance(probe, Postponed):
        return Condition(CLIENT_ENDPOINT_VERIFIED, "Unknown", "Postponed", probe.detail)
    return None
