"""`hooks why` reports a missing store, and how to check the role and policy of a shared one."""

import json
from dataclasses import replace

import pytest

from hooks.commands import onboard
from hooks.commands.why_store import with_store
from hooks.settings import Settings
from hooks.tenant.explain import KIND
from hooks.tenant.hooks import TenantHooks
from metalocal.http_server import Fault
from tests.support.accounts.environment import TenantEnvironment
from tests.support.docs.manual import Manual
from tests.support.manifests.files import ROOT, load

CRDS = ROOT / "tests" / "support" / "cluster" / "external-secrets-crds.yaml"
LOG = "kubectl -n external-secrets logs deployment/external-secrets"
DESCRIBE = "kubectl -n team-a describe externalsecret shared-{}-postgresql"
MISSING = "openbao does not exist: see docs/start/openbao.md#secret-stores"


@pytest.fixture
def env(postgres, openbao, authority, tmp_path):
    """An environment of the test's own, which serves ClusterSecretStores."""
    (crd,) = (each for each in load(CRDS) if each["spec"]["names"]["kind"] == "ClusterSecretStore")
    with TenantEnvironment(postgres, openbao, authority, tmp_path) as environment:
        environment.cluster.create(crd)
        environment.make_instance()
        yield environment


def unprojected(env, kind):
    """Create a Tenant whose ExternalSecret is never synced, and return an administrator."""
    env.config = replace(env.config, store_kind=kind)
    env.tenants = TenantHooks(env.config, lambda *_: None)
    env.make_tenant()
    for _ in range(2):
        env.sync()
        env.wait(61)
    return Manual(env, env.reader.parent)


def diagnosis(manual):
    return json.loads(manual.follow("kubectl hooks why pgtenant/orders -n team-a -o json"))


@pytest.mark.exhaustive
def test_missing_secret_store_is_reported(env):
    found = diagnosis(unprojected(env, "SecretStore"))
    assert found["secretStore"] == f"SecretStore {MISSING}"
    assert found["next"][:2] == [DESCRIBE.format(env.name), "kubectl -n team-a get secretstore"]
    assert found["next"][2].startswith("kubectl hooks onboard team-a ")
    assert LOG in found["next"]


def test_missing_cluster_store_is_reported_with_the_role_of_the_settings(env):
    found = diagnosis(unprojected(env, "ClusterSecretStore"))
    assert found["secretStore"] == f"ClusterSecretStore {MISSING}"
    assert found["next"][:5] == [
        DESCRIBE.format(env.name),
        "kubectl describe clustersecretstore openbao",
        LOG,
        "kubectl hooks check  # for an administrator",
        "bao read auth/kubernetes/role/database-hooks_all-namespaces",
    ]
    assert not any("onboard team-a" in command for command in found["next"])


@pytest.mark.exhaustive
def test_forbidden_read_is_not_reported_as_a_missing_store(env):
    env.api.faults.append(Fault(path="/clustersecretstores/", times=99, status=403))
    found = diagnosis(unprojected(env, "ClusterSecretStore"))
    assert "secretStore" not in found
    assert found["next"][1] == "kubectl describe clustersecretstore openbao"


@pytest.mark.exhaustive
def test_no_store_is_suggested_if_the_external_secret_cannot_be_read(env):
    unprojected(env, "SecretStore")
    env.api.faults.append(Fault(path="/externalsecrets/", times=99, status=403))
    tenant = env.tenant()
    found = with_store(KIND.by_status(tenant), tenant, env.services().kubernetes, None)
    assert not any("secretstore" in each or "onboard" in each for each in found.commands)
    assert "describe externalsecret" in found.commands[0]


@pytest.mark.exhaustive
def test_commands_show_the_role_and_policy_that_the_store_uses(env):
    manual = unprojected(env, "ClusterSecretStore")
    given = {"OPENBAO_AUTH": "kubernetes", "OPENBAO_ROLE": "own", "OPENBAO_AUTH_MOUNT": env.name}
    given["OPENBAO_JWT_FILE"] = __file__
    script = onboard.for_all_namespaces(Settings.from_env(manual.settings() | given))
    (manual.home / ".vault-token").write_text(env.openbao.root_token)
    manual.follow(f"bao auth enable -path={env.name} kubernetes", script)
    login = {"mountPath": env.name, "role": "own_all-namespaces"}
    store = {"apiVersion": "external-secrets.io/v1", "kind": "ClusterSecretStore"}
    spec = {"provider": {"vault": {"auth": {"kubernetes": login}}}}
    env.cluster.create({**store, "metadata": {"name": "openbao"}, "spec": spec})
    found = diagnosis(manual)
    role, policy, accessor = (manual.follow(each) for each in found["next"][4:7])
    assert "secretStore" not in found
    assert f"[own_all-namespaces@{env.name}]" in role
    assert f"aliases.{accessor.strip()}.metadata" in policy
