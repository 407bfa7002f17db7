"""API server validation of Tenants and Instances, and its error messages."""

from typing import Any

import pytest

from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from tests.e2e.apiserver.refusals import refusals, rules
from tests.support.cluster.operation import Operation
from tests.support.cluster.tenants import API, create_ready_tenant, tenant

FIX = "restore the previous value, or create another PostgreSQLTenant"
IMMUTABLE = {
    "instanceRef": (
        f"spec.instanceRef is immutable once the credential exists: {FIX} and migrate the data"
    ),
    "database": (
        "spec.database is immutable once the credential exists (it defaults to metadata.name):"
        f" {FIX} and migrate the data"
    ),
    "loginRole": (
        "spec.loginRole is immutable once the credential exists (it defaults to metadata.name):"
        f" {FIX} and migrate the data"
    ),
    "credential.secretName": (
        "spec.credential.secretName is immutable once the credential exists (it defaults to"
        " <instanceRef>-<name>-postgresql): restore the previous value, or set spec.deletionPolicy"
        " to Retain first, then recreate the PostgreSQLTenant with the new name of the Secret, and"
        " adopt its database"
    ),
}
TOO_LONG = (
    "spec.instanceRef and metadata.name must have at most 241 characters together"
    " (<instanceRef>-<name>-postgresql is the name of the ExternalSecret): choose a shorter"
    " metadata.name"
)


@pytest.fixture(scope="module")
def in_use(shared: Operation) -> Manifest:
    """A Tenant whose credential exists."""
    return create_ready_tenant(shared)


@pytest.mark.parametrize(
    ("spec", "fields"),
    [
        # The default Secret name contains instanceRef, so it changes too.
        ({"instanceRef": "another"}, ["instanceRef", "credential.secretName"]),
        ({"database": "another"}, ["database"]),
        ({"loginRole": "another"}, ["loginRole"]),
        ({"credential": {"secretName": "another"}}, ["credential.secretName"]),
    ],
    ids=IMMUTABLE,
)
def test_fields_are_immutable_once_credential_exists(
    shared: Operation, in_use: Manifest, spec: dict[str, Any], fields: list[str]
) -> None:
    errors = refusals(shared, edited(in_use, **spec))
    assert errors == [f"spec.{field}: Invalid value: {IMMUTABLE[field]}" for field in fields]


def test_immutable_fields_can_be_set_to_their_defaults(shared: Operation, in_use: Manifest) -> None:
    name = manifests.name(in_use)
    written = edited(
        in_use,
        database=name,
        loginRole=name,
        credential={"secretName": f"shared-{name}-postgresql"},
    )
    shared.administrator.apply(written)
    updated = shared.await_ready("pgtenant", name, "team-a")
    assert updated["metadata"]["generation"] == 2


def test_overlong_combined_names_are_rejected(shared: Operation) -> None:
    wanted = tenant(instanceRef="i" * 121)
    wanted["metadata"]["name"] = "n" * 121
    assert refusals(shared, wanted) == [f"spec.instanceRef: Invalid value: {TOO_LONG}"]


def test_every_validation_rule_is_covered() -> None:
    assert set(rules("postgresqlinstances", "postgresqltenants")) == {*IMMUTABLE.values(), TOO_LONG}


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        pytest.param(
            {"deletionPolicy": "Keep"},
            'spec.deletionPolicy: Unsupported value: "Keep": supported values: "Retain", "Delete"',
            id="policy",
        ),
        pytest.param(
            {"extensions": ["hstore", "hstore"]},
            'spec.extensions[1]: Duplicate value: "hstore"',
            id="duplicate",
        ),
        pytest.param(
            {"database": "Orders"},
            'spec.database: Invalid value: "Orders": spec.database in body should match'
            " '^[a-z][a-z0-9_]{0,62}$'",
            id="identifier",
        ),
    ],
)
def test_invalid_value_error_names_the_field(
    shared: Operation, spec: dict[str, Any], expected: str
) -> None:
    assert refusals(shared, tenant(**spec)) == [expected]


def test_unknown_field_is_rejected(shared: Operation) -> None:
    assert 'unknown field "spec.passwd"' in shared.administrator.apply_rejected(tenant(passwd="x"))


def test_instance_requires_endpoint(shared: Operation) -> None:
    wanted = {
        "apiVersion": API,
        "kind": "PostgreSQLInstance",
        "metadata": {"name": "empty"},
        "spec": {"adminCredentialRef": {"name": "any"}},
    }
    assert refusals(shared, wanted) == ["spec.endpoint: Required value"]


def edited(found: Manifest, **spec: Any) -> Manifest:
    """Return a minimal manifest for the same Tenant, with these spec fields."""
    meta = {key: found["metadata"][key] for key in ("name", "namespace")}
    kept = {"instanceRef": found["spec"]["instanceRef"]}
    return {"apiVersion": API, "kind": found["kind"], "metadata": meta, "spec": kept | spec}
