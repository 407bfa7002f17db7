"""The changelog's steps, in their order, upgrade each supported release and roll back to it."""

import json
from contextlib import ExitStack, contextmanager
from itertools import product
from secrets import token_hex

import pytest
from psycopg.errors import InsufficientPrivilege

from hooks.core.options import PREFIX
from hooks.shared import manifests
from tests.e2e.apiserver import ingestions, init_sql_objects
from tests.e2e.faults.accounts import TEAM, Account, change_passwords, controller, create_accounts
from tests.support import history
from tests.support.accounts.expiry import FUTURE
from tests.support.cluster import replicas
from tests.support.cluster.operation import Operation
from tests.support.cluster.tenants import login
from tests.support.docs import changelog, writers
from tests.support.docs.pages import ROOT
from tests.support.server.process import until

WITHOUT_LISTINGS = (history.PREVIOUS, history.V0_11_2, history.V0_11_1)
"""The releases whose later upgrade steps list no logins and no ingestions."""
TURNS = 3
"""How often each replica serves alone in a rollout, and how often both serve together."""


def follow(operation, phase, commit):
    """Run the commands of a phase for each release after a commit; return the printed lines."""
    blocks = changelog.commands_of(phase, commit)
    # A grep that finds nothing exits with 1.
    script = "".join(blocks).replace("| grep IdConflict", "| { grep IdConflict || true; }")
    return [
        " ".join(line.split()) for line in operation.administrator.run_shell(script).splitlines()
    ]


def create_logins_without_tables(operation, tenant):
    """Return the line that the changelog's listing should have for each."""
    expected = []
    for name, verb, entry, fix in (
        ("omitted", "create", {}, "allTables: true"),
        ("null", "create", {"tables": None}, "tables: []"),
        ("applied-null", "apply", {"tables": None}, "tables: []"),
    ):
        manifest = login(tenant, access="Custom", grants=[{"schema": "public", **entry}])
        manifest["metadata"]["name"] += f"-{name}"
        operation.administrator.kubectl(verb, "-f", "-", stdin=json.dumps(manifest))
        expected.append(f"{TEAM}/{manifests.name(manifest)} schema public needs {fix}")
    return expected


def submit_ingestions(operation, namespace):
    """Submit a batch and a supervisor, and return the name of the latter."""
    for name in ("native-batch", "supervisor"):
        ingestion = ingestions.sample(name)
        ingestion["metadata"]["namespace"] = namespace
        ingestions.submitted(operation, ingestion)
    return manifests.name(ingestion)


def create_custom_reader(operation, owner):
    """Create the writers' table, and a login whose spec only lets it read that."""
    with writers.connect(owner.values(), operation.installation.postgres.ca_file) as connection:
        connection.execute(writers.TABLE)
    grants = [{"schema": "public", "tables": ["writes"]}]
    manifest = login(owner.found, access="Custom", grants=grants)
    manifest["metadata"]["name"] += "-custom"
    operation.administrator.apply(manifest)
    return Account(operation, operation.await_ready("pglogin", manifests.name(manifest), TEAM))


def grant_writes_by_hand(cluster, owner, account):
    role = account.found["status"]["loginRole"]
    with writers.connect(owner.values(), cluster.postgres.ca_file) as connection:
        connection.execute(f'GRANT INSERT ON writes TO "{role}"')
        connection.execute(f'GRANT USAGE ON writes_id_seq TO "{role}"')


@contextmanager
def writing(cluster, account):
    """Yield an application that is almost always in a transaction."""
    writer = writers.Writer(account.values(), cluster.postgres.ca_file, transaction_seconds=1)
    writer.start()
    try:
        writer.await_write()
        yield writer
    finally:
        writer.stop()


def stored_writes(cluster, application):
    with writers.connect(application.secret, cluster.postgres.ca_file) as connection:
        return {token for (token,) in connection.execute("SELECT token FROM writes")}


def assert_no_transaction_is_lost(cluster, application, granted_by_hand):
    """The manual grant has been revoked, which refuses new transactions but ends none."""
    application.await_write()
    application.stop()
    granted_by_hand.stop()
    assert application.errors == set()
    assert granted_by_hand.errors == {InsufficientPrivilege}
    stored = stored_writes(cluster, application)
    assert stored == {*application.acknowledged, *granted_by_hand.acknowledged}


def assert_listed_before_the_upgrade(operation, commit, account, namespace, supervisor):
    """A user gets the listings of the later releases, and no others."""
    is_oldest = commit == history.OLDEST
    account.annotate(f"{PREFIX}rotate-now=mistake")
    listed = follow(operation, "Before the upgrade", commit)
    mistake = f"PostgreSQLTenant {TEAM} {account.target[1]} mistake"
    names = {line.split()[1] for line in listed if line.startswith(f"{namespace} ")}
    assert [line for line in listed if line.startswith("PostgreSQL")] == [mistake] * is_oldest
    assert ("labelled" in names) == is_oldest
    assert (supervisor in names) == (commit not in WITHOUT_LISTINGS)
    account.annotate(f"{PREFIX}rotate-now-")


