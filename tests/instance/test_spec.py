"""Instance spec validation and error messages."""

from typing import Any

import pytest

from hooks.clients import Endpoint
from hooks.instance.spec import Spec, parse
from tests.support.builders import instance
from tests.support.tables import rows


def test_valid_instance_is_parsed() -> None:
    assert parse(instance()) == Spec(
        uid="instance-1",
        name="shared",
        endpoint=Endpoint(
            host="postgresql.example.internal",
            hostaddr="192.0.2.10",
            port=5432,
            database="postgres",
            ssl_mode="verify-full",
        ),
    )


def test_parser_applies_api_server_defaults() -> None:
    bare = instance(
        spec={
            "endpoint": {"port": None, "database": None, "sslMode": None},
            "adminCredentialRef": {"usernameKey": None, "passwordKey": None},
        }
    )
    assert parse(bare) == parse(instance())


@pytest.mark.parametrize("hostaddr", ["192.0.2.10", "::1"])
def test_hostaddr_accepts_ipv4_and_ipv6(hostaddr: str) -> None:
    assert isinstance(parse(instance(spec={"endpoint": {"hostaddr": hostaddr}})), Spec)


@rows(
    ("endpoint", "problem"),
    {
        "list": (
            {"hostaddr": "192.0.2.10,192.0.2.11"},
            "spec.endpoint.hostaddr: '192.0.2.10,192.0.2.11' is not one IPv4 or IPv6 address",
        ),
        "name-as-address": (
            {"hostaddr": "db.example"},
            "spec.endpoint.hostaddr: 'db.example' is not one IPv4 or IPv6 address",
        ),
        "zone": (
            {"hostaddr": "fe80::1%eth0"},
            "spec.endpoint.hostaddr: 'fe80::1%eth0' is not one IPv4 or IPv6 address",
        ),
        "address-as-name": (
            {"host": "192.0.2.10"},
            "spec.endpoint.host: '192.0.2.10' is not a DNS name",
        ),
        "port-0": ({"port": 0}, "spec.endpoint.port: Input should be greater than or equal to 1"),
        "database": (
            {"database": "Postgres"},
            (
                "spec.endpoint.database: 'Postgres' cannot be used. Use at most 63 lowercase"
                " letters, digits and underscores, starting with a letter"
            ),
        ),
        "prefer": (
            {"sslMode": "prefer"},
            (
                "spec.endpoint.sslMode: Input should be 'disable', 'require', 'verify-ca' or"
                " 'verify-full'"
            ),
        ),
    },
)
def test_each_problem_is_reported_with_field_path(endpoint: dict[str, Any], problem: str) -> None:
    assert parse(instance(spec={"endpoint": endpoint})) == [problem]


def test_all_problems_are_reported_together() -> None:
    wrong = instance(
        spec={"endpoint": {"host": "", "hostaddr": 5}, "adminCredentialRef": {"name": None}}
    )
    assert parse(wrong) == [
        "spec.endpoint.host: String should have at least 1 character",
        "spec.endpoint.hostaddr: Input should be a valid string",
        "spec.adminCredentialRef.name: Field required",
    ]
