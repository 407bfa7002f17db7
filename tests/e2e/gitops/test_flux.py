"""The guide's Flux manifests, applied from Git by the real Flux controllers."""

import secrets

import pytest
import yaml

from hooks import __version__
from tests.e2e.gitops import flux
from tests.e2e.gitops.guide import served
from tests.support.cluster import third_party
from tests.support.cluster.installation import NAMESPACE
from tests.support.cluster.operation import run_installation
from tests.support.cluster.tenants import external_resources, log_in
from tests.support.docs.pages import GITOPS, commands, split_commands
from tests.support.server.process import until

RELEASES = "database-hooks/releases.yaml"
PREVIEW = "apps/pr-1.yaml"
TEAM = "apps/team-a.yaml"
HERE = ("-n", flux.NAMESPACE)
WAIT = "--timeout=170s"


def releases(guide):
    """Return the guide's releases, with hook URLs that work without a node."""
    *others, release = yaml.safe_load_all(guide.manifest(RELEASES))
    installation = guide.installation
    patches = third_party.patches(installation.administrator.checkout, installation.address)
    if patches := [each for each in patches if "druid" not in each["patch"]]:
        release["spec"]["postRenderers"] = [{"kustomize": {"patches": patches}}]
    return yaml.safe_dump_all([*others, release])


def await_applied(guide, name, commit):
    """Wait until a Kustomization has applied a commit, and its objects are healthy."""
    applied = f"--for=jsonpath={{.status.lastAppliedRevision}}=main@sha1:{commit}"
    guide.installation.administrator.kubectl("wait", *HERE, f"kustomization/{name}", applied, WAIT)


def push(guide, files):
    await_applied(guide, "apps", guide.fleet.commit(files))


def reconcile(admin, name):
    """Do what `flux reconcile kustomization` does."""
    target = f"kustomization/{name}"
    token = f"t{secrets.token_hex(4)}"
    request = f"reconcile.fluxcd.io/requestedAt={token}"
    admin.kubectl(
        "annotate", *HERE, target, request, "--overwrite", "--field-manager=flux-client-side-apply"
    )
    handled = f"--for=jsonpath={{.status.lastHandledReconcileAt}}={token}"
    admin.kubectl("wait", *HERE, target, handled, WAIT)


@pytest.fixture(scope="module")
def guide(installation):
    with served(installation) as guide:
        names = ("clusters/production/databases.yaml", "instances/shared.yaml", TEAM)
        files = {name: guide.manifest(name) for name in names}
        # The prerequisites are local processes, so their releases are left out.
        guide.fleet.commit(files | {RELEASES: releases(guide), "prerequisites/.keep": ""})
        with flux.bootstrapped(installation, guide.fleet.url):
            guide.roll_out(__version__)
            yield guide


@pytest.fixture(scope="module")
def operation(guide):
    with run_installation(guide.installation) as operation:
        operation.follow(*commands("Set up", GITOPS))
        for name in ("instances", "apps"):
            await_applied(guide, name, guide.fleet.git("rev-parse", "HEAD"))
        yield operation


def test_installation_from_git_provides_a_database(operation):
    assert log_in(operation, operation.get("pgtenant", "orders", "team-a")) == ("orders", "orders")


@pytest.mark.usefixtures("operation")
def test_releases_of_the_prerequisites_are_valid(guide):
    """A dry run, so that Flux fetches nothing from the internet."""
    text = guide.manifest("prerequisites/releases.yaml")
    admin = guide.installation.administrator
    created = admin.kubectl("apply", "--dry-run=server", "-o", "name", "-f", "-", stdin=text)
    assert len(created.split()) == 4


def test_preview_is_created_and_pruned_three_times_and_leaves_nothing(guide, operation):
    admin, installation = operation.administrator, operation.installation
    passwords = set()
    for _ in range(3):
        push(guide, {PREVIEW: guide.manifest(PREVIEW)})
        tenant = operation.get("pgtenant", "orders", "pr-1")
        login = operation.get("pglogin", "reader", "pr-1")
        assert log_in(operation, tenant) == ("orders_pr_1", "orders_pr_1")
        assert log_in(operation, login) == ("orders_pr_1_reader", "orders_pr_1")
        passwords.add(operation.secret("pr-1", "reader-login")["password"])
        push(guide, {PREVIEW: None})
        admin.kubectl("wait", "--for=delete", "namespace/pr-1", WAIT)
        assert external_resources(operation, tenant) == set()
        roles = "SELECT rolname FROM pg_roles WHERE rolname ~ '^orders_pr_1'"
        assert installation.postgres.sql(roles) == []
        assert "pr-1" not in admin.run_shell("bao kv list -mount=secret postgresql")
    assert len(passwords) == 3


def test_protected_tenant_and_namespace_are_not_pruned(guide, operation):
    before = operation.get("pgtenant", "orders", "team-a")
    push(guide, {TEAM: None, "apps/.keep": ""})
    tenant = operation.get("pgtenant", "orders", "team-a")
    namespace = operation.get("namespace", "team-a")
    push(guide, {TEAM: guide.manifest(TEAM)})
    assert tenant["metadata"].get("deletionTimestamp") is None
    assert namespace["metadata"].get("deletionTimestamp") is None
    assert tenant["metadata"]["uid"] == before["metadata"]["uid"]


def test_annotation_stays_only_with_the_documented_field_manager(operation):
    admin = operation.administrator
    admin.kubectl("annotate", "-n", "team-a", "pgtenant/orders", "example.com/by-hand=true")
    annotate, *_ = split_commands(commands("Revoke a password")[0])
    operation.follow(annotate)
    handled = "--for=jsonpath={.status.lastHandledRotateNow}=incident-4711"
    admin.kubectl("wait", "-n", "team-a", "pgtenant/orders", handled, WAIT)
    reconcile(admin, "apps")
    annotations = operation.await_ready("pgtenant", "orders", "team-a")["metadata"]["annotations"]
    assert annotations["database.ddupan.top/rotate-now"] == "incident-4711"
    assert "example.com/by-hand" not in annotations


def test_upgrade_keeps_the_hook_token_and_certificate(guide, operation):
    def hook_secrets():
        names = ("database-hooks-token", "database-hooks-tls")
        return [operation.secret(NAMESPACE, name) for name in names]

    def chart_versions():
        found = operation.administrator.get("helmreleases", "-n", NAMESPACE)["items"]
        latest = [each["status"]["history"][0] for each in found]
        return [(each["chartVersion"], each["status"]) for each in latest]

    before = hook_secrets()
    guide.release("123.4.5")
    upgraded = releases(guide).replace(f"tag: v{__version__}", "tag: v123.4.5")
    commit = guide.fleet.commit({RELEASES: upgraded})
    guide.roll_out("123.4.5")
    await_applied(guide, "database-hooks", commit)
    until(lambda: chart_versions() == [("123.4.5", "deployed")] * 2)
    assert hook_secrets() == before
    operation.trigger_sync("pgtenant", "orders", "team-a")
