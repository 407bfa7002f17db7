"""PostgreSQLLogin lifecycle and validation on a real API server."""

import json
import uuid
from typing import Any

import psycopg
import pytest
import yaml

from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks_demo.servers.postgres import Credentials
from tests.e2e.apiserver.refusals import refusals, rules
from tests.support.cluster.operation import Operation
from tests.support.cluster.tenants import API, KEYS, create_ready_tenant, log_in, login
from tests.support.docs.pages import DOCS, ROOT, commands, fenced, section
from tests.support.server.process import until
from tests.support.tables import rows
from tests.support.tools.programs import program

AGAIN = "restore the previous value, or create another PostgreSQLLogin"
IMMUTABLE = {
    "tenantRef": f"spec.tenantRef is immutable: {AGAIN}",
    "loginRole": f"spec.loginRole is immutable once the credential exists: {AGAIN}",
    "credential.secretName": (
        "spec.credential.secretName is immutable once the credential exists (it defaults to"
        f" <name>-login): {AGAIN}"
    ),
}
TOO_LONG = (
    "metadata.name must have at most 247 characters"
    " (<name>-login is the name of the ExternalSecret)"
)
UNPAIRED = (
    "spec.grants is required with access Custom, and not allowed otherwise: set both, or neither"
)
SYSTEM_SCHEMA = "system schemas are not allowed: remove the entry"
ALL_AND_SOME = "allTables is not allowed with listed tables: remove either"
NO_TABLES = (
    "an entry has neither tables nor allTables: list its tables, or set tables: [] for none, or"
    " allTables: true for the whole schema"
)
NEEDS_CUSTOM = "spec.{} requires access Custom: set that, or remove the list"
LISTS = {
    "functionGrants": [{"schema": "public", "functions": ["f"]}],
    "columnGrants": [{"schema": "public", "table": "t", "columns": ["c"]}],
}


@pytest.fixture(scope="module")
def in_use(shared: Operation) -> Manifest:
    """A login that is Ready."""
    wanted = login(create_ready_tenant(shared))
    shared.administrator.apply(wanted)
    return shared.await_ready("pglogin", manifests.name(wanted), "team-a")


def test_login_is_created_updated_and_deleted(shared: Operation) -> None:
    admin = shared.administrator
    tenant = create_ready_tenant(shared)
    wanted = login(tenant)
    name = manifests.name(wanted)
    database = manifests.name(tenant)
    admin.apply(wanted)
    found = shared.await_ready("pglogin", name, "team-a")
    assert log_in(shared, found) == (f"{database}_{database}_reader", database)
    assert shared.secret("team-a", f"{name}-login").keys() == KEYS
    admin.apply(login(tenant, access="ReadWrite"))
    until(lambda: shared.get("pglogin", name, "team-a")["status"]["access"] == "ReadWrite")
    line = admin.kubectl("get", "pglogin", name, "-n", "team-a", "--no-headers").split()
    assert line[:-1] == [name, database, "ReadWrite", "Ready", f"{name}-login", "True"]
    selector = f"--field-selector=spec.tenantRef={database}"
    printed = admin.kubectl("get", "pglogin", "-n", "team-a", selector, "-o", "name")
    assert printed.split() == [f"postgresqllogin.database.ddupan.top/{name}"]
    admin.kubectl("delete", "pglogin", name, "-n", "team-a", "--timeout=60s")
    roles = "SELECT true FROM pg_roles WHERE rolname = %s"
    assert shared.installation.postgres.sql(roles, [found["status"]["loginRole"]]) == []
    secret = ("get", "secret", f"{name}-login", "-n", "team-a", "--ignore-not-found", "-o", "name")
    until(lambda: admin.kubectl(*secret) == "")


def test_idle_login_causes_no_status_writes(shared: Operation, in_use: Manifest) -> None:
    """A status that the API server prunes or defaults would be rewritten on every sync."""
    named = ("pglogin", manifests.name(in_use), "team-a")

    def resync() -> Manifest:
        for _ in range(2):
            shared.trigger_sync(*named)
        found: Manifest = shared.get(*named)["status"]
        return found

    before = resync()
    writes = shared.status_writes()
    after = resync()
    assert after == before
    assert shared.status_writes() == writes


def test_login_created_before_its_tenant_becomes_ready(shared: Operation) -> None:
    late = create_ready_tenant(shared)
    name = f"{manifests.name(late)}x"
    early = login({"metadata": {"name": name, "namespace": "team-a"}})
    shared.administrator.apply(early)
    until(lambda: "status" in shared.get("pglogin", manifests.name(early), "team-a"))
    meta = {"name": name, "namespace": "team-a"}
    shared.administrator.apply(
        {"apiVersion": API, "kind": "PostgreSQLTenant", "metadata": meta, "spec": late["spec"]}
    )
    shared.await_ready("pglogin", manifests.name(early), "team-a")


