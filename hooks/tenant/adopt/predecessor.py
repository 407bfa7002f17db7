"""Find out whether a row's passwords are those of a deleted namesake.

A restore of the server brings back a deleted account, whose roles its namesake then adopts. A sync
would replace only one password, and end no session. But usually `retained` continues the same
credential, which applications still use. So there must be two signs: the credential has another
origin than the row, and the server rejects its passwords. Neither suffices, because an interrupted
adoption has given the credential another origin, and a password can have been changed by hand.

An adoption that generates a password continues nothing, and cannot be told from that of a namesake
that was created after the restore.
"""

from dataclasses import replace
from itertools import chain

from hooks.account.credential import refill
from hooks.account.role.gates import INVALID_PASSWORD
from hooks.account.session import AccountSession
from hooks.clients import Credentials, CredentialStore, Endpoint, Row, StoredCredential
from hooks.clients.postgres.errors import AFTER_AUTHENTICATION
from hooks.core.errors import Refused, Unavailable, read_or_error
from hooks.tenant.adopt.model import LoginPlan, Plan

_EFFECT = (
    ", and end the previous one's passwords and sessions, which the credential does not continue"
)


def planned[P: (Plan, LoginPlan)](plan: P, endpoint: Endpoint, session: AccountSession) -> P:
    """Add the retirement to a plan whose steps are final, if its row is a predecessor's.

    Raises:
        EffectError: OpenBao could not be read, or the server did not answer a login.
    """
    former = plan.former
    if former is None or not plan.has_step("retained") or plan.has_step("refill", "lost"):
        return plan
    if not (plan.has_step("credential") or _is_unrelated(former, endpoint, session)):
        return plan
    steps = (
        replace(step, description=step.description + _EFFECT) if step.name == "retained" else step
        for step in plan.steps
    )
    return replace(plan, steps=tuple(steps), retires_predecessor=True)


def _is_unrelated(former: Row, endpoint: Endpoint, session: AccountSession) -> bool:
    """Return whether the credential has another origin, and none of its passwords logs in."""
    store = session.services.credentials
    newest = store.read(former.kv_path, confirmed=True)
    if newest is None or refill.usable(newest, former) is None:
        return False
    if not _has_other_origin(newest, former, store):
        return False
    # If a restore has undone an adoption, the account may have changed its password since.
    versions = chain([newest], store.history(former.kv_path, before=newest.stamp))
    passwords = filter(None, (refill.usable(each, former) for each in versions))
    return all(_is_rejected(former, each, endpoint, session) for each in passwords)


def _has_other_origin(newest: StoredCredential, former: Row, store: CredentialStore) -> bool:
    """Return whether the path is newer than a rotated row, or is not any other row's own."""
    rotation = former.rotation
    if rotation.slots and rotation.stamp:
        return store.began_after(former.kv_path, rotation.stamp)
    return newest.owner.get("tenant-uid") != former.uid


def _is_rejected(
    row: Row, credentials: Credentials, endpoint: Endpoint, session: AccountSession
) -> bool:
    """Return whether the password is wrong. A lock or pg_hba.conf says nothing about it."""
    endpoint = replace(endpoint, database=row.database)
    postgres = session.services.postgres
    probe = read_or_error(lambda: postgres.log_in(endpoint, row.credentials(credentials)))
    if isinstance(probe, Unavailable) and not isinstance(probe, AFTER_AUTHENTICATION):
        raise probe
    return isinstance(probe, Refused) and probe.code == INVALID_PASSWORD
