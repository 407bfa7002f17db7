"""How a PostgreSQLInstance's status is written: from what was read back, never what was intended.

When it is Ready is decided in gates.py.
"""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime

from hooks.account.policy import DATABASE_DEFAULTS, InstanceOptions
from hooks.clients import RegistryInfo, ServerInfo
from hooks.clients.postgres.databases import TIMEOUTS_SINCE
from hooks.core import messages, report
from hooks.core.conditions import READY, RECONCILING, Condition
from hooks.core.decision import Decision, Stuck, Wait
from hooks.core.manifests import Manifest, condition
from hooks.instance.facts import Facts
from hooks.instance.gates import INVALID_SPEC, MIGRATED, ready_despite_sweep
from hooks.instance.spec import DELETING, PHASES
from hooks.instance.writes import Action


def present(
    facts: Facts, decision: Decision[Action], parent: Manifest, adopt: str, now: datetime
) -> Manifest:
    """Return the status of a live Instance; `adopt` is the command that hands databases over."""
    options = InstanceOptions.of(parent)
    notes = [*options.problems, *_unsupported(options, facts), *facts.connection_notes]
    notes += _notes(facts, decision, adopt)
    message = "; ".join(["the server is reachable and its registry is usable", *notes])
    decision = ready_despite_sweep(decision)
    decision = decision.reworded(lambda failure: "; ".join((failure, *facts.connection_notes)))
    previous = (parent.get("status") or {}).get("phase")
    fields: Manifest = {"phase": report.phase(decision, previous, PHASES[1:])}
    if isinstance(facts.server, ServerInfo):
        fields["postgresqlVersion"] = facts.server.version
    current = report.ready(decision, condition(parent, READY), met=message, now=now)
    return report.write(fields, current, parent, now)


def _unsupported(options: InstanceOptions, facts: Facts) -> Iterator[str]:
    server = facts.server
    for name in options.database_defaults or ():
        if isinstance(server, ServerInfo) and server.version_num < TIMEOUTS_SINCE.get(name, 0):
            yield f"this server has no {name}: remove it from annotation {DATABASE_DEFAULTS}"


def _notes(facts: Facts, decision: Decision[Action], adopt: str) -> Iterator[str]:
    """Yield what an administrator should know although the Instance is Ready."""
    if decision.gate == MIGRATED and isinstance(decision.verdict, Wait | Stuck):
        yield decision.verdict.message
    if isinstance(facts.registry, RegistryInfo) and facts.registry.migration:
        yield (
            "the registry needs a migration, and another role owns its tables: run"
            f" {facts.registry.migration} as a superuser"
        )
    if isinstance(facts.hand_over, str) and facts.hand_over:
        yield (
            "the admin role may not administer roles of Tenants that another role created: run"
            f" {facts.hand_over} as that role or as a superuser"
        )
    if isinstance(facts.inherited, tuple) and facts.inherited:
        yield (
            f"databases of {messages.few(facts.inherited)} belong to another PostgreSQLInstance"
            " of this name: if this Instance was recreated, run for each of"
            f" these namespaces: {adopt} instance"
        )


def invalid(problems: list[str], parent: Manifest, now: datetime) -> Manifest:
    """Return the status of an Instance whose spec cannot be used."""
    current = Condition(READY, "False", INVALID_SPEC, "; ".join(problems))
    return report.write({"phase": PHASES[0]}, current, parent, now)


def deleting(message: str, parent: Manifest, now: datetime) -> Manifest:
    """Return the status of an Instance that waits for its Tenants."""
    current = Condition(READY, "Unknown", RECONCILING, message)
    return report.write({"phase": DELETING}, current, parent, now)
