"""Format the document of an adoption as text, for `hooks adopt` and `kubectl hooks adopt`."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence

from hooks.commands.tables import size, table
from hooks.core.manifests import Manifest


def step_lines(tenant: Manifest) -> list[str]:
    """Return a line for each step of a Tenant and of its logins."""
    lines = _steps(tenant, "")
    if not any(each["steps"] or each["problems"] for each in (tenant, *tenant["logins"])):
        lines = [tenant["result"]]
    for login in tenant["logins"]:
        subject = f"PostgreSQLLogin {login['name']}: "
        if not login["problems"]:
            lines += _steps(login, subject) or [f"{subject}{login['result']}"]
    return [f"{tenant['namespace']}/{tenant['name']}: {line}" for line in lines]


def _steps(account: Manifest, subject: str) -> list[str]:
    lacking = ",".join(account["unapprovedSteps"])
    outcome = f"not done, --apply lacks {lacking}" if lacking else "done"
    return [
        f"{step['name']}: {subject}{step['description']} ({outcome})" for step in account["steps"]
    ]


def no_tenant(namespace: str) -> str:
    """Return the line for an empty namespace."""
    return f"{namespace}: this namespace has no PostgreSQLTenant"


def overview(tenants: Sequence[Manifest]) -> str:
    """Return the table of an Instance's Tenants and logins."""
    rows = [("KIND", "NAME", "DATABASE", "SIZE", "STEPS", "RESULT")]
    for tenant in tenants:
        shown = size(tenant["sizeBytes"]) if tenant["databaseExists"] else "-"
        accounts = [("pgtenant", tenant, shown)]
        accounts += (("pglogin", login, "-") for login in tenant["logins"])
        for kind, each, cell in accounts:
            name, steps = f"{tenant['namespace']}/{each['name']}", ",".join(each["stepNames"])
            rows.append((kind, name, tenant["database"] or "-", cell, steps or "-", each["result"]))
    return table(rows)


def remaining(document: Manifest, command: Callable[[Sequence[str]], str]) -> Iterator[str]:
    """Yield the commands for the unapproved steps; `command` formats the arguments of one."""
    if document["toReview"]:
        yield "\n# These Tenants need other steps. Review each without --apply first:"
        yield from map(command, document["toReview"])
    if document["toApply"]:
        yield f"\n# To apply the steps in the table:\n{command(document['toApply'])}"
