"""Parse and validate a PostgreSQLLogin."""

from dataclasses import dataclass, replace
from functools import partial
from typing import Annotated, override

from pydantic import Field, ValidationError

from hooks.account.options.model import AccountOptions
from hooks.account.options.times import parse_expiry
from hooks.account.ownership.adoption import advice
from hooks.account.spec import (
    AccountKind,
    AccountSpec,
    Config,
    CredentialModel,
    Fix,
    Identity,
    Recovery,
    default_login_role,
    identifier_problems,
    login_child_name,
    problems_of,
    reference_problems,
    reserved_role_problems,
)
from hooks.clients import LOGINS, Access, Credentials, Endpoint, Expiry, Postgres, Row, SessionInfo
from hooks.core import messages
from hooks.core.errors import Remedy
from hooks.core.options import option
from hooks.login import grants
from hooks.login.grants import AccessModel, Implicit
from hooks.login.state import stored_access
from hooks.shared.manifests import Manifest

LOGIN = AccountKind(
    LOGINS,
    "PostgreSQLLogin",
    "role",
    "database.ddupan.top/login",
    accounts=lambda admin: admin.logins,
)

REAPPLY = "database.ddupan.top/reapply-privileges"
"""Annotation that requests the missing privileges; its value is the token from the status."""

RECREATE = Fix(
    "a recreated PostgreSQLLogin keeps the data, but loses the role's password, settings and row"
    " security policies, and privileges that were granted or revoked manually. If you accept that,"
    " delete and recreate this PostgreSQLLogin",
    Remedy.EDIT,
)

# Other tools have annotations such as `janitor/expires`, so a guess needs our prefix or the name.
_EXPIRY_GUESSES = r"expires-at|database\.d.*/(expir.*|valid.*|ttl)"


@dataclass(frozen=True, slots=True)
class LoginOptions(AccountOptions):
    """The options of a PostgreSQLLogin; see docs/reference/annotations.md."""

    reapply_privileges: str | None = option(str)
    """Grants missing privileges once. Use the token from the condition. Example: `r5c1e07a2`"""
    expires_at: Expiry | None = option(parse_expiry, guesses=_EXPIRY_GUESSES)
    """Ends the access and the sessions at this time, in RFC 3339 with a zone; see
    docs/guides/logins.md#give-temporary-access. Example: `2030-01-31T17:00:00Z`
    """

    @property
    @override
    def expiry(self) -> Expiry:
        return self.expires_at or Expiry()


@dataclass(frozen=True, slots=True)
class LoginSpec:
    """A valid PostgreSQLLogin; `role` is None for the default, which depends on the Tenant."""

    identity: Identity
    tenant: str
    access: Access
    role: str | None
    secret_name: str
    config: Config
    options: LoginOptions
    implicit: Implicit

    @property
    def kind(self) -> AccountKind:
        """LOGIN, with a probe that compares the role's privileges with this spec."""
        return replace(LOGIN, probe=self._probe)

    def _probe(self, postgres: Postgres, to: Endpoint, login: Credentials, row: Row) -> SessionInfo:
        return postgres.log_in(to, login, access=self.limited_to(row).access)

    def limited_to(self, row: Row | None) -> LoginSpec:
        """Keep an entry with neither tables nor allTables from getting more than it has had."""
        recorded = stored_access(row) if row else None
        if recorded is None or not self.implicit.whole:
            return self
        access, implicit = grants.limit_to_record(self.access, self.implicit, recorded)
        return replace(self, access=access, implicit=implicit)

    def account(self, tenant_row: Row) -> AccountSpec:
        """Return the account in the Tenant's database."""
        identity = self.identity
        return AccountSpec(
            identity=identity,
            instance=tenant_row.instance_name,
            database=tenant_row.database,
            role=self.role or default_login_role(tenant_row.role, identity.name),
            secret_name=self.secret_name,
            external_secret_name=login_child_name(identity.name),
            kv_path=self.config.kv_path(identity.namespace, self.tenant, identity.name),
            recovery=recovery(identity, self.tenant),
            config=self.config,
            options=self.options,
            database_owner=(tenant_row.namespace, tenant_row.name),
        )


class _Login(AccessModel):
    tenant_ref: Annotated[str, Field(min_length=1)]
    login_role: str | None = None
    credential: CredentialModel = CredentialModel()


def parse(parent: Manifest, config: Config) -> LoginSpec | list[str]:
    """Return the spec, or every problem as "path: problem and fix"."""
    try:
        model = _Login.model_validate(parent.get("spec") or {})
    except ValidationError as error:
        return problems_of(error)
    identity = Identity.of(LOGIN, parent)
    role = model.login_role
    child = login_child_name(identity.name)
    given = model.credential.secret_name
    secret = child if given is None else given
    problems = [
        *reference_problems("spec.tenantRef", model.tenant_ref),
        *reference_problems("metadata.name", child),
        *reference_problems("spec.credential.secretName", secret),
        *grants.problems(model),
    ]
    if role is not None:
        problems += identifier_problems("spec.loginRole", role)
        problems += reserved_role_problems(role, config)
    access, implicit = grants.resolve(model, parent)
    return problems or LoginSpec(
        identity, model.tenant_ref, access, role, secret, config, LoginOptions.of(parent), implicit
    )


def recovery(identity: Identity, tenant: str) -> Recovery:
    """Return the advice for a login: it is adopted with its Tenant, or else recreated."""
    adopt = messages.adopt_tenant_command(identity.namespace, tenant)
    step = partial(advice, command=adopt, noun=LOGIN.noun, asset=LOGIN.asset)
    return Recovery(
        instance_replaced=step(["instance"]),
        role_replaced=step(["restored"]),
        data_lost=RECREATE,
        credential_lost=Fix(f"to list the adoption steps, run {adopt}", Remedy.ADOPT),
        row_lost=RECREATE,
    )
