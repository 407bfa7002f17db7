"""With the hook token one can send any request; it is a hint, and the API server is the truth."""

from __future__ import annotations

import uuid

from metalocal.cluster.kinds import SECRET
from tests.demo.test_life import INSTANCES, Live, tenant
from tests.hostile.forging import about, changed, post
from tests.listener import Listener


def test_the_admins_password_goes_to_no_server_that_only_a_request_names(shared_env: Live) -> None:
    shared = shared_env.get(INSTANCES, None, "shared")
    with Listener() as theirs:
        endpoint = shared["spec"]["endpoint"] | {"port": theirs.port, "sslMode": "disable"}
        answer = post(
            shared_env, "instance/sync", about(changed(shared, spec={"endpoint": endpoint}))
        )
        assert (answer.status_code, theirs.seen) == (200, [])


def test_an_instance_that_is_not_there_is_not_served(shared_env: Live) -> None:
    shared = shared_env.get(INSTANCES, None, "shared")
    with Listener() as theirs:
        endpoint = shared["spec"]["endpoint"] | {"port": theirs.port, "sslMode": "disable"}
        forged = changed(shared, metadata={"name": "made-up"}, spec={"endpoint": endpoint})
        answer = post(shared_env, "instance/sync", about(forged))
        assert (answer.status_code, theirs.seen) == (200, [])


def test_a_live_tenant_is_not_taken_apart_because_a_request_says_so(shared_env: Live) -> None:
    shared_env.apply(tenant("alive"))
    forged = changed(
        shared_env.tenant("alive"),
        metadata={"deletionTimestamp": "2026-01-01T00:00:00Z"},
        spec={"deletionPolicy": "Delete"},
        status={"phase": "Deleting"},
    )
    for _ in range(3):
        assert (
            post(shared_env, "tenant/finalize", about(forged, finalizing=True)).status_code == 200
        )
    assert shared_env.log_in("alive") == ("alive", "alive")


def test_a_tenant_that_is_not_there_gets_nothing(shared_env: Live) -> None:
    shared_env.apply(tenant("model"))
    forged = changed(
        shared_env.tenant("model"),
        metadata={"name": "phantom", "uid": str(uuid.uuid4())},
        status={},
    )
    forged["spec"] |= {"database": "phantom", "loginRole": "phantom"}
    answer = post(shared_env, "tenant/sync", about(forged)).json()
    assert (answer["children"], shared_env.catalog("phantom")) == (
        [],
        {"databases": 0, "roles": 0, "rows": 0},
    )


def test_nobody_learns_from_an_answer_whether_another_teams_secret_is_there(
    shared_env: Live,
) -> None:
    shared_env.world.cluster.apply(
        {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "team-b"}}
    )
    shared_env.world.cluster.apply(
        {
            "apiVersion": SECRET.api_version,
            "kind": "Secret",
            "metadata": {"name": "theirs", "namespace": "team-b"},
            "data": {"username": "eA==", "password": "eA=="},
        }
    )
    shared_env.apply(tenant("curious"))
    answers = {
        post(
            shared_env,
            "tenant/sync",
            about(
                changed(
                    shared_env.tenant("curious"),
                    metadata={"namespace": "team-b"},
                    spec={"credential": {"secretName": name}},
                )
            ),
        ).text
        for name in ("theirs", "absent")
    }
    assert len(answers) == 1


def test_a_decorators_call_to_a_tenants_path_has_no_effect(shared_env: Live) -> None:
    shared_env.world.cluster.apply(tenant("misled"))
    parent = shared_env.tenant("misled")
    answer = post(shared_env, "tenant/sync", about(parent, object=parent, attachments={}))
    assert (answer.status_code, shared_env.catalog("misled")["rows"]) == (400, 0)