@pytest.mark.parametrize("commit", history.UPGRADED)
def test_changelog_steps_upgrade_and_roll_back(cluster, commit, tmp_path):
    admin = cluster.administrator
    history.export(commit, tmp_path, "hooks")
    admin.apply(init_sql_objects.kinds(managed=False))
    admin.await_crds()
    namespace = f"druid-{commit}"
    is_recent = commit in WITHOUT_LISTINGS
    with ExitStack() as stack:
        with controller(cluster, tmp_path) as operation:
            accounts = create_accounts(operation)
            change_passwords(accounts)
            accounts[0].annotate(f"{PREFIX}rotate-now-")
            accounts.append(create_custom_reader(operation, accounts[0]))
            application = stack.enter_context(writing(cluster, accounts[0]))
            implicit = create_logins_without_tables(operation, accounts[0].found)
            druid = stack.enter_context(
                ingestions.druid(operation, namespace, seconds=0, tls=False)
            )
            supervisor = submit_ingestions(operation, namespace)
            labelled = init_sql_objects.postgres_cluster("labelled", managed=False)
            labelled["metadata"] |= {
                "namespace": namespace,
                "labels": {f"{PREFIX}init-sql": "composite"},
            }
            admin.apply(labelled)
            secured = follow(operation, "Security first", commit)
            assert is_recent or set(implicit) <= set(secured)
        before = [each.values() for each in accounts]
        submitted = [each.id for each in druid.submissions]
        if commit == history.OLDEST:  # the sample is a schedule, which gets failOnEmptyInsert
            submitted.append(submitted[-1])
        assert_listed_before_the_upgrade(operation, commit, accounts[0], namespace, supervisor)
        grant_writes_by_hand(cluster, accounts[0], accounts[-1])
        granted_by_hand = stack.enter_context(writing(cluster, accounts[-1]))

        for source in (ROOT, tmp_path, ROOT):
            with controller(cluster, source) as operation:
                for account in accounts:
                    account.operation = operation
                    account.sync_until("Ready")
                assert [each.values() for each in accounts] == before
                operation.trigger_sync("druidin", supervisor, namespace)
                assert [each.id for each in druid.submissions] == submitted
                if source == ROOT:
                    after = follow(operation, "After the upgrade", commit)
                    ready = f"{namespace}/{supervisor} Ready=True: the spec is valid"
                    assert is_recent or ready in after
                    assert follow(operation, "For a rollback", commit) == []
        assert_no_transaction_is_lost(cluster, application, granted_by_hand)


def create_writing_login(operation, owner, suffix):
    manifest = login(owner.found, access="ReadWrite")
    manifest["metadata"]["name"] += f"-{suffix}"
    operation.administrator.apply(manifest)
    return Account(operation, operation.await_ready("pglogin", manifests.name(manifest), TEAM))


def serve_with(cluster, serving, accounts):
    """Sync all objects at once, until each replica has synced each, and wait until they are Ready.

    That includes the Instance, whose sync closes the logins that it finds deleted.
    """
    admin = cluster.administrator
    objects = [*(each.found for each in accounts), admin.get("pginstance", "shared")]
    targets = [f"{each['kind']}/{manifests.name(each)}" for each in objects]
    pairs = list(product(serving, objects))

    def count_syncs():
        return [Operation(cluster, replica).syncs(found) for replica, found in pairs]

    def has_synced_each():
        admin.kubectl("annotate", *targets, "-n", TEAM, "--overwrite", f"resync={token_hex(4)}")
        return all(now > earlier for now, earlier in zip(count_syncs(), before, strict=True))

    before = count_syncs()
    until(has_synced_each)
    is_ready = '--for=jsonpath={.status.conditions[?(@.type=="Ready")].reason}=Ready'
    admin.kubectl("wait", *targets, "-n", TEAM, is_ready, "--timeout=60s")


