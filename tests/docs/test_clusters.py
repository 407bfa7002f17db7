"""Two clusters with their own controllers share a vault and a server."""

import json
import re
from contextlib import ExitStack

import pytest
import yaml

from hooks.shared import manifests
from tests.support.accounts.adoption import adopt, has_access, run_cli
from tests.support.accounts.controller import INSTANCES, LOGINS, NAMESPACE, TENANTS
from tests.support.accounts.drill import as_in_git
from tests.support.accounts.environment import TenantEnvironment, instance_message
from tests.support.accounts.rotation import Account
from tests.support.docs.manual import Manual
from tests.support.docs.output import assert_shown
from tests.support.docs.pages import DOCS, commands, fenced, section

pytestmark = pytest.mark.exhaustive

PAGE = DOCS / "operate" / "clusters.md"
VAULT = "Add a cluster that shares the vault"
SERVER = "Add a cluster that also shares a server"
MOVE = "Move to a new cluster"
CAUTION = "another cluster may be using"
OFFER = re.compile(r"kubectl |bao kv|set it back|set the controller's|import it|--apply")


def documented(title):
    (block,) = fenced(section(PAGE, title), "yaml")
    return yaml.safe_load(block.text)


OWN_PATH = documented(VAULT)["postgresql"]["settings"]["OPENBAO_BASE_PATH"]


@pytest.fixture
def production(env):
    env.create_ready_tenant()
    env.as_owner("CREATE TABLE invoices AS SELECT 1 AS id")
    return env


@pytest.fixture
def add_cluster(production, authority, tmp_path):
    """A function that starts another cluster on the same servers, with a Ready Instance."""
    with ExitStack() as stack:

        def start(**settings):
            servers = production.postgres, production.openbao
            cluster = TenantEnvironment(*servers, authority, tmp_path, **settings)
            stack.enter_context(cluster)
            cluster.name = production.name
            cluster.make_instance()
            (tmp_path / ".vault-token").write_text(cluster.openbao.root_token)
            return cluster

        yield start


def invoices(env):
    return env.postgres.sql("TABLE invoices", database=env.name, login=env.owner_credentials())


def delete_tenant(env):
    env.delete()
    env.settle()
    assert env.is_deleted()


def with_documented_names(add_cluster):
    staging = add_cluster(base_path=OWN_PATH)
    tenant = yaml.safe_load(yaml.safe_dump(documented(SERVER)).replace("orders", staging.name))
    staging.name = manifests.name(tenant)
    staging.create_ready_tenant(**tenant["spec"])
    return staging, tenant["spec"]["database"]


def test_deleting_the_tenant_of_staging_leaves_the_data_of_production(production, add_cluster):
    staging, _ = with_documented_names(add_cluster)
    delete_tenant(staging)
    production.settle()
    assert production.reason() == "Ready"
    assert invoices(production) == [(1,)]


def test_deleting_the_tenant_of_production_leaves_the_data_of_staging(production, add_cluster):
    staging, database = with_documented_names(add_cluster)
    staging.as_owner("CREATE TABLE drafts AS SELECT 2", database=database)
    delete_tenant(production)
    staging.settle()
    rows = staging.postgres.sql(
        "TABLE drafts", database=database, login=staging.owner_credentials()
    )
    assert staging.reason() == "Ready"
    assert rows == [(2,)]


def test_both_databases_are_listed_as_shown(production, add_cluster):
    staging, _ = with_documented_names(add_cluster)
    (command,) = commands(SERVER)
    header, *lines = run_cli(staging, *command.split()[2:]).output.splitlines()
    own = [line for line in lines if line.startswith(production.name)]
    table = "\n".join([header, *own, "postgres"]).replace(production.name, "orders")
    assert_shown(PAGE, SERVER, re.sub(r"\d\.\dMiB +\d", "7.3MiB  0", table))


def test_credential_is_stored_under_the_own_base_path(add_cluster):
    staging = add_cluster(base_path=OWN_PATH)
    staging.name += "s"  # as on another server, its names are free
    staging.create_ready_tenant()
    printed = Manual(staging, staging.directory).follow(*commands(VAULT))
    assert_shown(PAGE, VAULT, printed.replace(staging.name, "orders"))


def assert_caution_comes_first(text):
    before_offer = OFFER.split(text)[0].lower()
    assert CAUTION in before_offer, text
    assert "a separate environment needs its own" in before_offer, text


SECOND_REGISTRY = {"schema": "staging_registry"}


@pytest.mark.parametrize(
    ("settings", "spec", "offer"),
    [
        pytest.param({}, {}, "retained,instance", id="same settings"),
        pytest.param({"base_path": OWN_PATH}, {}, "OPENBAO_BASE_PATH to", id="own base path"),
        pytest.param({}, {"database": "other"}, "set it back", id="own database"),
        pytest.param(SECOND_REGISTRY, {}, "has another owner", id="own registry"),
        pytest.param(SECOND_REGISTRY | {"base_path": OWN_PATH}, {}, "import", id="both"),
    ],
)
def test_status_and_dry_runs_begin_with_the_caution(add_cluster, settings, spec, offer):
    staging = add_cluster(**settings)
    staging.make_tenant(**spec)
    staging.settle()
    targets = (f"{NAMESPACE}/{staging.name}", NAMESPACE, "pginstance/shared")
    dry_runs = [run_cli(staging, "adopt", target).output for target in targets]
    for text in (staging.status().message, *dry_runs):
        assert offer in text
        assert_caution_comes_first(text)


