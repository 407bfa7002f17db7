"""An import registers a Tenant, so it must pass the gates that a sync passes before that."""

from dataclasses import replace
from itertools import takewhile

import pytest

from hooks.clients import Snapshot
from hooks.core.instance_options import InstanceOptions
from hooks.tenant.adopt import plan
from hooks.tenant.gates import PROVISIONING_GATES
from tests.support.builders import DATABASE, FRESH, OBSERVED_INSTANCE, ROLE, evaluate, facts, spec

UNREGISTERED = Snapshot(None, role=ROLE, database=DATABASE, admin_role="admin")
TO_IMPORT = facts(FRESH, server=UNREGISTERED)
CLOSED_INSTANCE = replace(OBSERVED_INSTANCE, options=InstanceOptions(allowed_namespaces=()))

REFUSED = {
    "NamespaceAllowed": facts(TO_IMPORT, instance=CLOSED_INSTANCE),
    "NamesAllowed": facts(TO_IMPORT, server=replace(UNREGISTERED, admin_role="orders")),
    "ExtensionsAvailable": facts(TO_IMPORT, spec=spec(extensions=["unknown"])),
}
"""For each gate, a Tenant that it refuses."""

EXEMPT = {"InstanceReady"}  # an adoption stops before its preflight if it cannot read the server


def test_every_gate_before_the_registration_applies_to_an_import_or_is_exempt():
    gates = takewhile(lambda gate: gate.name != "Registered", PROVISIONING_GATES)
    fix = "add the gate to preflight._check_spec and to REFUSED, or to EXEMPT with the reason"
    assert {gate.name for gate in gates} == REFUSED.keys() | EXEMPT, fix


@pytest.mark.parametrize("gate", REFUSED)
def test_import_is_refused_with_the_message_of_the_gate(gate):
    decision = evaluate(REFUSED[gate])
    adoption = plan(REFUSED[gate], frozenset({OBSERVED_INSTANCE.uid}))

    assert decision.gate == gate
    assert decision.verdict.message in adoption.problems
