"""`kubectl hooks why deploy/NAME`: explain the Tenants and logins whose Secrets it references."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from hooks.commands import EXIT_FAILURE, kinds, print_errors
from hooks.commands.names import Named
from hooks.commands.secret_facts import secret_name
from hooks.commands.wrapping import wrap
from hooks.plugin import consumers, secret_uses, used_by
from hooks.plugin.consumers import Taken
from hooks.plugin.explanation import Explanation, paragraphs
from hooks.plugin.kubectl import Kubectl
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

_INDENT = "    "


def explain(
    kubectl: Kubectl,
    named: Named,
    namespace: str,
    reader: used_by.Reader,
    explain_account: Callable[[Named], Explanation],
) -> Explanation:
    """Explain each account of a workload. Its template is read, because it may have no Pods."""
    where = f"--namespace={namespace}"
    workloads = kubectl.get(f"{named.kind.resource}/{named.name}", where)
    if not workloads:
        return Explanation(print_errors(f"there is no {named}: check the name and -n"))
    spec = secret_uses.pod_spec(workloads[0])
    referenced = sorted(secret_uses.secret_names(spec))
    accounts = kubectl.get(",".join(each.resource for each in kinds.ACCOUNTS), where)
    parts = []
    for account in accounts:
        if secret_name(account) in referenced:
            taken = consumers.taken_by([spec], reader.layout(account))
            parts.append(_with_reference(explain_account(_named(account)), named, account, taken))
    document = {
        "kind": named.kind.name,
        "namespace": namespace,
        "name": named.name,
        "referencedSecrets": referenced,
        "providedSecrets": sorted(set(map(secret_name, accounts))),
        "objects": [each.document for each in parts],
    }
    if not parts:
        return Explanation(EXIT_FAILURE, _no_match(named, referenced, accounts), document)
    text = "\n".join(each.text for each in parts)
    return Explanation(max(each.code for each in parts), text, document)


def _named(account: Manifest) -> Named:
    return Named(kinds.BY_NAME[account["kind"]], manifests.name(account))


def _with_reference(
    explanation: Explanation, workload: Named, account: Manifest, taken: Taken
) -> Explanation:
    """Begin the explanation of an account with how the workload references it."""
    secret = secret_name(account)
    text = f"{workload} references Secret {secret} of {_named(account)}"
    reference = {"secret": secret, **used_by.taken_fields(taken)}
    if account["kind"] == kinds.LOGIN.name:
        granted = manifests.status(account).get("access")
        access = granted or manifests.spec_text(account, "access")
        tenant = manifests.spec_text(account, "tenantRef")
        text += f" (access {access}; the owner is {kinds.TENANT.short}/{tenant})"
        reference |= {"access": access, "owner": tenant}
    heading = wrap(f"{text}. It takes {used_by.describe(taken)}.", indent=_INDENT)
    # If the diagnosis has failed, the entry still names its object.
    document = explanation.document or {"kind": account["kind"], "name": manifests.name(account)}
    return Explanation(
        explanation.code,
        paragraphs(heading, explanation.text.splitlines()),
        document | {"reference": reference},
    )


def _no_match(workload: Named, referenced: Sequence[str], accounts: Sequence[Manifest]) -> str:
    provided = [f"{secret_name(each)} ({_named(each)})" for each in accounts]
    heading = f"{workload} references no Secret of a Tenant or login in its namespace."
    lists = [
        *wrap(", ".join(referenced) or "no Secret", "It references: ", _INDENT),
        *wrap(", ".join(provided) or "no Secret", "Tenants and logins provide: ", _INDENT),
    ]
    return paragraphs(wrap(heading), lists)
