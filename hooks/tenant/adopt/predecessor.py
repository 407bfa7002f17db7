"""Find out whether a rotated row's passwords are those of a deleted namesake.

A restore of the server brings back a deleted account, whose roles its namesake then adopts. A sync
would replace one password, and keep the others for an interval, as after a rotation. But usually
`retained` continues the same credential, whose previous password applications still use. So there
must be two signs, and the owner in OpenBao is not one: an interrupted adoption has rewritten it.
"""

from dataclasses import replace
from itertools import chain

from hooks.account.credential import refill
from hooks.account.role.gates import INVALID_PASSWORD
from hooks.account.session import AccountSession
from hooks.clients import Credentials, Endpoint, Row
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
    if not _is_unrelated(former, endpoint, session, is_replaced=plan.has_step("credential")):
        return plan
    steps = (
        replace(step, description=step.description + _EFFECT) if step.name == "retained" else step
        for step in plan.steps
    )
    return replace(plan, steps=tuple(steps), retires_predecessor=True)


def _is_unrelated(
    former: Row, endpoint: Endpoint, session: AccountSession, *, is_replaced: bool
) -> bool:
    """Return whether the path is newer than the row, and none of its passwords logs in.

    A new path alone is no sign, because `refill` creates one with the same password.
    """
    store = session.services.credentials
    path = former.kv_path
    rotation = former.rotation
    if not (rotation.slots and rotation.stamp and store.began_after(path, rotation.stamp)):
        return False
    newest = store.read(path, confirmed=True)
    if newest is None or refill.usable(newest, former) is None:
        return is_replaced
    # If a restore has undone an adoption, the account may have rotated since its `refill`.
    versions = chain([newest], store.history(path, before=newest.stamp))
    passwords = filter(None, (refill.usable(each, former) for each in versions))
    return all(_is_rejected(former, each, endpoint, session) for each in passwords)


def _is_rejected(
    row: Row, credentials: Credentials, endpoint: Endpoint, session: AccountSession
) -> bool:
    """Return whether the password is wrong. A lock or pg_hba.conf says nothing about it."""
    endpoint = replace(endpoint, database=row.database)
    postgres = session.services.postgres
    probe = read_or_error(lambda: postgres.log_in(endpoint, row.credentials(credentials)))
    if isinstance(probe, Unavailable):
        raise probe
    return isinstance(probe, Refused) and probe.code == INVALID_PASSWORD
