"""Adopt a database whose ownership the controller cannot verify.

`hooks adopt` observes a Tenant under its lock, as a sync does, and lists the adoption steps. It
applies them only if an administrator has approved them all. The next sync does the rest.
"""

from hooks.tenant.adopt.model import STEP_NAMES, Choices, Plan, StepName
from hooks.tenant.adopt.planning import plan
from hooks.tenant.adopt.run import adopt

__all__ = ["STEP_NAMES", "Choices", "Plan", "StepName", "adopt", "plan"]
