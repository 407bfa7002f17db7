"""A new Tenant that needs an unavailable extension is refused after reading only its server."""

import pytest

from hooks.shared import manifests
from metalocal.http_server import Fault
from tests.support.accounts.controller import NAMESPACE, TENANTS
from tests.support.kubernetes import secret
from tests.support.results import Status

FIX = "remove it, or have its package installed there"
MISSING = Status(
    "InvalidSpec", f"spec.extensions: nonesuch cannot be installed on this server: {FIX}"
)


@pytest.fixture
def refused(env):
    env.make_tenant(extensions=["nonesuch"])
    env.sync()
    assert env.status() == MISSING
    return env


def test_refusal_reads_neither_the_secret_nor_the_external_secret(refused):
    faults = [Fault(path=path, status=500) for path in ("/secrets/shared-t", "/externalsecrets/")]
    refused.api.faults.extend(faults)
    try:
        refused.sync()
        assert refused.api.faults == faults
    finally:
        refused.api.faults.clear()
    assert refused.status() == MISSING
    assert refused.resources() == {TENANTS.kind}


def test_secret_that_was_created_meanwhile_is_not_taken_over(refused):
    refused.cluster.create(secret(NAMESPACE, refused.target, {"token": b"theirs"}))
    refused.edit(extensions=[])
    refused.settle()
    assert refused.status().reason == "Conflict"
    assert refused.resources() == {TENANTS.kind, "Secret"}


def test_credential_that_was_stored_meanwhile_is_not_taken_over(refused):
    refused.put(username="theirs", password="theirs")
    refused.edit(extensions=[])
    refused.settle()
    assert refused.status().reason == "Conflict"
    assert refused.resources() == {TENANTS.kind, "credential"}


def test_tenant_that_is_deleted_while_its_corrected_spec_is_synced_gets_no_row(refused):
    def delete_before_locking(services):
        administer = services.postgres.administer

        def delayed(*arguments):
            refused.remove(TENANTS, refused.tenant())
            return administer(*arguments)

        services.postgres.administer = delayed
        return services

    refused.edit(extensions=["hstore"])
    refused.sync(wrap=delete_before_locking)
    assert refused.resources() == set()


def test_registered_tenant_without_status_or_child_still_gets_a_new_password(env):
    env.create_ready_tenant()
    env.orphan_secret()
    env.edit(extensions=["nonesuch"])
    env.lose_status()
    env.annotate(rotate_now="leaked")
    before = env.owner_credentials()
    env.sync()
    assert env.status() == MISSING
    assert env.owner_credentials().password != before.password


def test_invalid_annotation_is_reported_before_the_extension(env):
    env.make_tenant(extensions=["nonesuch"])
    env.annotate(rotate_every="often")
    env.sync()
    assert "annotation is invalid" in manifests.condition(env.tenant(), "Ready")["message"]
