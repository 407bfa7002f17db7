"""Tenant spec validation, effective names and error messages."""

from typing import Any

import pytest

from hooks.account.spec import AccountSpec, Identity
from hooks.clients import Available
from hooks.shared.manifests import Manifest
from hooks.tenant.options import TenantOptions
from hooks.tenant.spec import TENANT, TenantSpec, parse, recovery
from tests.support.builders import CONFIG, merged, tenant
from tests.support.tables import rows

RULE = "use at most 63 lowercase letters, digits and underscores, starting with a letter"


def problems(manifest: Manifest) -> list[str]:
    parsed = parse(manifest, CONFIG)
    assert isinstance(parsed, list), parsed
    return parsed


def test_omitted_names_are_derived() -> None:
    identity = Identity(TENANT, uid="tenant-1", namespace="team-a", name="orders")
    account = AccountSpec(
        identity=identity,
        instance="shared",
        database="orders",
        role="orders",
        secret_name="shared-orders-postgresql",
        external_secret_name="shared-orders-postgresql",
        kv_path="postgresql/team-a/orders",
        recovery=recovery(identity),
        config=CONFIG,
        options=TenantOptions(),
        database_owner=("team-a", "orders"),
    )
    assert parse(tenant(), CONFIG) == TenantSpec(account, (), TenantOptions())


def test_explicit_names_are_used_without_renaming_external_secret() -> None:
    given = tenant(
        spec={
            "database": "orders_db",
            "loginRole": "orders_owner",
            "extensions": ["uuid-ossp", "pg_trgm", "pg_trgm"],
            "credential": {"secretName": "orders.database"},
        }
    )
    parsed = parse(given, CONFIG)
    assert isinstance(parsed, TenantSpec)
    assert parsed.account.database == "orders_db"
    assert parsed.account.role == "orders_owner"
    assert parsed.extensions == frozenset({"uuid-ossp", "pg_trgm"})
    assert parsed.account.secret_name == "orders.database"
    assert parsed.account.external_secret_name == "shared-orders-postgresql"


@pytest.mark.parametrize("name", ["a" * 63, "user", "a_1"])
def test_identifiers_valid_when_quoted_are_accepted(name: str) -> None:
    assert isinstance(parse(tenant(spec={"database": name, "loginRole": name}), CONFIG), TenantSpec)


@pytest.mark.parametrize("name", ["a" * 64, "my-app", "a\n", "ä"], ids=repr)
def test_invalid_identifier_is_rejected_with_field_path(name: str) -> None:
    assert problems(tenant(spec={"database": name})) == [
        f"spec.database: {name!r} cannot be used. {RULE.capitalize()}"
    ]


def test_invalid_default_name_reports_fields_to_set() -> None:
    assert problems(tenant(metadata={"name": "my-app"})) == [
        (
            "'my-app' is not a valid name for a database or role, because it has a hyphen. Set"
            " spec.database and spec.loginRole to my_app, which creates an empty database. To"
            " import an existing one, first see"
            " docs/operate/import.md#a-database-with-an-invalid-name"
        )
    ]


@pytest.mark.parametrize("name", ["postgres", "none", "pg_x"])
def test_reserved_names_are_refused(name: str) -> None:
    assert problems(tenant(spec={"loginRole": name})) == [
        (
            f"spec.loginRole: {name!r} is reserved by PostgreSQL. Choose another name for"
            " spec.loginRole"
        )
    ]


@pytest.mark.parametrize("name", ["a--b", "-a", "a;drop", "a" * 64], ids=repr)
def test_invalid_extension_name_is_rejected(name: str) -> None:
    assert problems(tenant(spec={"extensions": [name]})) == [
        f"spec.extensions: {name!r} is not a valid extension name"
    ]


@rows(
    ("changes", "expected"),
    {
        "secret-name": (
            {"spec": {"credential": {"secretName": "Upper"}}},
            ["spec.credential.secretName: 'Upper' is not a valid name for a Kubernetes object"],
        ),
        "no-instance": ({"spec": {"instanceRef": None}}, ["spec.instanceRef: Field required"]),
        "two-at-once": (
            {"spec": {"deletionPolicy": "Keep", "database": 7}},
            [
                "spec.database: Input should be a valid string",
                "spec.deletionPolicy: Input should be 'Retain' or 'Delete'",
            ],
        ),
        "242-characters": (
            {"spec": {"instanceRef": "i" * 236, "credential": {"secretName": "given"}}},
            ["spec.instanceRef: its length plus that of metadata.name is 242; the maximum is 241"],
        ),
    },
)
def test_every_problem_is_reported_with_field_path(
    changes: dict[str, Any], expected: list[str]
) -> None:
    assert problems(tenant(**changes)) == expected


def test_combined_name_length_of_241_is_accepted() -> None:
    longest = merged(tenant(), {"spec": {"instanceRef": "i" * 235}})
    assert isinstance(parse(longest, CONFIG), TenantSpec)


@pytest.mark.parametrize("spec", [None, "text"])
def test_non_object_spec_is_reported_without_exception(spec: object) -> None:
    manifest = tenant()
    manifest["spec"] = spec
    assert all(problem.startswith("spec") for problem in problems(manifest))


@pytest.mark.parametrize(
    ("written", "name"),
    [
        ("pgvector", "vector"),
        ("trgm", "pg_trgm"),
        ("pg_crypto", "pgcrypto"),
        ("UUID_OSSP", "uuid-ossp"),
    ],
)
def test_misspelt_extension_resembles_the_real_name(written, name):
    assert Available(name, by_owner=True).resembles(written)
    assert not Available("postgis", by_owner=False).resembles(written)
