"""Labels, annotations and extra keys on the Secrets of both kinds."""

import json
from dataclasses import replace

import psycopg
import pytest
import yaml

from hooks.account.options.model import AccountOptions
from hooks.core.contract import MAX_CA_KIB
from hooks.core.options import PREFIX
from hooks.tenant.hooks import TenantHooks
from metalocal.cluster.kinds import SECRET
from tests.support.accounts.controller import NAMESPACE
from tests.support.accounts.rotation import Account
from tests.support.accounts.secret_templates import PAGE, random_texts
from tests.support.docs.examples import examples
from tests.support.docs.pages import DOCS, rows, section


def parse(part, text):
    return AccountOptions.of({"metadata": {"annotations": {f"{PREFIX}secret-{part}": text}}})


@pytest.mark.parametrize(
    ("part", "text", "fix"),
    [
        ("keys", "password: x", "Rename password"),
        ("keys", "ca.crt: x", "Rename ca.crt"),
        ("keys", "'{{ .password }}': x", "Name entry 1"),
        ("keys", "..data: x", "Name entry 1"),
        ("keys", "a: $(next-password)", "use only the placeholders"),
        ("keys", "a: $(pasword)", "or $(password) as the entire value"),
        ("keys", "a: $(host", "use only the placeholders"),
        ("keys", "a: x:$(password)@y", "how to escape"),
        ("keys", "a: " + "$(uri)" * 65, "at most 64"),
        ("keys", "a: " + "x" * 4094, "4096 characters"),
        ("keys", "a: x\na: y", "repeats a name"),
        ("keys", "a=b", "name: value"),
        ("keys", "a: {{ .password }}", "quote values"),
        ("keys", "a: &x y\nb: *x", "anchors and aliases are not supported"),
        ("keys", "a: *login", "anchors and aliases are not supported"),
        ("labels", "*common", "anchors and aliases are not supported"),
        ("labels", "<<: *common", "anchors and aliases are not supported"),
        ("annotations", "a: *", "quote values"),
        ("annotations", "a: *.example.com", "quote values"),
        ("annotations", "a: !tag b", "quote values"),
        ("keys", "a: " + "[" * 4000, "quote values"),
        ("keys", r'a: "\UFFFFFFFF"', "quote values"),
        ("keys", r'a: "\ud800"', "unprintable"),
        ("labels", "a: '{{ .password }}'", "Give a a value"),
        ("labels", "app.kubernetes.io/managed-by: x", "reserved"),
        ("labels", f"{PREFIX}tenant: x", "reserved"),
        ("annotations", "reconcile.external-secrets.io/data-hash: x", "reserved"),
        ("annotations", "'{{ .password }}/a': x", "Name entry 1"),
    ],
    ids=lambda value: value[:24],
)
def test_invalid_value_is_reported_with_fix(part, text, fix):
    (problem,) = parse(part, text).problems
    assert fix in problem


@pytest.mark.parametrize("text", ["\ufeffa: true\r\nb: 010\r\n", '{"a": true, "b": "010"}'])
def test_values_are_parsed_as_strings(text):
    assert parse("labels", text).secret_labels.values == {"a": "true", "b": "010"}


def test_any_text_is_either_accepted_or_reported():
    for text in random_texts(1000):
        for options in (parse("keys", text), parse("keys", f"a: {text}")):
            assert (options.secret_keys is None) == bool(options.problems)


def test_passwords_are_escaped_as_documented(env):
    placeholders = section(DOCS / "reference" / "secret.md", "Placeholders in each format")
    table = rows(placeholders)
    env.put(username=env.name, password="a b'c\"d:e\\f")
    Account(env).annotate(secret_keys=json.dumps({"all": " ".join(row[1] for row in table)}))
    assert env.secret()["all"] == " ".join(row[2] for row in table) != ""


@pytest.mark.parametrize(
    ("size", "problem"),
    [(0, "has no CA"), (MAX_CA_KIB // 2, ""), (MAX_CA_KIB // 2 + 1, "KiB of certificates")],
)
def test_ca_placeholder_is_filled_or_reported(env, authority, monkeypatch, size, problem):
    certificate = authority.ca_file.read_text()
    bundle = certificate * (size * 1024 // len(certificate))
    config = replace(env.config, authorities=lambda: bundle)
    monkeypatch.setattr(env, "tenants", TenantHooks(config, lambda *_: None))
    env.annotate(secret_keys="root.crt: $(ca.crt)\nuser: $(username)")
    env.settle()
    secret = env.secret()
    reason, message = Account(env).condition("Ready")
    assert secret["root.crt"] == ("" if problem else bundle)
    assert secret["user"] == env.name
    assert reason == "Ready"
    assert secret.get("ca.crt", "") == bundle
    assert problem in message
    assert ("$(ca.crt) is empty" in message) == bool(problem)


@pytest.mark.exhaustive
def test_documented_keys_for_env_from_log_in_after_a_rotation(env, authority):
    (tenant,) = examples(DOCS / "guides" / "charts.md")
    account = Account(env)
    account.annotate(secret_keys=tenant["metadata"]["annotations"][f"{PREFIX}secret-keys"])
    rotated = account.start()
    secret = env.secret()
    url = secret["KC_DB_URL"].removeprefix("jdbc:")
    url = url.replace("/etc/database/ca.crt", str(authority.ca_file))
    login = {"user": secret["KC_DB_USERNAME"], "password": secret["KC_DB_PASSWORD"]}
    with psycopg.connect(url, **login) as connection:
        found = connection.execute("SELECT session_user, current_user").fetchone()
    assert found == (rotated.name, env.name)


@pytest.mark.exhaustive
def test_invalid_annotation_keeps_last_valid_entries_through_rotation(env):
    env.create_ready_login()
    account = Account(env, "reader")
    before = env.secret_of("reader").keys()
    staged = '{{ index . "next-password" }}'

    def entry_in(part):
        found = env.get(SECRET, "reader-login", NAMESPACE)["metadata"]
        return found[part].get("a")

    account.annotate(
        secret_keys=f"user: $(username){staged}\npass: $(password)",
        secret_labels="a: b",
        secret_annotations=f"a: '{staged}'",
    )
    account.annotate(secret_keys="[", secret_labels=None, secret_lables="", secret_annotations="x")
    rotated = account.start()
    secret = env.secret_of("reader")
    assert secret["user"] == f"{account.role}_a{staged}"
    assert secret["pass"] == rotated.password
    assert entry_in("labels") == "b"
    assert entry_in("annotations") == staged
    reason, message = account.condition("Ready")
    assert reason == "Ready"
    assert "secret-keys is invalid" in message

    account.annotate(secret_keys=None, secret_lables=None, secret_annotations="")
    assert env.secret_of("reader").keys() == before
    assert entry_in("labels") is None
    assert entry_in("annotations") is None


@pytest.mark.exhaustive
def test_documented_replicator_annotations_stay_on_the_secret_until_deletion(env):
    (shared,) = (each for each in examples(PAGE) if each["kind"] == "PostgreSQLLogin")
    (wanted,) = shared["metadata"]["annotations"].values()
    env.create_ready_login()
    account = Account(env, "reader")
    first = account.annotate(secret_annotations=wanted)
    rotated = account.start()
    found = env.get(SECRET, "reader-login", NAMESPACE)["metadata"]["annotations"]
    assert yaml.safe_load(wanted).items() <= found.items()
    assert rotated.name != first.name
    assert account.works(rotated)
    env.delete_login()
    assert env.cluster.get(SECRET, NAMESPACE, "reader-login") is None
    assert not account.works(rotated)
