"""Metacontroller configuration: parents, children, hooks and webhook settings."""

import re
from typing import Any

import pytest

from hooks.ingestion.hooks import IngestionHooks
from hooks.initsql.hooks import InitSqlHooks
from hooks.instance.hooks import InstanceHooks
from hooks.login.hooks import LoginHooks
from hooks.tenant.hooks import TenantHooks
from tests.support.docs.pages import ROOT, pages, text
from tests.support.manifests.contracts import CONTRACTS
from tests.support.manifests.files import BASE, COMPONENTS, Manifest, load

FILES = [
    *sorted(BASE.glob("compositecontroller-*.yaml")),
    *sorted(COMPONENTS.glob("*/*controller-*.yaml")),
]
CONTROLLERS = {o["metadata"]["name"]: o for o in load(*FILES)}
INSTANCES, TENANTS, LOGINS = (
    "postgresqlinstances.database.ddupan.top",
    "postgresqltenants.database.ddupan.top",
    "postgresqllogins.database.ddupan.top",
)
INGESTIONS = "druidingestions.druid.apache.org"
INIT_SQL = "init-sql.database.ddupan.top"
HOOKS = {
    INSTANCES: {"sync": "/instance/sync", "finalize": "/instance/finalize"},
    TENANTS: {
        "sync": "/tenant/sync",
        "finalize": "/tenant/finalize",
        "customize": "/tenant/customize",
    },
    LOGINS: {
        "sync": "/login/sync",
        "finalize": "/login/finalize",
        "customize": "/login/customize",
    },
    INGESTIONS: {
        "sync": "/ingestion/sync",
        "finalize": "/ingestion/finalize",
        "customize": "/ingestion/customize",
    },
    # Deleting a database cluster must not depend on the hooks.
    INIT_SQL: {"sync": "/initsql/sync", "customize": "/initsql/customize"},
}

ANSWERED_BY: dict[str, Any] = {
    INSTANCES: InstanceHooks,
    TENANTS: TenantHooks,
    LOGINS: LoginHooks,
    INGESTIONS: IngestionHooks,
    INIT_SQL: InitSqlHooks,
}


CALLED = {
    INSTANCES: ("postgresqlinstances", True, 60),
    TENANTS: ("postgresqltenants", True, 36000),
    LOGINS: ("postgresqllogins", True, 36000),
    INGESTIONS: ("druidingestions", False, 60),  # its status update triggers the submission
    INIT_SQL: ("postgresclusters", False, 60),
}
"""The parent resource, ignoreStatusChanges and resyncPeriodSeconds of each controller."""


def parent(name: str) -> Manifest:
    spec = CONTROLLERS[name]["spec"]
    found: Manifest = spec.get("parentResource") or spec["resources"][0]
    return found


@pytest.mark.parametrize("name", HOOKS)
def test_all_hooks_use_same_webhook_settings(name: str) -> None:
    assert CONTROLLERS[name]["spec"]["hooks"] == {
        hook: {
            "version": "v2",
            "webhook": {
                "service": {
                    "name": "database-hooks",
                    "namespace": "database-hooks",
                    "port": 8080,
                    "protocol": "https",
                },
                "path": path,
                "timeout": "30s",
                "authorization": {
                    "type": "Bearer",
                    "secretRef": {
                        "name": "database-hooks-token",
                        "namespace": "database-hooks",
                        "key": "token",
                    },
                },
                # In a Secret rather than inline, so that Metacontroller reads it with the token.
                "caBundle": {
                    "secretRef": {
                        "name": "database-hooks-tls",
                        "namespace": "database-hooks",
                        "key": "ca.crt",
                    },
                },
            },
        }
        for hook, path in HOOKS[name].items()
    }


@pytest.mark.parametrize("name", HOOKS)
def test_controller_has_expected_parent_and_resync_settings(name: str) -> None:
    spec = CONTROLLERS[name]["spec"]
    served = parent(name)
    quiet = served.get("ignoreStatusChanges", False)
    assert (served["resource"], quiet, spec["resyncPeriodSeconds"]) == CALLED[name]
    assert spec.get("generateSelector", False) is ("parentResource" in spec)


@pytest.mark.parametrize("name", [TENANTS, LOGINS])
def test_resync_period_is_no_shorter_than_the_recommended_cache_flush_interval(name):
    manual = "".join(map(text, pages()))
    manual += "".join(map(text, (ROOT / "examples").rglob("*.yaml")))
    (hours,) = set(re.findall(r"--cache-flush-interval=(\d+)h", manual))
    assert CONTROLLERS[name]["spec"]["resyncPeriodSeconds"] >= int(hours) * 3600


def test_init_sql_controller_selects_only_labelled_clusters() -> None:
    """By any of the three label values."""
    (rule,) = parent(INIT_SQL)["labelSelector"]["matchExpressions"]
    assert rule["key"] == "database.ddupan.top/init-sql"
    assert rule["operator"] == "In"
    assert rule["values"] == ["enabled", "composite", "decorator"]


@pytest.mark.parametrize("name", HOOKS)
def test_controller_declares_child_kinds_of_its_hooks(name: str) -> None:
    """An ExternalSecret is updated in place; a Job and its RBAC objects are never updated."""
    spec, hooks = CONTROLLERS[name]["spec"], ANSWERED_BY[name]
    listed = {
        (rule["apiVersion"], rule["resource"], rule["updateStrategy"]["method"])
        for rule in spec.get("childResources", spec.get("attachments"))
    }
    method = "InPlace" if name in (TENANTS, LOGINS) else "OnDelete"
    assert listed == {(version, f"{kind.lower()}s", method) for version, kind in hooks.children}
    assert {path.split("/")[1] for path in HOOKS[name].values()} == {hooks.resource}


def test_only_expected_controllers_are_defined() -> None:
    assert sorted(CONTROLLERS) == sorted(HOOKS)
    assert {o["kind"] for o in CONTROLLERS.values()} == {
        "CompositeController",
        "DecoratorController",
    }


@pytest.mark.parametrize("name", HOOKS)
def test_finalizer_name_fits_length_limit(name: str) -> None:
    """The API server allows 63 characters after the slash."""
    assert len(f"compositecontroller-{name}") <= 63


def test_parent_resources_match_crds() -> None:
    parents = {(parent(name)["apiVersion"], parent(name)["resource"]) for name in HOOKS}
    assert parents == {(f"{c.group}/{c.version}", c.plural) for c in CONTRACTS.values()}
