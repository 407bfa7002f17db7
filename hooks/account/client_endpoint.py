"""Choose the address in the Secret of an account: the server's, or the Instance's client endpoint.

An existing Secret moves to a client endpoint only after its credentials have logged in there. Until
then it keeps the address in its ExternalSecret. The controller never connects to that address,
because users of the namespace can edit it.
"""

from __future__ import annotations

import re
from dataclasses import replace

from hooks.account.facts import AccountFacts, Provision
from hooks.account.reasons import DEPENDENCY_UNAVAILABLE
from hooks.clients import Endpoint, SessionInfo
from hooks.clients.postgres.errors import LimitReached
from hooks.core.conditions import RECONCILING
from hooks.core.decision import Met, Verdict, Wait
from hooks.core.errors import EffectError, OutOfTime
from hooks.core.options import PREFIX

_ADDRESS = re.compile(r"([-\w.:]{1,253}) ([0-9]{1,5})", re.ASCII)


def for_secret(facts: AccountFacts) -> Endpoint:
    """Return the endpoint that the Secret should have."""
    instance = facts.instance
    wanted = instance.client_endpoint or instance.endpoint
    if not _is_requested(facts) or isinstance(facts.client_probe, SessionInfo):
        return wanted
    address = _published_address(facts)
    if address is None:
        return wanted
    known = {(each.host, each.port): each for each in (instance.endpoint, wanted)}
    return known.get(address) or replace(wanted, host=address[0], port=address[1])


def check(facts: AccountFacts) -> Verdict[Provision]:
    """Evaluate the address in the Secret, given that its credentials log in to the server."""
    instance, probe, endpoint = facts.instance, facts.client_probe, for_secret(facts)
    is_in_use = endpoint == instance.client_endpoint
    # At the role's connection limit, a pooler rejects or queues logins that are otherwise valid.
    is_busy = isinstance(probe, LimitReached) or isinstance(facts.probe, LimitReached)
    if not _is_requested(facts) or (is_in_use and (is_busy or isinstance(probe, SessionInfo))):
        return Met()
    subject = f"annotation {PREFIX}client-endpoint of PostgreSQLInstance {instance.name}"
    reason = DEPENDENCY_UNAVAILABLE
    if instance.client_endpoint is None:
        problem = f"{subject} is invalid: see its status"
    elif isinstance(probe, EffectError) and not isinstance(probe, OutOfTime):
        problem = f"{subject}: {probe.detail}"
    else:
        reason, problem = RECONCILING, f"{subject} has not been tested yet"
    if not is_in_use:
        problem += "; the Secret keeps its previous address"
    if endpoint == instance.endpoint:
        return Met(problem)
    return Wait(reason, problem, inconclusive=True)


def _is_requested(facts: AccountFacts) -> bool:
    options = facts.instance.options
    return options.client_endpoint is not None or "client_endpoint" in options.invalid


def _published_address(facts: AccountFacts) -> tuple[str, int] | None:
    found = facts.external_secret if isinstance(facts.external_secret, dict) else {}
    for key in ("spec", "target", "template", "data"):
        found = found.get(key) or {}
    address = _ADDRESS.fullmatch(f"{found.get('host', '')} {found.get('port', '')}")
    return (address[1], int(address[2])) if address else None
