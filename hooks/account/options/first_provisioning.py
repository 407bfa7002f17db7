"""Hold the first provisioning of an account until all of its options can be applied.

An existing account keeps the last valid value of an invalid option, and has a warning. A new one
has no such value, and would become Ready with less than it asked for.
"""

from hooks.account.facts import AccountFacts, Observed
from hooks.account.reasons import DEPENDENCY_UNAVAILABLE, INVALID_SPEC
from hooks.account.role import settings as role_settings
from hooks.clients import Secret, StoredCredential
from hooks.core.conditions import RECONCILING
from hooks.core.decision import Stuck, Wait
from hooks.core.errors import EffectError
from hooks.core.messages import sentences

_UNFINISHED_PHASES = ("Planned", "CredentialCreated", "RoleCreated")


def hold(facts: Observed) -> Stuck | Wait | None:
    """Report the mistakes in the annotations of a new account, and what its server refuses."""
    account = facts.on_server
    options = facts.on_server.spec.options
    if isinstance(account, AccountFacts) and not is_new(account):
        return None
    if isinstance(facts.settings, EffectError):
        return Wait.on(facts.settings, reason=DEPENDENCY_UNAVAILABLE)
    refused = role_settings.refusals(account, facts.settings)
    # A new account has no password to revoke, and templates write an empty rotate-now.
    if not (options.invalid - {"rotate_now"} or refused):
        return None
    if not isinstance(account, AccountFacts):
        return Wait(RECONCILING, "it is not known yet whether the account is new")
    subject = f"a new {account.spec.identity.kind.noun}"
    problem = f"{subject} is not provisioned while an annotation is invalid"
    return Stuck(INVALID_SPEC, sentences(problem, *options.problems, *refused))


def is_new(facts: AccountFacts) -> bool:
    """Return whether nothing indicates that the account was provisioned before.

    A recovery can lose the status, the Secret, the registry row, the role or the credential, so
    any one of them is enough.
    """
    server = facts.server
    previous = facts.previous
    stored = facts.credential
    has_secret = isinstance(facts.secrets.target, Secret)
    has_child = isinstance(facts.secrets.external, dict)
    if previous.was_published or has_secret or has_child:
        return False
    if (row := server.row) is not None:
        # A recreated role is not enabled yet either, but a login's row still has its database.
        was_provisioned = row.was_enabled or row.was_lost or row.rights_in is not None
        # Older releases did not record the step `lost`; its row has no such phase at first.
        return not was_provisioned and previous.phase in _UNFINISHED_PHASES
    # If OpenBao could not be read, the registration waits for it.
    is_only_reserved = isinstance(stored, StoredCredential) and not stored.version
    has_no_password = stored is None or is_only_reserved
    has_traces = previous.provisioned or server.conflicts or server.role
    return has_no_password and not has_traces
