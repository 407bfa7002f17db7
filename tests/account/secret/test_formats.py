"""Each placeholder gives its exact value in the formats for which the manual advises it."""

import json
import tomllib
from dataclasses import replace

import pytest
import yaml

from hooks.account.options.secret_template import DIRECT
from hooks.core.contract import MAX_CA_KIB
from hooks.tenant.hooks import TenantHooks
from tests.support.accounts.rotation import Account
from tests.support.accounts.secret_templates import assert_files_parse, documented_files
from tests.support.tables import rows

PASSWORD = "".join(map(chr, range(ord(" "), ord("~") + 1)))
QUOTED = (
    *("username", "host", "port", "database", "sslmode", "sslmode:dotnet", "uri", "jdbc-uri"),
    *("role", "password:url", *(f"direct-{each}" for each in DIRECT)),
)


def create_tenant(env, monkeypatch, ca):
    config = replace(env.config, authorities=lambda: ca)
    monkeypatch.setattr(env, "tenants", TenantHooks(config, lambda *_: None))
    env.create_ready_tenant()
    return Account(env)


@pytest.fixture
def account(env, authority, monkeypatch):
    """A Tenant with two CAs, and a password that has every printable character."""
    account = create_tenant(env, monkeypatch, authority.ca_file.read_text() * 2)
    env.put(username=env.name, password=PASSWORD)
    return account


def test_documented_files_parse_with_the_ca_and_any_password(env, account):
    account.annotate(secret_keys=documented_files())
    secret = env.secret()
    assert secret["password"] == PASSWORD
    assert_files_parse(secret)


@pytest.mark.exhaustive
@rows(
    ("layout", "parse"),
    {
        "JSON": ('{{"values": [{}]}}', json.loads),
        "YAML": ("values: [{}]", yaml.safe_load),
        "TOML": ("values = [{}]", tomllib.loads),
    },
)
def test_every_placeholder_has_a_form_for_structured_files(env, account, layout, parse):
    forms = {name: f'"$({name})"' for name in QUOTED}
    forms |= {name: f"$({name}:json)" for name in ("password", "ca.crt")}
    alone = {f"value{number}": f"$({name})" for number, name in enumerate(forms)}
    keys = alone | {"file": layout.format(", ".join(forms.values()))}

    account.annotate(secret_keys=json.dumps(keys))

    secret = env.secret()
    assert parse(secret["file"]) == {"values": [secret[key] for key in alone]}


@rows(
    ("size", "problem"),
    {"no CA": (0, "the Instance has no CA"), "too large": (MAX_CA_KIB // 2, "the Secret would")},
)
def test_json_ca_that_cannot_be_filled_in_is_an_empty_string(env, monkeypatch, size, problem):
    bundle = ("A" * 63 + "\n") * 16 * size  # two copies would fit, but not with escaped newlines
    account = create_tenant(env, monkeypatch, bundle)

    account.annotate(secret_keys="file: $(ca.crt:json)")

    assert env.secret()["file"] == '""'
    assert f"$(ca.crt:json) is empty, because {problem}" in account.condition("Ready").message
