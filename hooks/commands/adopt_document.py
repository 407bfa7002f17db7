"""Turn the plans of an adoption into the JSON document that `hooks adopt -o json` prints.

The text output is formatted from the same document, and the kubectl plugin acts on it. An entry,
abridged:

    {"namespace": "team-a", "name": "orders", "stepNames": ["retained", "instance"],
     "unapprovedSteps": ["instance"], "result": "not done", "logins": [...]}
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks.tenant.adopt import STEP_NAMES, LoginPlan, Plan, StepName, Target

FIELDS = {
    "complete": "Nothing failed and, with `--apply`, no step was left out; skipped objects aside",
    "paused": "The setting `PAUSED`; absent after an error that stopped the command",
    "toApply": "For an Instance, the arguments that apply the remaining steps, or null",
    "toReview": "For an Instance, the arguments for each Tenant that needs another step",
    "tenants": "Each has `namespace`, `database`, `databaseExists`, `sizeBytes` (for an"
    " Instance), `notes`, `logins`, and `caution`: that another cluster may be using the database,"
    " or null. Tenants and logins have the fields below.",
    "name, uid": "The object; `uid` is null if it does not exist or was not observed",
    "steps, stepNames": "The required steps, each with `name` and `description`; only their names",
    "unapprovedSteps": "The steps that `--apply` lacks, for a login including those of its Tenant",
    "result, problems": "The result as in the table for an Instance, and why it failed",
    "needsNoStep": "Neither it nor its Tenant has a problem or an unapproved step",
    "neverProvisioned": "It has no role and no password yet, so it has nothing to lose",
    "passwordAtRisk": "Why its Secret may hold the only copy of its password; otherwise null",
    "externalSecretToReplace": "The `name` and `uid` of its restored ExternalSecret, once it needs"
    " no step; otherwise null. Delete that only with `--cascade=orphan`.",
}
"""The document's fields, for the reference."""


@dataclass(frozen=True, slots=True)
class Describer:
    """Builds the entries of the document's list `tenants`.

    Attributes:
        approved: the steps in --apply; empty in a dry run.
        name_vault: replaces "OpenBao" in a message with "Vault", if that is the product in use.
        sizes: the bytes of each database, by name; empty if they were not read.
    """

    approved: frozenset[StepName]
    name_vault: Callable[[str], str]
    sizes: Mapping[str, int] = field(default_factory=dict)

    def tenant(self, target: Target, plan: Plan) -> Manifest:
        """Return the entry of a Tenant, which contains those of its logins."""
        row = plan.row
        is_adopted = not (plan.problems or plan.unapproved(self.approved))
        return {
            "namespace": target.namespace,
            "name": target.name,
            "caution": None if is_adopted else plan.caution,
            "database": row.database if row else None,
            "databaseExists": bool(row and row.database_oid),
            "sizeBytes": self.sizes.get(row.database) if row else None,
            **self._common_fields(plan, tenant=plan),
            "notes": list(map(self.name_vault, plan.notes)),
            "logins": [
                {"name": login.name, **self._common_fields(login, tenant=plan)}
                for login in plan.logins
            ],
        }

    def _common_fields(self, plan: Plan | LoginPlan, *, tenant: Plan) -> Manifest:
        """Return the fields that the entries of Tenants and of logins share."""
        # A login is adopted only after its Tenant, so the Tenant's steps and problems hold it too.
        unapproved = [*tenant.unapproved(self.approved), *plan.unapproved(self.approved)]
        is_adopted = not (unapproved or plan.problems or tenant.problems)
        to_replace = plan.restored_external_secret if is_adopted else None
        at_risk = plan.risk.password_at_risk
        return {
            "uid": plan.uid or None,
            "steps": [{"name": each.name, "description": each.description} for each in plan.steps],
            "stepNames": [name for name in STEP_NAMES if plan.has_step(name)],
            "unapprovedSteps": list(dict.fromkeys(unapproved)),
            "result": _result(plan, is_approved=not unapproved),
            "problems": list(map(self.name_vault, plan.problems)),
            "needsNoStep": is_adopted,
            "neverProvisioned": plan.risk.never_provisioned,
            "passwordAtRisk": at_risk and self.name_vault(at_risk),
            "externalSecretToReplace": _reference(to_replace) if to_replace else None,
        }


def _result(plan: Plan | LoginPlan, *, is_approved: bool) -> str:
    if plan.is_skipped:
        return "skipped"
    if plan.problems:
        return "failed"
    if plan.steps:
        return "done" if is_approved else "not done"
    return plan.state if isinstance(plan, LoginPlan) else "nothing to adopt"


def _reference(manifest: Manifest) -> Manifest:
    return {"name": manifests.name(manifest), "uid": manifests.uid(manifest)}
