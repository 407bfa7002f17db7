"""Describe the plans of an adoption as the document that `hooks adopt -o json` prints."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from hooks.core import manifests
from hooks.core.manifests import Manifest
from hooks.tenant.adopt import STEP_NAMES, LoginPlan, Plan, StepName

FIELDS = {
    "complete": "Nothing failed and, with `--apply`, no step was left out",
    "paused": "The setting `PAUSED`; absent after an error that stopped the command",
    "toApply": "With `--instance`, the arguments that apply the remaining steps, or null",
    "toReview": "With `--instance`, the arguments for each Tenant that needs another step",
    "tenants": "Each has `namespace`, `database`, `databaseExists`, `sizeBytes` (with"
    " `--instance`), `notes` and `logins`. Tenants and logins have the fields below.",
    "name, uid": "The object; `uid` is null if it does not exist or was not observed",
    "steps, stepNames": "The required steps, each with `name` and `description`; only their names",
    "unapprovedSteps": "The steps that `--apply` lacks, for a login including those of its Tenant",
    "result, problems": "The result as in the table of `--instance`, and why it is `failed`",
    "needsNoStep": "Neither it nor its Tenant has a problem or an unapproved step",
    "externalSecretToReplace": "The `name` and `uid` of its restored ExternalSecret, once it needs"
    " no step; otherwise null. Delete that only with `--cascade=orphan`.",
}
"""The document's fields, for the reference."""


@dataclass(frozen=True, slots=True)
class Describer:
    """Describes Tenants and their logins.

    Attributes:
        name_vault: replaces "OpenBao" in a message with the name of the product in use.
        sizes: the sizes of the databases, if they were read.
    """

    approved: frozenset[StepName]
    name_vault: Callable[[str], str]
    sizes: Mapping[str, int] = field(default_factory=dict)

    def tenant(self, namespace: str, name: str, plan: Plan) -> Manifest:
        """Return the entry of a Tenant."""
        row = plan.row
        return {
            "namespace": namespace,
            "name": name,
            "database": row.database if row else None,
            "databaseExists": bool(row and row.database_oid),
            "sizeBytes": self.sizes.get(row.database) if row else None,
            **self._account(plan, plan, "nothing to adopt"),
            "notes": list(map(self.name_vault, plan.notes)),
            "logins": [
                {"name": login.name, **self._account(login, plan, login.state)}
                for login in plan.logins
            ],
        }

    def _account(self, part: Plan | LoginPlan, tenant: Plan, state: str) -> Manifest:
        lacking = [*tenant.unapproved(self.approved), *part.unapproved(self.approved)]
        result = ("not done" if lacking else "done") if part.steps else state
        is_adopted = not (lacking or part.problems or tenant.problems)
        restored = part.restored_external_secret if is_adopted else None
        return {
            "uid": part.uid or None,
            "steps": [{"name": each.name, "description": each.description} for each in part.steps],
            "stepNames": [name for name in STEP_NAMES if part.has_step(name)],
            "unapprovedSteps": list(dict.fromkeys(lacking)),
            "result": "failed" if part.problems else result,
            "problems": list(map(self.name_vault, part.problems)),
            "needsNoStep": is_adopted,
            "externalSecretToReplace": restored
            and {"name": manifests.name(restored), "uid": manifests.uid(restored)},
        }
