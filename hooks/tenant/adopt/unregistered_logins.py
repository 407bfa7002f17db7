"""Plan the adoption of a PostgreSQLLogin that has no registry row.

It is new, or its row was deleted with its role, or the server was restored without the registry.

Only a password ties it to a role: one in OpenBao under its UID, or one in its Secret that logs in.
The role's name proves nothing, because it comes from a team's spec.
"""

import base64
from dataclasses import replace
from typing import get_args

from hooks.account.credential import refill
from hooks.account.facts import AccountFacts
from hooks.account.secret import gates as secret
from hooks.account.server import Previous, intent
from hooks.account.session import AccountSession
from hooks.account.spec import (
    default_login_role,
    identifier_problems,
    login_child_name,
    reference_problems,
)
from hooks.clients import (
    EXTERNAL_SECRETS,
    Credentials,
    LoginAccess,
    Role,
    Row,
    Snapshot,
    StoredCredential,
)
from hooks.clients.postgres.connecting.scram import ITERATIONS
from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks.tenant.adopt import passwords, revocations
from hooks.tenant.adopt.apply import is_taken_over
from hooks.tenant.adopt.model import Choices, LoginPlan, Step, another_owner


def plan(
    login: Manifest, tenant: AccountFacts, choices: Choices, session: AccountSession
) -> LoginPlan:
    """Return the plan for a login of this Tenant. Raises EffectError if a read fails."""
    row = _intent(login, tenant)
    draft = LoginPlan(row.name)
    if invalid := (
        *identifier_problems("spec.loginRole", row.role),
        *reference_problems("spec.credential.secretName", row.secret_name),
    ):
        return draft.failed(*invalid)
    server = session.admin().logins.snapshot(row.uid, intent=row)
    stored = session.services.credentials.read(row.kv_path)
    if conflict := _conflict(row, server, stored):
        return draft.failed(conflict)
    draft = replace(draft, stored=stored)
    if server.role is None:
        row = revocations.for_login(row, login, None, tenant, session)
        return _without_role(draft, row, login, session)
    if stored or Previous.of(login).provisioned:
        row = _with_role(row, server.role, session)
        row = _with_salt(row, refill.usable(stored, row), tenant, session)
        row = revocations.for_login(row, login, refill.usable(stored, row), tenant, session)
        step = Step("restored", f"adopt the current role {row.role!r}")
        draft = replace(draft, row=row, steps=(step,))
        draft = passwords.for_login(draft, row, tenant, choices, session)
        # The name in the spec proves nothing: a password must tie the role to this object.
        if draft.problems or draft.verified or refill.usable(stored, row):
            return draft
    return draft.failed(
        f"role {row.role!r} exists, and nothing shows that it was created for this PostgreSQLLogin:"
        " see docs/operate/recover-server.md#the-registry-is-lost, or choose another spec.loginRole"
    )


def _intent(login: Manifest, tenant: AccountFacts) -> Row:
    """Return the row that a sync would insert, with the access level of the spec."""
    owner = intent(tenant.spec, tenant.instance)
    name = manifests.name(login)
    spec = login["spec"]
    access = spec.get("access", "ReadOnly")
    return replace(
        owner,
        uid=manifests.uid(login),
        name=name,
        role=spec.get("loginRole") or default_login_role(owner.role, name),
        kv_path=tenant.spec.config.kv_path(owner.namespace, owner.name, name),
        secret_name=(spec.get("credential") or {}).get("secretName") or login_child_name(name),
        access=access if access in get_args(LoginAccess) else None,
    )


def _conflict(row: Row, server: Snapshot, stored: StoredCredential | None) -> str | None:
    """Return the problem if the registry or OpenBao records something else for these names."""
    if server.row is not None:
        return f"its role was created for database {server.row.database!r}: see its status"
    if server.conflicts:
        problem = f"role {row.role!r} is registered for another PostgreSQLLogin"
        return f"{problem}: choose another spec.loginRole"
    if stored is None:
        return None
    if stored.owner.get("tenant-uid") != row.uid:
        # A sync takes over the path of a predecessor that has no role on this Instance.
        is_of_instance = stored.owner.get("instance-uid") == row.instance_uid
        is_unused = server.role is None and is_of_instance and "tenant-uid" in stored.owner
        return None if is_unused else another_owner(row.kv_path, "PostgreSQLLogin")
    if stored.owner.get("instance") != row.instance_name:
        return "its role is on another PostgreSQLInstance: see its status"
    return None


def _without_role(
    draft: LoginPlan, row: Row, login: Manifest, session: AccountSession
) -> LoginPlan:
    """A sync creates the role by itself, unless a Secret shows that it replaces a dropped one."""
    if manifests.deleting(login):
        return replace(draft, state="being deleted")
    api = session.services.kubernetes
    held = api.secret(row.namespace, row.secret_name)
    child = api.get(EXTERNAL_SECRETS, login_child_name(row.name), row.namespace)
    if not secret.is_left_over(row, held, child):
        return replace(draft, state="new")
    description = (
        f"recreate the dropped role {row.role!r}, without its settings, policies and revokes"
    )
    if is_taken_over(draft.stored, row, None) or not refill.usable(draft.stored, row):
        description += ", and with a new password"
    return replace(draft, row=replace(row, access=None), steps=(Step("lost", description),))


def _with_role(row: Row, role: Role, session: AccountSession) -> Row:
    """Record the existing role and its slots."""
    row = replace(row, state="managed", role_oid=role.oid, was_enabled=True)
    slots = session.admin().logins.slots.unrecorded(row)
    return replace(row, rotation=replace(row.rotation, slots=slots))


def _with_salt(
    row: Row, stored: Credentials | None, tenant: AccountFacts, session: AccountSession
) -> Row:
    """Record the salt of the role in use: a new verifier would break logins through poolers."""
    held = session.services.kubernetes.secret(row.namespace, row.secret_name)
    credentials = stored or passwords.in_secret(held, row)
    if credentials is None:
        return row
    endpoint = replace(tenant.instance.endpoint, database=row.database)
    challenge = session.services.postgres.challenge(endpoint, credentials.username)
    if challenge.iterations != ITERATIONS:
        return row
    return replace(row, salt=base64.b64encode(challenge.salt).decode())
