"""Every status that a hook returns is accepted by its CRD, for any object that the CRD accepts.

A rejected status leaves the object without any. Each seed runs one object through its lifecycle.
"""

import json
from collections.abc import Iterator
from contextlib import suppress

import pytest

from hooks.core.contract import Request
from hooks.core.instance_options import InstanceOptions
from hooks.core.options import PREFIX, Options
from hooks.ingestion.spec.model import ADOPT_ID, LET_GO, TAKE_OVER
from hooks.initsql.spec import FROM, LABEL, MAX_ATTEMPTS, RECORD, SERVED
from hooks.login.spec import LoginOptions
from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks.tenant.options import TenantOptions
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer
from metalocal.cluster.kinds import ApiError, ApiKind
from tests.support.accounts.controller import (
    FINALIZERS,
    GROUP,
    INSTANCES,
    LOGINS,
    NAMESPACE,
    TENANTS,
)
from tests.support.accounts.environment import TenantEnvironment
from tests.support.builders import merged
from tests.support.druid import environment as druid
from tests.support.hook_calls import sync_or_finalize
from tests.support.initsql import builders as initsql
from tests.support.kubernetes import SimulatedApi
from tests.support.manifests.generator import Choices, Generator

OPTION_VALUES = ("", "2", "30d", "*", "UTF8", "a: $(uri)", "team-a/x=5", "lock_timeout=5s")


@pytest.fixture(scope="module")
def env(
    postgres: PostgresServer,
    openbao: OpenBaoServer,
    authority: Authority,
    tmp_path_factory: pytest.TempPathFactory,
) -> Iterator[TenantEnvironment]:
    """An environment with a Ready Instance and a Ready Tenant."""
    with TenantEnvironment(
        postgres, openbao, authority, tmp_path_factory.mktemp("env")
    ) as environment:
        environment.make_instance()
        environment.create_ready_tenant()
        yield environment


def annotations_of(options: type[Options]) -> Choices:
    return {PREFIX + name: OPTION_VALUES for name in options.declared()}


def new(kind: ApiKind, name: str, spec: Manifest) -> Manifest:
    meta = {"name": name, "finalizers": [FINALIZERS[kind.kind]]}
    meta |= {"namespace": NAMESPACE} if kind.namespaced else {}
    return {"apiVersion": GROUP, "kind": kind.kind, "metadata": meta, "spec": spec}


def run_account(
    env: TenantEnvironment, kind: ApiKind, generator: Generator, first: Manifest, choices: Choices
) -> None:
    """Create, edit and delete a Tenant or a login."""
    name = manifests.name(env.cluster.create(first))

    def sync(times: int) -> None:
        for _ in range(times):
            if parent := env.cluster.get(kind, NAMESPACE, name):
                response = env.sync(name, kind=kind)
                assert generator.problems(parent, response.status) == []
                env.project()

    try:
        sync(2)
        with suppress(ApiError):  # an edit of an immutable field
            env.cluster.replace(generator.edited(env.get(kind, name, NAMESPACE), choices))
        sync(1)
        env.cluster.delete(kind, NAMESPACE, name)
        sync(3)
    finally:
        if left := env.cluster.get(kind, NAMESPACE, name):
            env.remove(kind, left)


@pytest.mark.variants("release", keep="0")
@pytest.mark.exhaustive
@pytest.mark.parametrize("seed", range(25))
def test_crd_accepts_tenant_status(env: TenantEnvironment, seed: int) -> None:
    generator = Generator(TENANTS.kind, seed)
    name = f"generated{seed}"
    spec = {"instanceRef": "shared", "database": name, "loginRole": name}
    base = new(TENANTS, name, spec if seed % 4 else {"instanceRef": "shared"})
    choices = {"spec.deletionPolicy": ("Delete", "Retain")}
    first = generator.variant(base, choices, annotations_of(TenantOptions))
    run_account(env, TENANTS, generator, first, choices)


@pytest.mark.variants("release", keep="0")
@pytest.mark.exhaustive
@pytest.mark.parametrize("seed", range(25))
def test_crd_accepts_login_status(env: TenantEnvironment, seed: int) -> None:
    generator = Generator(LOGINS.kind, seed)
    base = new(LOGINS, f"generated{seed}", {"tenantRef": env.name})
    first = generator.variant(base, {}, annotations_of(LoginOptions))
    run_account(env, LOGINS, generator, first, {})


