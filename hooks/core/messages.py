"""Building blocks of messages."""

from __future__ import annotations

from collections.abc import Iterable

PLUGIN = "kubectl hooks"
"""How advice names the command line."""

PAUSED = (
    "the controller is paused, so nothing is reconciled, deleted, revoked or rotated until PAUSED"
    " is false: see docs/operate/operations.md#pause-the-controller"
)

REMOVE_FINALIZER = "docs/operate/troubleshooting.md#remove-a-finalizer"

EXTERNAL_SECRETS_LOG = "kubectl -n external-secrets logs deployment/external-secrets"
"""Its log has the cause of a failure, which its Events may omit. The names are the manual's."""

VAULT_LOGIN_CAUSES = (
    "if onboard has already run, the vault's token reviewer may lack the binding to"
    " system:auth-delegator, or the role may have another audience: see"
    " docs/operate/troubleshooting.md#the-vault-rejects-a-kubernetes-login"
)
"""Follows the advice to run `onboard`. The vault sends the same 403 for each of these causes."""

RUN_CHECK = f"{PLUGIN} check  # for an administrator"
"""A next step of `why`, which `check` omits from its own output."""

_FEW = 3


def adopt_tenant_command(namespace: str, tenant: str) -> str:
    """Return the dry run of the adoption of a Tenant and its logins."""
    return f"{PLUGIN} adopt pgtenant/{tenant} -n {namespace}"


def adopt_instance_command(instance: str) -> str:
    """Return the dry run of the adoption of all Tenants of an Instance."""
    return f"{PLUGIN} adopt pginstance/{instance}"


def sentences(first: str, *others: str) -> str:
    """Join clauses as sentences. Like any message, the result has no capital and no full stop."""
    return ". ".join([first, *(each[0].upper() + each[1:] for each in others)])


def few(names: Iterable[str]) -> str:
    """List the first three names, and count the rest."""
    known = sorted(names)
    more = len(known) - _FEW
    return ", ".join(known[:_FEW]) + (f" and {more} more" if more > 0 else "")
