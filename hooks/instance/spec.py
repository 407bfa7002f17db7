"""Parse and validate a PostgreSQLInstance."""

import ipaddress
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Annotated, Literal

from pydantic import BaseModel, ConfigDict, Field, ValidationError
from pydantic.alias_generators import to_camel

from hooks.clients import Endpoint
from hooks.clients.instances import endpoint_of
from hooks.core.messages import sentences
from hooks.core.names import DNS_SUBDOMAIN, IDENTIFIER, IDENTIFIER_RULE, MAX_NAME
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

PHASES = ("Pending", "Validating", "InitializingRegistry", "Ready")
DELETING = "Deleting"


@dataclass(frozen=True, slots=True)
class Config:
    """The settings that apply to all Instances.

    Attributes:
        controller_namespace: where the admin Secrets are.
        sweep_seconds: the shortest interval between searches for the rows of deleted Tenants. A
            row must also have been unchanged for this long.
        authorities: returns the CA bundle that the Secrets get; empty for none.
    """

    controller_namespace: str
    sweep_seconds: float
    authorities: Callable[[], str]


@dataclass(frozen=True, slots=True)
class Spec:
    """A valid Instance."""

    uid: str
    name: str
    endpoint: Endpoint


class _Model(BaseModel):
    model_config = ConfigDict(frozen=True, alias_generator=to_camel, extra="ignore")


class _Endpoint(_Model):
    host: Annotated[str, Field(min_length=1, max_length=MAX_NAME)]
    hostaddr: str
    port: Annotated[int, Field(ge=1, le=65535)] = 5432
    database: str = "postgres"
    ssl_mode: Literal["disable", "require", "verify-ca", "verify-full"] = "verify-full"


class _AdminCredential(_Model):
    name: Annotated[str, Field(min_length=1, max_length=MAX_NAME)]
    username_key: Annotated[str, Field(min_length=1)] = "username"
    password_key: Annotated[str, Field(min_length=1)] = "password"  # noqa: S105  a key's name


class _Instance(_Model):
    endpoint: _Endpoint
    admin_credential_ref: _AdminCredential


def parse(parent: Manifest) -> Spec | list[str]:
    """Return the spec, or every problem as "path: problem and fix"."""
    try:
        model = _Instance.model_validate(parent.get("spec") or {})
    except ValidationError as error:
        return [
            f"{'.'.join(('spec', *map(str, problem['loc'])))}: {problem['msg']}"
            for problem in error.errors(include_url=False, include_input=False)
        ]
    problems = list(_problems(model))
    if problems:
        return problems
    return Spec(
        uid=manifests.uid(parent),
        name=manifests.name(parent),
        endpoint=endpoint_of(parent),
    )


def _problems(model: _Instance) -> Iterator[str]:
    endpoint = model.endpoint
    if not DNS_SUBDOMAIN.match(endpoint.host.lower()) or _is_address(endpoint.host):
        yield f"spec.endpoint.host: {endpoint.host!r} is not a DNS name"
    if not _is_address(endpoint.hostaddr):
        yield f"spec.endpoint.hostaddr: {endpoint.hostaddr!r} is not one IPv4 or IPv6 address"
    if not IDENTIFIER.match(endpoint.database):
        named = f"spec.endpoint.database: {endpoint.database!r}"
        yield sentences(f"{named} cannot be used", IDENTIFIER_RULE)
    name = model.admin_credential_ref.name
    if not DNS_SUBDOMAIN.match(name):
        yield f"spec.adminCredentialRef.name: {name!r} is not a valid name for a Kubernetes object"


def _is_address(text: str) -> bool:
    try:
        ipaddress.ip_address(text)
    except ValueError:
        return False
    return "%" not in text