@pytest.mark.variants("exhaustive")
@pytest.mark.parametrize("seed", range(25))
def test_crd_accepts_instance_status(env: TenantEnvironment, seed: int) -> None:
    generator = Generator(INSTANCES.kind, seed)
    spec = env.get(INSTANCES, "shared")["spec"]
    # Either the test's own server, or an address that only the CRD accepts and nothing connects to.
    own = {key: spec["endpoint"][key] for key in ("host", "hostaddr", "port")}
    fixed = own if seed % 5 else {"hostaddr": ":::"}
    choices = {f"spec.endpoint.{key}": [value] for key, value in fixed.items()}
    base = new(INSTANCES, f"generated{seed}", spec)
    first = generator.variant(base, choices, annotations_of(InstanceOptions))
    name = manifests.name(env.cluster.create(first))
    parent = env.get(INSTANCES, name)
    response = env.sync_instance(name)
    assert generator.problems(parent, response.status) == []

    user = None
    with suppress(ApiError):  # the name is too long for a Tenant
        user = env.make_tenant("user", instanceRef=name)
    env.cluster.delete(INSTANCES, None, name)
    parent = env.get(INSTANCES, name)
    controller = {"metadata": {"name": f"{INSTANCES.plural}.database.ddupan.top"}}
    request = Request(parent, finalizing=True, controller=controller)
    status = sync_or_finalize(env.instances, request, env.services()).status
    env.remove(INSTANCES, parent)
    if user:
        env.remove(TENANTS, user)
    assert generator.problems(parent, status) == []


def ingestion_spec(generator: Generator, text: str) -> str:
    """Return an ingestion spec, often with a generated datasource, ID or payload."""
    paths = [("spec", "dataSchema", "dataSource"), ("id",), ("context", "sqlQueryId"), ("type",)]
    for path in (*paths, ("context", "padding")):
        if generator.random.random() < 0.25:
            text = druid.edited(text, *path, value=generator.text({"maxLength": 300_000}))
    return text


@pytest.mark.variants("release", keep="0")
@pytest.mark.exhaustive
@pytest.mark.parametrize("seed", range(100))
def test_crd_accepts_ingestion_status(seed: int) -> None:
    generator = Generator("DruidIngestion", seed)
    samples = {"native-batch": druid.BATCH, "kafka": druid.KAFKA, "sql": druid.SQL}
    type_, text = generator.random.choice(list(samples.items()))
    rules = {"type": "loadForever", "tieredReplicants": {"_default_tier": 1}}
    annotations = {ADOPT_ID: ("other",), TAKE_OVER: ("true",), LET_GO: ("false",)}

    def choices() -> Choices:
        spec = ingestion_spec(generator, text)
        return {
            "spec.ingestion.spec": [spec],
            "spec.ingestion.nativeSpec": [{}, json.loads(spec)],
            "spec.ingestion.rules[]": [rules, rules | {"useDefaultTierForNull": None}],
            "spec.ingestion.compaction": [{"skipOffsetFromLatest": "P1D"}, {"tuningConfig": None}],
        }

    with druid.IngestionEnvironment() as ingestions:
        first = generator.variant(ingestions.make(text, type_), choices(), annotations)
        name = manifests.name(first)
        ingestions.parents.clear()
        ingestions.parents[name] = first

        def sync() -> None:
            for _ in range(2):
                if parent := dict(ingestions.parents.get(name, {})):
                    response = ingestions.sync(name)
                    assert generator.problems(parent, response.status) == []
                    ingestions.wait(90)

        sync()
        for id_ in ingestions.running:
            ingestions.druid.tasks.succeed(id_)
        sync()
        edited = generator.edited(first, choices())
        if not generator.schema.problems(edited, first):
            ingestions.edit(name=name, **edited["spec"])
        sync()
        ingestions.delete(name)
        sync()


@pytest.mark.parametrize("seed", range(60))
def test_crd_accepts_init_sql_cluster_status(seed: int) -> None:
    generator = Generator("PostgresCluster", seed)
    base = initsql.cluster(metadata={"labels": {LABEL: generator.random.choice(SERVED)}})
    annotations = {FROM: ("seed/init.sql",), RECORD: ("seed",), MAX_ATTEMPTS: ("1",)}
    parent = generator.variant(base, {}, annotations)
    source = parent["spec"]["databaseInitSQL"]
    labels = initsql.pod()["metadata"]["labels"]
    config_map = merged(
        initsql.config_map(key=source["key"]), {"metadata": {"name": source["name"]}}
    )
    labels["postgres-operator.crunchydata.com/cluster"] = manifests.name(parent)
    related = (initsql.pod(metadata={"labels": labels}), config_map)
    api = SimulatedApi(config_map)
    children: list[Manifest] = []
    for outcome in ("Failed", "Complete", "Complete"):
        response = initsql.sync(parent, *related, *children, api=api)
        status = parent.get("status", {}) if response.status is None else response.status
        assert generator.problems(parent, status) == []
        parent = merged(parent, {"metadata": {"annotations": dict(response.annotations)}})
        parent["status"] = status
        jobs = (each for each in initsql.created_children(response) if each["kind"] == "Job")
        children = [initsql.ended(each, outcome) for each in jobs]
