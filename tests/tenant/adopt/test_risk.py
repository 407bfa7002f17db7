"""An object that cannot be adopted is skipped only if it has nothing to lose."""

import json
from typing import NamedTuple

import pytest

from hooks.clients import CredentialStore, Kubernetes
from hooks.clients.postgres.registry.rows import Rows
from hooks.core.errors import Unavailable
from metalocal.cluster.kinds import SECRET
from tests.support.accounts.adoption import run_cli
from tests.support.accounts.drill import as_velero_restores, rebuild

pytestmark = pytest.mark.exhaustive

SKIPPED = "skipped, because it was never provisioned and has nothing to lose"


class Adoption(NamedTuple):
    code: int
    results: list[tuple[str, bool]]
    errors: str


def adopt(env, *target):
    """Return the exit code, the result and whether it is at risk for each object, and stderr."""
    target = target or ("pginstance/shared",)
    code, output = run_cli(env, "adopt", *target, "--apply=retained,instance,refill", "-o", "json")
    errors, brace, rest = output.partition("{\n")
    entries = (e for each in json.loads(brace + rest)["tenants"] for e in (each, *each["logins"]))
    results = [(each["result"], bool(each["passwordAtRisk"])) for each in entries]
    return Adoption(code, results, errors)


@pytest.mark.parametrize("spec", [{"loginRole": "pg_invalid"}, {"extensions": ["nonesuch"]}])
def test_invalid_new_tenant_is_skipped_unless_it_is_named(env, spec):
    env.make_tenant(**spec)
    env.make_login(f"{env.name}-reader")  # other tests leave registry rows of the default name
    for target in (("pginstance/shared",), ("-n", "team-a")):
        code, results, errors = adopt(env, *target)
        assert code == 0
        assert results == [("skipped", False)] * 2
        assert errors.count(SKIPPED) == 2
    named = adopt(env, "pgtenant", env.name, "-n", "team-a")
    assert named.code == 1
    assert named.results == [("failed", False), ("skipped", False)]


def test_provisioned_tenant_fails_as_long_as_any_record_is_left(env):
    env.create_ready_tenant()
    env.create_ready_login()
    secrets = [as_velero_restores(each) for each in env.cluster.list(SECRET, "team-a")]
    rebuild(env)
    env.edit(loginRole="pg_invalid", credential={"secretName": "another"})
    safe = [("failed", False), ("waits for its Tenant", False)]
    code, results, errors = adopt(env)
    assert code == 1
    assert results == safe
    assert errors.count("its password is not at risk") == 2

    restored = [env.cluster.create(each) for each in secrets]
    adoption = adopt(env)
    assert adoption.code == 1
    assert adoption.results == safe  # OpenBao has the same passwords

    for path in (env.path, f"{env.path}/reader"):
        env.services().credentials.destroy(path)
    code, results, errors = adopt(env)
    assert code == 1
    assert results == [("failed", True), ("waits for its Tenant", True)]
    assert "its password is at risk: Secret reader-login has one that OpenBao lacks" in errors

    for each in restored:
        env.remove(SECRET, each)
    adoption = adopt(env)
    assert adoption.code == 1
    assert adoption.results == safe  # only the registry rows are left


def test_password_whose_revocation_has_begun_is_not_at_risk(env):
    env.create_ready_tenant()
    env.services().credentials.destroy(env.path)
    env.annotate(rotate_now="leak")
    env.sync()
    ((_, is_at_risk),) = adopt(env).results
    assert not is_at_risk


def test_revocation_under_another_tenant_does_not_hide_the_risk_of_a_login(env):
    env.create_ready_tenant()
    env.create_ready_login()
    env.services().credentials.destroy(f"{env.path}/reader")
    env.query_column(
        "UPDATE tenant_registry.login SET kv_path = kv_path || '-other', rotation = %s::jsonb"
        " WHERE database_name = %s",
        json.dumps({"revoking": "leak"}),
        env.name,
    )
    env.lose_status()
    env.edit(loginRole="pg_invalid")
    _, (_, is_at_risk) = adopt(env).results
    assert is_at_risk


def test_older_password_in_openbao_leaves_an_invalid_tenant_at_risk(env):
    env.create_ready_tenant()
    env.lose_status()
    env.edit(loginRole="pg_invalid")
    env.put(username=env.name, password="not-that-of-the-secret")
    adoption = adopt(env)
    assert adoption.code == 1
    assert adoption.results == [("failed", True)]


@pytest.mark.parametrize(
    ("client", "method", "is_at_risk"),
    [
        (Kubernetes, "secret", True),
        (Kubernetes, "labelled", True),
        (CredentialStore, "read", False),  # no Secret has a password
        (Rows, "of_name", False),
    ],
)
def test_failed_read_prevents_skipping(env, monkeypatch, client, method, is_at_risk):
    def fail(self, *arguments, **options):
        if arguments[:1] == ("database-hooks",):  # the admin Secret
            return read(self, *arguments, **options)
        raise Unavailable("the server", "it is down")

    read = getattr(client, method)
    env.make_tenant(loginRole="pg_invalid")
    monkeypatch.setattr(client, method, fail)
    adoption = adopt(env)
    assert adoption.code == 1
    assert adoption.results == [("failed", is_at_risk)]


@pytest.mark.parametrize(
    "target", [("typo",), ("-n", "typo"), ("pgtenant/typo", "-n", "team-a"), ("pginstance/typo",)]
)
def test_name_that_matches_nothing_is_an_error(shared_env, target):
    code, output = run_cli(shared_env, "adopt", *target)
    assert code == 1
    assert "typo" in output
