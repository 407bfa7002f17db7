"""Annotations that look like a mistake cause a warning, and never hold an object."""

import pytest

from hooks.core.instance_options import InstanceOptions
from hooks.core.options import PREFIX
from hooks.shared import manifests
from hooks.tenant.options import TenantOptions
from tests.support.accounts.controller import INSTANCES
from tests.support.builders import merged
from tests.support.deployment_tools import HARMLESS, LABELS, RECREATING


def annotated(annotations):
    return {"metadata": {"annotations": annotations}}


def warning(found):
    return manifests.condition(found, "Warning").get("message")


@pytest.mark.parametrize(("key", "value"), RECREATING + HARMLESS)
def test_only_annotations_that_recreate_an_object_are_reported(key, value):
    options = TenantOptions.of(annotated({key: value}))
    expected = [key] if (key, value) in RECREATING else []
    reported_keys = [each.split()[1] for each in options.warnings]
    assert reported_keys == expected
    assert options.invalid == set()


def test_label_that_recreates_an_object_is_reported():
    (warning,) = TenantOptions.of({"metadata": {"labels": LABELS}}).warnings
    assert warning.startswith("label kustomize.toolkit.fluxcd.io/force makes Flux recreate")


@pytest.mark.variants("exhaustive")
@pytest.mark.parametrize(
    ("key", "value", "message"),
    [
        ("helm.sh/hook", "pre-install", "makes Helm, Flux and Argo CD recreate this object"),
        ("role-settings", "jit: off", f"has no effect: rename it to {PREFIX}role-settings"),
    ],
)
def test_new_objects_are_ready_with_a_warning_until_it_is_removed(env, key, value, message):
    for make, settle, read in (
        (env.make_tenant, env.settle, env.tenant),
        (env.make_login, env.settle_login, env.login_manifest),
    ):
        env.cluster.replace(merged(make(), annotated({key: value})))
        settle()
        found = read()
        assert manifests.condition(found, "Ready")["status"] == "True"
        assert warning(found).startswith(f"annotation {key} {message}")
        env.cluster.replace(merged(found, annotated({key: None})))
        settle()
        assert warning(read()) is None


def test_instance_reports_an_option_without_its_prefix(env):
    env.cluster.replace(merged(env.get(INSTANCES, "shared"), annotated({"max-logins": "2"})))
    response = env.sync_instance()
    assert warning({"status": response.status}) == (
        f"annotation max-logins has no effect: rename it to {PREFIX}max-logins"
    )


def test_namespace_list_without_its_prefix_still_admits_no_new_tenant():
    options = InstanceOptions.of(annotated({"allowed-namespaces": "team-a"}))
    assert len(options.warnings) == 1
    assert options.invalid == {"allowed_namespaces"}
