"""Requests forged with the hook token have no effect: the API server is authoritative."""

import uuid

import pytest

from metalocal.cluster.kinds import SECRET
from tests.support.accounts.controller import INSTANCES
from tests.support.demo import DemoEnvironment, tenant
from tests.support.listener import Listener
from tests.support.server.forged_requests import changed, post, request_for

pytestmark = pytest.mark.servers


def test_admin_password_is_not_sent_to_forged_endpoint(
    shared_env: DemoEnvironment,
) -> None:
    shared = shared_env.get(INSTANCES, None, "shared")
    with Listener() as theirs:
        endpoint = shared["spec"]["endpoint"] | {"port": theirs.port, "sslMode": "disable"}
        response = post(
            shared_env, "instance/sync", request_for(changed(shared, spec={"endpoint": endpoint}))
        )
        assert response.status_code == 200
        assert theirs.seen == []


def test_forged_instance_opens_no_connection(shared_env: DemoEnvironment) -> None:
    shared = shared_env.get(INSTANCES, None, "shared")
    with Listener() as theirs:
        endpoint = shared["spec"]["endpoint"] | {"port": theirs.port, "sslMode": "disable"}
        forged = changed(shared, metadata={"name": "made-up"}, spec={"endpoint": endpoint})
        response = post(shared_env, "instance/sync", request_for(forged))
        assert response.status_code == 200
        assert theirs.seen == []


def test_forged_finalize_does_not_delete_live_tenant(
    shared_env: DemoEnvironment,
) -> None:
    shared_env.apply(tenant("alive"))
    forged = changed(
        shared_env.tenant("alive"),
        metadata={"deletionTimestamp": "2026-01-01T00:00:00Z"},
        spec={"deletionPolicy": "Delete"},
        status={"phase": "Deleting"},
    )
    for _ in range(3):
        response = post(shared_env, "tenant/finalize", request_for(forged, finalizing=True))
        assert response.status_code == 200
    assert shared_env.log_in("alive") == ("alive", "alive")


def test_forged_tenant_is_not_provisioned(shared_env: DemoEnvironment) -> None:
    shared_env.apply(tenant("model"))
    forged = changed(
        shared_env.tenant("model"),
        metadata={"name": "phantom", "uid": str(uuid.uuid4())},
        status={},
    )
    forged["spec"] |= {"database": "phantom", "loginRole": "phantom"}
    response = post(shared_env, "tenant/sync", request_for(forged)).json()
    assert response["children"] == []
    assert shared_env.catalog("phantom") == {"databases": 0, "roles": 0, "rows": 0}


def test_response_does_not_reveal_secret_existence_in_another_namespace(
    shared_env: DemoEnvironment,
) -> None:
    shared_env.sandbox.cluster.apply(
        {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "team-b"}}
    )
    shared_env.sandbox.cluster.apply(
        {
            "apiVersion": SECRET.api_version,
            "kind": "Secret",
            "metadata": {"name": "theirs", "namespace": "team-b"},
            "data": {"username": "eA==", "password": "eA=="},
        }
    )
    shared_env.apply(tenant("curious"))
    responses = {
        post(
            shared_env,
            "tenant/sync",
            request_for(
                changed(
                    shared_env.tenant("curious"),
                    metadata={"namespace": "team-b"},
                    spec={"credential": {"secretName": name}},
                )
            ),
        ).text
        for name in ("theirs", "absent")
    }
    assert len(responses) == 1


def test_decorator_request_to_tenant_path_is_rejected(shared_env: DemoEnvironment) -> None:
    shared_env.sandbox.cluster.apply(tenant("misled"))
    parent = shared_env.tenant("misled")
    response = post(shared_env, "tenant/sync", request_for(parent, object=parent, attachments={}))
    assert response.status_code == 400
    assert shared_env.catalog("misled")["rows"] == 0
