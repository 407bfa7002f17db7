"""Parse and validate a PostgreSQLTenant."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from functools import partial
from typing import Annotated, Literal

from pydantic import Field, ValidationError

from hooks.account.ownership.adoption import advice
from hooks.account.spec import (
    AccountKind,
    AccountSpec,
    Config,
    CredentialModel,
    Fix,
    Identity,
    Model,
    Recovery,
    identifier_problems,
    problems_of,
    reference_problems,
    reserved_role_problems,
)
from hooks.clients import TENANTS
from hooks.core import messages
from hooks.core.errors import Remedy
from hooks.core.names import IDENTIFIER
from hooks.shared.manifests import Manifest
from hooks.tenant.options import TenantOptions

TENANT = AccountKind(
    TENANTS, "Tenant", "database", "database.ddupan.top/tenant", lambda admin: admin.tenants
)

EXTENSION = re.compile(r"[A-Za-z0-9_]([A-Za-z0-9_-]{0,61}[A-Za-z0-9_])?\Z")
"""Up to 63 characters, with hyphens only inside, such as uuid-ossp."""

MAX_INSTANCE_AND_NAME = 241
"""The combined length of instanceRef and metadata.name that fits the ExternalSecret's name."""


@dataclass(frozen=True, slots=True)
class TenantSpec:
    """A valid Tenant, with all defaults applied."""

    account: AccountSpec
    extensions_in_order: tuple[str, ...]
    options: TenantOptions

    @property
    def extensions(self) -> frozenset[str]:
        """The listed extensions, without those that they require."""
        return frozenset(self.extensions_in_order)


_FLAWS = {
    "-": "has a hyphen",
    r"\.": "has a dot",
    "^[^a-z]": "does not start with a lowercase letter",
    ".{64}": "has more than 63 characters",
}


class _Tenant(Model):
    instance_ref: Annotated[str, Field(min_length=1)]
    database: str | None = None
    login_role: str | None = None
    extensions: tuple[str, ...] = ()
    credential: CredentialModel = CredentialModel()
    deletion_policy: Literal["Retain", "Delete"] = "Retain"


def parse(parent: Manifest, config: Config) -> TenantSpec | list[str]:
    """Return the spec, or every problem as "path: problem and fix"."""
    try:
        model = _Tenant.model_validate(parent.get("spec") or {})
    except ValidationError as error:
        return problems_of(error)
    identity = Identity.of(TENANT, parent)
    secret_name = model.credential.secret_name
    child = child_name(model.instance_ref, identity.name)
    options = TenantOptions.of(parent)
    account = AccountSpec(
        identity=identity,
        instance=model.instance_ref,
        database=identity.name if model.database is None else model.database,
        role=identity.name if model.login_role is None else model.login_role,
        secret_name=child if secret_name is None else secret_name,
        external_secret_name=child,
        kv_path=config.kv_path(identity.namespace, identity.name),
        recovery=recovery(identity),
        config=config,
        options=options,
        database_owner=(identity.namespace, identity.name),
    )
    if problems := list(_problems(account, model)):
        return problems
    return TenantSpec(account, model.extensions, options)


def _problems(spec: AccountSpec, model: _Tenant) -> Iterator[str]:
    name = spec.identity.name
    names = {"database": model.database, "loginRole": model.login_role}
    unset = [field for field, given in names.items() if given is None]
    if unset and not IDENTIFIER.match(name):
        yield _invalid_default(name, unset)
    for field, given in names.items():
        if given is not None or IDENTIFIER.match(name):
            yield from identifier_problems(f"spec.{field}", name if given is None else given)
    for extension in sorted(set(model.extensions)):
        if not EXTENSION.match(extension) or "--" in extension:
            yield f"spec.extensions: {extension!r} is not a valid extension name"
    yield from reference_problems("spec.instanceRef", spec.instance)
    yield from reference_problems("spec.credential.secretName", spec.secret_name)
    length = len(spec.instance) + len(spec.identity.name)
    if length > MAX_INSTANCE_AND_NAME:
        yield (
            f"spec.instanceRef: its length plus that of metadata.name is {length};"
            f" the maximum is {MAX_INSTANCE_AND_NAME}"
        )
    yield from reserved_role_problems(spec.role, spec.config)


def _invalid_default(name: str, unset: list[str]) -> str:
    """Suggest a valid name, such as db_3d_models for 3d-models."""
    underscored = re.sub("[^a-z0-9]", "_", name)
    prefix = "db_" if re.match("[0-9]|pg_", underscored) else ""
    valid = f"{prefix}{underscored}"[:63]
    nouns = " or ".join("database" if field == "database" else "role" for field in unset)
    problem = f"{name!r} is not a valid name for a {nouns}, because it {_flaw(name)}"
    fix = f"set {' and '.join(f'spec.{field}' for field in unset)} to {valid}"
    if "database" not in unset:
        return messages.sentences(problem, fix)
    return messages.sentences(
        problem,
        f"{fix}, which creates an empty database",
        "to import an existing one, first see"
        " docs/operate/import.md#a-database-with-an-invalid-name",
    )


def _flaw(name: str) -> str:
    """Return why the name of an object is not an identifier."""
    flaws = (flaw for pattern, flaw in _FLAWS.items() if re.search(pattern, name))
    return next(flaws, "has other characters than lowercase letters, digits and underscores")


def child_name(instance: str, tenant: str) -> str:
    """Return the name of the ExternalSecret, which is also the default name of the Secret."""
    return f"{instance}-{tenant}-postgresql"


def recovery(identity: Identity) -> Recovery:
    """Return the advice for one known step; `steps.with_adoption_advice` has the full one."""
    command = messages.adopt_tenant_command(identity.namespace, identity.name)
    step = partial(advice, command=command, noun=TENANT.noun, asset=TENANT.asset)
    return Recovery(
        instance_replaced=step(["instance"]),
        role_replaced=step(["restored"]),
        data_lost=step(["lost"]),
        credential_lost=step(["credential"]),
        row_lost=Fix(f"to list the adoption steps, run {command}", Remedy.ADOPT),
    )