@pytest.mark.parametrize("commit", [history.PREVIOUS, history.OLDEST])
def test_old_and_new_replica_serve_without_disturbing_applications(cluster, commit, tmp_path):
    admin = cluster.administrator
    previous = tmp_path / "previous"
    previous.mkdir()
    history.export(commit, previous, "hooks")
    with (
        replicas.running(cluster, tmp_path, sources=(previous, ROOT)) as service,
        ExitStack() as stack,
    ):
        old, new = service.replicas
        service.route_to(old)
        operation = Operation(cluster, old)
        accounts = owner, _ = create_accounts(operation)
        accounts.append(create_custom_reader(operation, owner))
        accounts.append(create_writing_login(operation, owner, "rotated"))
        change_passwords([owner, accounts[-1]])
        busy = [owner, accounts[-1]]
        applications = [stack.enter_context(writing(cluster, each)) for each in busy]
        before = [each.values() for each in accounts]
        namesake = create_writing_login(operation, owner, "namesake")

        for turn, serving in enumerate([(new,), (old,), (old, new)] * TURNS):
            service.route_to(*serving)
            serve_with(cluster, serving, [*accounts, namesake])
            writers.connect(namesake.values(), cluster.postgres.ca_file).close()
            # Each replica deletes a login of the other, and creates some for the other to sync.
            admin.kubectl("delete", *namesake.target, "-n", TEAM)
            namesake = create_writing_login(operation, owner, "namesake")
            added = create_writing_login(operation, owner, f"turn-{turn}")
            accounts.append(added)
            before.append(added.values())
            applications.append(stack.enter_context(writing(cluster, added)))
        service.route_to(new)
        serve_with(cluster, [new], [*accounts, namesake])
        for application in applications:
            application.await_write()

    assert [each.values() for each in accounts] == before
    assert [each.errors for each in applications] == [set()] * len(applications)
    acknowledged = {token for each in applications for token in each.acknowledged}
    assert stored_writes(cluster, applications[0]) == acknowledged
    for account in [*accounts, namesake]:
        writers.connect(account.values(), cluster.postgres.ca_file).close()


def test_listings_after_0_11_2_name_only_the_objects_that_they_concern(cluster):
    admin = cluster.administrator
    namespace = "listed"
    admin.kubectl("create", "namespace", namespace)
    admin.await_service_account(namespace)
    for name, path, key, argument in (
        ("concerned", '"$user", public', "jdbc-uri", "password => 'a'"),
        ("other", '"app, public"', "uri", "a"),
    ):
        metadata = {"name": name, "namespace": namespace}
        annotations = {f"{PREFIX}role-settings": f"jit: off\nsearch_path: {path}\n"}
        account = {"metadata": metadata | {"annotations": annotations}, "spec": {"tenantRef": "a"}}
        variable = {"name": "URL", "valueFrom": {"secretKeyRef": {"name": "a", "key": key}}}
        pod = {"containers": [{"name": "a", "image": "a", "env": [variable]}]}
        ingestion = ingestions.sample("sql") | {"metadata": metadata}
        query = f"INSERT INTO a SELECT * FROM TABLE(http({argument})) PARTITIONED BY ALL"  # noqa: S608
        ingestion["spec"]["ingestion"] = {"type": "sql", "spec": json.dumps({"query": query})}
        admin.apply(
            {"apiVersion": f"{PREFIX}v1alpha1", "kind": "PostgreSQLLogin", **account},
            {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": pod},
            ingestion,
        )

    phases = ("Security first", "Before the upgrade")
    listed = [line for each in phases for line in follow(cluster, each, history.V0_11_2)]
    admin.kubectl("delete", "pglogin,druidin,pod", "--all", "-n", namespace, "--wait=false")

    names = [word for line in listed for word in line.split() if word.startswith("listed/")]
    assert names == ["listed/concerned"] * 3


def test_listings_after_0_12_0_name_only_the_objects_that_they_concern(cluster):
    admin = cluster.administrator
    namespace = "expiring"
    admin.kubectl("create", "namespace", namespace)
    for name, key in (("expiring", f"{PREFIX}expires-at"), ("other", "note")):
        metadata = {"name": name, "namespace": namespace, "annotations": {key: FUTURE}}
        account = {"metadata": metadata, "spec": {"tenantRef": "a"}}
        admin.apply({"apiVersion": f"{PREFIX}v1alpha1", "kind": "PostgreSQLLogin", **account})
    for name, document in {
        "parameters": {"parameters": []},
        "quoted": {"query": 'http(password => "a")'},
        "console": {"maxParseExceptions": 2147483647},
        "hadoop": {"type": "multi"},
        "other": {"query": "http(password => 'a')"},
    }.items():
        ingestion = ingestions.sample("sql") | {"metadata": {"name": name, "namespace": namespace}}
        ingestion["spec"]["ingestion"] = {"type": "sql", "spec": json.dumps(document)}
        admin.apply(ingestion)

    phases = ("Security first", "Before the upgrade", "For a rollback")
    listed = [line for each in phases for line in follow(cluster, each, history.PREVIOUS)]
    admin.kubectl("delete", "pglogin,druidin", "--all", "-n", namespace, "--wait=false")

    names = [line.partition("/")[2] for line in listed if line.startswith(f"{namespace}/")]
    assert names == ["console", "hadoop", "parameters", "quoted", "expiring", f"expiring {FUTURE}"]