@pytest.mark.parametrize(
    ("spec", "field"),
    [
        ({"tenantRef": "another"}, "tenantRef"),
        ({"loginRole": "another"}, "loginRole"),
        ({"credential": {"secretName": "another"}}, "credential.secretName"),
    ],
    ids=IMMUTABLE,
)
def test_ready_login_rejects_immutable_field_changes(
    shared: Operation, in_use: Manifest, spec: dict[str, Any], field: str
) -> None:
    changed = {
        "apiVersion": API,
        "kind": "PostgreSQLLogin",
        "metadata": {"name": manifests.name(in_use), "namespace": "team-a"},
        "spec": in_use["spec"] | spec,
    }
    assert refusals(shared, changed) == [f"spec.{field}: Invalid value: {IMMUTABLE[field]}"]


def test_grants_are_validated_and_applied(shared: Operation) -> None:
    tenant = create_ready_tenant(shared)
    grants = [{"schema": "public", "tables": ['É "1"']}]
    for spec, message in (
        ({"access": "Custom"}, UNPAIRED),
        ({"grants": grants}, UNPAIRED),
        ({"access": "Custom", "grants": [{"schema": "pg_catalog"}]}, SYSTEM_SCHEMA),
        ({"access": "Custom", "grants": [{"schema": "a\0"}]}, r"should match '^[^\x00]*$'"),
        ({"access": "Custom", "grants": [grants[0] | {"allTables": True}]}, ALL_AND_SOME),
        *(({name: entries}, NEEDS_CUSTOM.format(name)) for name, entries in LISTS.items()),
        *(
            ({"access": "Custom", "grants": grants, name: [one | {"schema": "pg_"}]}, SYSTEM_SCHEMA)
            for name, (one,) in LISTS.items()
        ),
    ):
        (refusal,) = refusals(shared, login(tenant, **spec))
        assert refusal.endswith(message)
    wanted = login(tenant, access="Custom", grants=grants, **LISTS)
    shared.administrator.apply(wanted)
    found = shared.await_ready("pglogin", manifests.name(wanted), "team-a")
    assert found["status"]["access"] == "Custom"
    assert manifests.condition(found, "PrivilegesMatch")["message"].endswith(
        '."É ""1"""; table "public"."t"; function "public"."f"'
    )


def test_all_tables_is_never_null_but_allows_a_list_without_names(shared: Operation) -> None:
    def create(**fields: object) -> dict[str, str]:
        tenant = {"metadata": {"name": "none", "namespace": "team-a"}}
        wanted = login(tenant, access="Custom", grants=[{"schema": "a", **fields}])
        return {"stdin": yaml.safe_dump(wanted)}

    admin, command = shared.administrator, ("create", "--dry-run=server", "-f", "-")
    assert "allTables: Unsupported value" in admin.is_refused(*command, **create(allTables=None))
    for tables in ([], None):
        assert "created" in admin.kubectl(*command, **create(allTables=True, tables=tables))
    for fields in ({}, {"tables": None}, {"tables": ["t"]}):
        assert "created" in admin.kubectl(*command, **create(allTables=False, **fields))


APPLY, CREATE = "kubectl apply -f $FILE", "kubectl create -f $FILE"
KUSTOMIZE = "kubectl apply -k $DIR"
SERVER_SIDE = f"{APPLY} --server-side"
HELM = "$HELM upgrade --install $NAME $DIR -n team-a"
HELM_CLIENT_SIDE = f"{HELM} --server-side=false"
NULL, LISTED, REFUSED = "InvalidSpec", "a list", "a refusal"

ROUTES = {
    "client-side-create": (None, APPLY, NULL),
    "client-side-update": (APPLY, APPLY, REFUSED),
    "kustomize-create": (None, KUSTOMIZE, NULL),
    "kustomize-update": (KUSTOMIZE, KUSTOMIZE, REFUSED),
    "server-side": (SERVER_SIDE, SERVER_SIDE, REFUSED),
    "helm": (HELM, HELM, REFUSED),
    "create": (None, CREATE, NULL),
    "helm-client-side-install": (None, HELM_CLIENT_SIDE, NULL),
    "merge-patch": (CREATE, "kubectl patch -f $FILE --type=merge --patch-file=$FILE", REFUSED),
    "helm-client-side-upgrade": (HELM_CLIENT_SIDE, HELM_CLIENT_SIDE, REFUSED),
    "helm-safe-template": (HELM_CLIENT_SIDE, HELM_CLIENT_SIDE, LISTED),
}
"""The command that first lists a table, if any; the one that sends the null; and the outcome."""


@pytest.fixture(scope="module")
def tenant_with_table(shared: Operation) -> Manifest:
    tenant = create_ready_tenant(shared)
    name = manifests.name(tenant)
    shared.installation.postgres.sql(f"SET ROLE {name}; CREATE TABLE pay ()", database=name)
    return tenant


