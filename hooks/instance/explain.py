"""What `hooks why` says of a PostgreSQLInstance: how it stands, and the command for a reason."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack

from hooks import diagnosis
from hooks.clients import INSTANCES, Services
from hooks.clients.instances import InstanceSession, endpoint_of
from hooks.core import manifests
from hooks.core.errors import Remedy
from hooks.core.manifests import Manifest
from hooks.diagnosis import Diagnosis, Kind
from hooks.instance import facts, gates
from hooks.instance.gates import INVALID_SPEC
from hooks.instance.spec import Config, Spec, parse

NEVER = 1e9
"""Seconds between two sweeps of a registry, so that none is due here."""


def look(found: Manifest, services: Services, config: Config) -> Diagnosis:
    """Look as a sync does, and write nothing."""
    if manifests.deleting(found):
        return KIND.by_status(found)
    spec = parse(found)
    if not isinstance(spec, Spec):
        return diagnosis.invalid(INVALID_SPEC, spec)
    with ExitStack() as stack:
        session = InstanceSession(services, config.controller_namespace, stack)
        session.manifest = found
        decision = gates.ready_despite_sweep(gates.evaluate(facts.gather(spec, session, NEVER)))
        return diagnosis.of_decision(gates.PRESENT, decision, found, services.now)


def next_steps(found: Manifest, why: Diagnosis, controller_namespace: str) -> Iterator[str]:
    """Yield the commands to type next."""
    name, spec, remedy = manifests.name(found), found["spec"], why.next_step()
    if remedy is Remedy.EDIT:
        yield f"kubectl edit pginstance {name}"
    elif manifests.deleting(found):
        yield f"kubectl get pgtenant -A --field-selector spec.instanceRef={name}"
        yield f"kubectl get pglogin -A --field-selector status.instance={name}"
    elif remedy is Remedy.INSPECT_CERTIFICATE:
        endpoint = endpoint_of(found)
        where = endpoint.host if endpoint.follows_host else endpoint.hostaddr
        yield f"openssl s_client -starttls postgres -connect {where}:{endpoint.port} -showcerts"
    elif remedy is Remedy.REPLACE_CREDENTIALS:
        credentials = spec["adminCredentialRef"]
        keys = (
            credentials.get("usernameKey") or "username",
            credentials.get("passwordKey") or "password",
        )
        yield from diagnosis.replace_credentials(controller_namespace, credentials["name"], *keys)
    else:
        yield f"kubectl describe pginstance {name}"


KIND = Kind("PostgreSQLInstance", "pginstance", INSTANCES, next_steps, namespaced=False)
