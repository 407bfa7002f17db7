"""Format a diagnosis for `-o json`."""

from hooks.commands.why.advice import next_steps
from hooks.core.messages import sentences
from hooks.diagnosis import Diagnosis, ExplainedKind
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

JSON_GATE_NAMES = {
    "NoOtherController": "NotTaken",
    "InSync": "AsAsked",
    "PoliciesInSync": "PoliciesTaken",
    "CredentialDeleted": "CredentialGone",
    "DatabaseDropped": "DatabaseGone",
    "PredecessorRemoved": "EarlierRemoved",
    "ExternalSecretDeleted": "ExternalSecretGone",
    "RoleDisabled": "LoginsForbidden",
    "PrivilegesGranted": "RightsGiven",
    "PrivilegesSufficient": "RightsSufficient",
    "PrivilegesRevoked": "RightsTaken",
    "RoleDropped": "RoleGone",
    "RoleVerified": "RoleIsOwn",
    "RowDeleted": "RowGone",
}
"""The gates that have another name in `-o json`, which scripts match."""


def document(
    kind: ExplainedKind, manifest: Manifest, why: Diagnosis, controller_namespace: str
) -> Manifest:
    """Return the diagnosis for `-o json`."""
    unchecked = [f"{step.name}: {step.unchecked}" for step in why.steps if step.unchecked]
    return {
        "kind": kind.name,
        "namespace": manifests.namespace(manifest),
        "name": manifests.name(manifest),
        "ready": why.ready.status,
        "reason": why.ready.reason,
        "message": sentences(why.notice, why.ready.message),
        "gates": [
            {"name": JSON_GATE_NAMES.get(step.name, step.name), "state": step.state}
            for step in why.steps
        ],
        "next": list(next_steps(kind, manifest, why, controller_namespace)),
        "notes": [*unchecked, *why.notes],
        **why.details,
    }