def test_dry_run_counts_the_connections_of_all_roles(production, add_cluster):
    staging = add_cluster()
    staging.make_tenant()
    owner = production.owner_credentials()
    with production.session(owner), production.session(production.postgres.superuser):
        document = json.loads("{" + adopt(staging, "-o", "json").output.partition("{")[2])
    (tenant,) = document["tenants"]
    assert f"database '{staging.name}' (connections now: 2)" in tenant["caution"]


def test_instance_and_why_begin_with_the_caution(add_cluster):
    staging = add_cluster()
    staging.make_tenant()
    staging.settle()
    staging.sync_instance()
    warning = manifests.condition(staging.get(INSTANCES, "shared"), "Warning")["message"]
    manual = Manual(staging, staging.directory)
    tenant = manual.follow("kubectl hooks why pgtenant/orders -n team-a")
    instance = manual.follow("kubectl hooks why pginstance/shared")
    for text in (warning, tenant, instance):
        assert_caution_comes_first(" ".join(text.split()))


def test_commands_for_an_instance_follow_a_caution_on_standard_output(add_cluster):
    staging = add_cluster()
    staging.make_tenant()
    printed = Manual(staging, staging.directory).follow("kubectl hooks adopt pginstance/shared")
    assert_caution_comes_first(printed)


def test_retained_database_of_another_cluster_has_no_caution(production, add_cluster):
    production.edit(deletionPolicy="Retain")
    delete_tenant(production)
    staging = add_cluster()
    staging.make_tenant()
    staging.settle()
    dry_run = run_cli(staging, "adopt", "pginstance/shared").output
    assert (
        "was retained by a previous Tenant of this name. To get a new database, choose"
        in staging.status().message
    )
    assert "cluster" not in staging.status().message + dry_run


@pytest.mark.parametrize(
    ("settings", "steps"),
    [
        pytest.param({}, "retained,instance", id="adopted"),
        pytest.param(
            SECOND_REGISTRY | {"base_path": OWN_PATH}, "imported,credential", id="imported"
        ),
    ],
)
def test_upgrade_steps_return_a_database_that_staging_has_taken(
    production, add_cluster, settings, steps
):
    staging = add_cluster(**settings)
    staging.make_tenant(deletionPolicy="Delete")
    adopt(staging, "--apply", steps)
    staging.settle()
    assert staging.reason() == "Ready"
    seen = staging.owner_credentials()

    for cluster in (production, staging):
        cluster.edit(deletionPolicy="Retain")
    production.settle()
    if production.reason() == "Conflict":
        adopt(production, "--apply", "retained,instance")
    delete_tenant(staging)
    production.settle()
    Account(production).annotate(rotate_now="taken")

    assert invoices(production) == [(1,)]
    assert not has_access(production, seen)


def copy_to(green, blue):
    green.make_tenant(deletionPolicy="Delete")
    green.make_login()
    for kind, name in ((TENANTS, blue.name), (LOGINS, "reader")):
        in_git = as_in_git(blue.get(kind, name, NAMESPACE))
        green.cluster.apply(in_git)


def test_dry_run_of_a_move_counts_the_connections_and_names_the_steps(production, add_cluster):
    blue = production
    blue.create_ready_login()
    green = add_cluster()
    copy_to(green, blue)
    dry_run, _, _ = commands(MOVE)
    with blue.session(blue.owner_credentials()):
        printed = run_cli(green, *dry_run.split()[2:]).output
    assert f"{CAUTION} database '{blue.name}' (connections now: 1)" in printed
    assert (
        f"retained: take over database '{blue.name}' from the Tenant of this name that it is"
        " registered for (not done, --apply lacks retained,instance)"
    ) in printed


def test_old_instance_names_another_cluster_after_a_move(production, add_cluster):
    blue = production
    blue.create_ready_login()
    green = add_cluster()
    copy_to(green, blue)
    _, approval, _ = commands(MOVE)
    Manual(green, green.directory).follow(approval)
    blue.sync_instance()
    assert CAUTION.capitalize() in instance_message(blue)


def test_namespace_moves_and_old_objects_drop_nothing(production, add_cluster):
    blue = production
    blue.create_ready_login()
    owner = blue.owner_credentials()
    reader = blue.credentials_of("reader")
    green = add_cluster()
    copy_to(green, blue)
    _, approval, deletion = commands(MOVE)
    with blue.session(owner) as session:
        Manual(green, green.directory).follow(approval)
        Manual(blue, blue.directory).follow(deletion)
        rows = session.execute("TABLE invoices").fetchall()
    assert blue.is_deleted()
    assert rows == [(1,)]
    assert green.owner_credentials() == owner
    assert green.credentials_of("reader") == reader
    assert has_access(blue, owner)


def test_moving_back_after_a_rotation_reports_no_failure(production, add_cluster):
    blue = production
    blue.create_ready_login()
    green = add_cluster()
    copy_to(green, blue)
    _, approval, _ = commands(MOVE)
    Manual(green, green.directory).follow(approval)
    blue.settle()
    blue.settle_login()
    blue.wait(3600)
    for account in (Account(green), Account(green, "reader")):
        account.annotate(rotate_now="leak")

    adoption = run_cli(blue, *approval.split()[2:])
    blue.sync()
    tenant = blue.ready()
    blue.settle()
    blue.sync_login()
    login = blue.status_of("reader")
    blue.settle_login()

    assert adoption.code == 0
    assert tenant["reason"] == "Reconciling"
    assert login.reason in ("Reconciling", "Ready")
    assert blue.secret()["password"] == green.secret()["password"]
    assert blue.credentials_of("reader") == green.credentials_of("reader")