def can_read(shared: Operation, name: str) -> bool:
    secret = shared.secret("team-a", f"{name}-login")
    role = Credentials(secret["username"], secret["password"])
    try:
        shared.installation.postgres.sql("TABLE pay", login=role, database=secret["database"])
    except psycopg.errors.InsufficientPrivilege:
        return False
    return True


@pytest.mark.parametrize("route", ROUTES)
def test_outcome_of_a_null_on_each_route(shared, tenant_with_table, tmp_path, route) -> None:
    (first, then, outcome), admin = ROUTES[route], shared.administrator
    (file := tmp_path / "templates" / "login.yaml").parent.mkdir()
    (tmp_path / "Chart.yaml").write_text("{apiVersion: v2, name: login, version: 1.0.0}")
    (tmp_path / "kustomization.yaml").write_text("resources: [templates/login.yaml]")
    wanted = login(tenant_with_table, access="Custom", grants="GRANTS")
    wanted["metadata"]["name"] = route
    (safe,) = fenced(section(DOCS / "guides/logins.md", "Keep an empty list empty"), "text")

    def send(command: str, tables: str) -> None:
        values = f"tables: {tables}\n"
        grants = safe.text if outcome == LISTED else f"grants:\n- schema: public\n  {values}"
        file.write_text(
            yaml.safe_dump(wanted).replace("grants: GRANTS", grants.replace("\n", "\n  ").rstrip())
        )
        (tmp_path / "values.yaml").write_text(values)
        variables = f"FILE={file} DIR={tmp_path} NAME={route} HELM={program('helm')}"
        output = admin.run_shell(variables, f"{command} 2>&1 || true")
        assert (NO_TABLES in output) == (outcome == REFUSED and not tables), output
        if outcome != NULL:
            shared.await_ready("pglogin", route, "team-a")  # kubectl awaits this generation

    def ready_reason() -> object:
        return manifests.condition(shared.get("pglogin", route, "team-a"), "Ready").get("reason")

    if first:
        send(first, "[pay]")
        assert can_read(shared, route)
    send(then, "")
    if outcome == NULL:
        until(lambda: ready_reason() == "InvalidSpec")
    else:
        assert can_read(shared, route) == (outcome == REFUSED)
    admin.kubectl("delete", "pglogin", route, "-n", "team-a", "--wait=false")


OMITTED, WRITABLE = {"schema": "a"}, {"schema": "a", "access": "ReadWrite"}
TRANSITIONS = {
    "unchanged": ([OMITTED], [OMITTED], True),
    "another entry is added": ([OMITTED], [{"schema": "b", "tables": []}, OMITTED], True),
    "less access": ([WRITABLE], [OMITTED], True),
    "an unchanged null": ([OMITTED | {"tables": None}], [OMITTED | {"tables": None}], True),
    "made explicit": ([OMITTED], [OMITTED | {"allTables": True}], True),
    "more access": ([OMITTED], [WRITABLE], False),
    "another schema": ([OMITTED], [{"schema": "b"}], False),
    "the tables are lost": ([OMITTED | {"tables": ["t"]}], [OMITTED], False),
    "allTables is lost": ([OMITTED | {"allTables": False}], [OMITTED], False),
    "the null is lost": ([WRITABLE | {"tables": None}], [OMITTED], False),
    "from a level": (None, [OMITTED], False),
}


@rows(("before", "after", "is_accepted"), TRANSITIONS)
def test_update_cannot_open_a_schema_by_omission(shared, before, after, is_accepted) -> None:
    admin = shared.administrator
    name = f"t{uuid.uuid4().hex[:10]}"
    spec = {"access": "Custom", "grants": before} if before else {}
    stored = login({"metadata": {"name": name, "namespace": "team-a"}}, **spec)
    target = ("pglogin", manifests.name(stored), "-n", "team-a")
    admin.kubectl("create", "-f", "-", stdin=yaml.safe_dump(stored))
    until(lambda: "status" in shared.get(*target[:2], "team-a"))

    change = {
        "op": "replace",
        "path": "/spec",
        "value": {"tenantRef": name, "access": "Custom", "grants": after},
    }
    patch = ("patch", *target, "--type=json", "-p", json.dumps([change]))
    if is_accepted:
        admin.kubectl(*patch)
    else:
        assert NO_TABLES in admin.is_refused(*patch)

    (query,) = commands("Entries without tables", ROOT / "CHANGELOG.md")
    entries = shared.get(*target[:2], "team-a")["spec"].get("grants", ())
    is_implicit = any(each.get("tables") is None and "allTables" not in each for each in entries)
    assert (f"team-a/{target[1]}" in admin.run_shell(query).split()) == is_implicit
    admin.kubectl("delete", *target, "--timeout=60s")


def test_crd_has_expected_validation_rules() -> None:
    assert set(rules("postgresqllogins")) == {
        *IMMUTABLE.values(),
        TOO_LONG,
        UNPAIRED,
        SYSTEM_SCHEMA,
        ALL_AND_SOME,
        NO_TABLES,
        *map(NEEDS_CUSTOM.format, LISTS),
    }
