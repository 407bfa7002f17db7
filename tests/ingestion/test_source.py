"""Ingestion specs read from a ConfigMap."""

from copy import deepcopy

import pytest

from hooks.clients.parents import ParentUnreadable
from hooks.core.errors import Denied, Unavailable
from hooks.shared.manifests import Manifest
from metalocal.cluster.kinds import CONFIG_MAP
from tests.support.druid.environment import NAMESPACE, SQL, A, B, IngestionEnvironment

REFERENCE = {"configMapKeyRef": {"name": "specs", "key": "load.json"}}


def write_config_map(env: IngestionEnvironment, **content: Manifest) -> None:
    """Write the ConfigMap; without content it is deleted."""
    metadata = {"name": "specs", "namespace": NAMESPACE}
    found = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, **content}
    env.kubernetes.replace_all(CONFIG_MAP, [found] if content else [])


def create_from_config_map(
    env: IngestionEnvironment, text: str, type_: str = "native-batch"
) -> None:
    write_config_map(env, data={"load.json": text})
    env.make(type_=type_, ingestion={"specFrom": REFERENCE})
    del env.parents["load"]["spec"]["ingestion"]["spec"]
    env.settle()


def test_configmap_change_starts_new_run(env: IngestionEnvironment) -> None:
    create_from_config_map(env, A)
    env.succeed()
    assert env.condition() == ("True", "TaskSucceeded")
    env.wait(3600)
    sent = env.requests_of(env.sync)
    assert sent == []
    write_config_map(env, data={"load.json": B})
    env.settle()
    env.succeed()
    assert env.condition() == ("True", "TaskSucceeded")
    assert [one.document["spec"]["dataSchema"] for one in env.druid.submissions] == [
        env.druid.tasks[id_].payload["spec"]["dataSchema"] for id_ in env.runs
    ]
    assert len(env.runs) == 2


def test_configmap_may_contain_plain_sql(env: IngestionEnvironment) -> None:
    create_from_config_map(
        env, "-- nightly\nREPLACE INTO docks OVERWRITE ALL SELECT 1 PARTITIONED BY ALL", "sql"
    )
    env.succeed()
    assert env.condition() == ("True", "TaskSucceeded")


def test_customize_includes_configmap(env: IngestionEnvironment) -> None:
    create_from_config_map(env, SQL, "sql")
    rules = env.hooks.customize(env.request())
    assert {
        "apiVersion": "v1",
        "resource": "configmaps",
        "namespace": NAMESPACE,
        "names": ["specs"],
    } in rules


@pytest.mark.parametrize(
    ("content", "words"),
    [
        ({}, "ConfigMap specs not found. Create it"),
        ({"data": {"other": "{}"}}, "ConfigMap specs has no key 'load.json'. Add it"),
        ({"binaryData": {"load.json": "/w=="}}, "is not UTF-8 text"),
    ],
)
def test_missing_spec_is_reported_and_submitted_once_present(
    env: IngestionEnvironment, content: Manifest, words: str
) -> None:
    create_from_config_map(env, A)
    env.make(ingestion={"specFrom": REFERENCE})
    del env.parents["load"]["spec"]["ingestion"]["spec"]
    write_config_map(env, **content)
    env.settle()
    assert env.condition() == ("False", "SpecNotFound")
    assert words in env.message()
    write_config_map(env, data={"load.json": A})
    env.settle()
    assert env.condition() == ("Unknown", "TaskRunning")


def test_parse_error_reports_position_in_configmap(env: IngestionEnvironment) -> None:
    create_from_config_map(env, '{"type": "index_parallel",\n oops}')
    assert env.condition() == ("False", "InvalidSpec")
    assert env.message().startswith("ConfigMap specs, key load.json: line 2, column 2: ")


def test_configmap_is_read_live_not_from_request(env: IngestionEnvironment) -> None:
    create_from_config_map(env, A)
    env.lose_status()
    honest = env.request()
    forged = deepcopy(honest)
    (found,) = forged.related["ConfigMap.v1"].values()
    found["data"]["load.json"] = B
    first, second = (env.hooks.sync(one, env.services()) for one in (honest, forged))
    assert first.status == second.status


def test_finished_batch_stays_ready_after_configmap_deletion(env: IngestionEnvironment) -> None:
    create_from_config_map(env, A)
    env.succeed()
    write_config_map(env)
    env.settle()
    assert env.condition() == ("True", "TaskSucceeded")


def test_deletion_succeeds_without_configmap(env: IngestionEnvironment) -> None:
    create_from_config_map(env, A)
    write_config_map(env)
    env.delete()
    env.settle()
    assert env.parents == {}
    assert env.running == []


def test_deletion_with_lost_status_stops_task(env: IngestionEnvironment) -> None:
    create_from_config_map(env, A)
    env.lose_status()
    env.delete()
    env.settle()
    assert env.parents == {}
    assert env.running == []


def test_deletion_with_lost_status_waits_for_unreadable_configmap(
    env: IngestionEnvironment,
) -> None:
    create_from_config_map(env, A)
    status = env.parents["load"].pop("status")
    env.kubernetes.errors["configmaps"] = Unavailable("Kubernetes", "no answer in time")
    env.delete()
    with pytest.raises(ParentUnreadable):
        env.sync()
    assert len(env.running) == 1
    env.parents["load"]["status"] = status
    env.settle()
    assert env.parents == {}
    assert env.running == []


def test_spec_from_and_spec_are_mutually_exclusive(env: IngestionEnvironment) -> None:
    write_config_map(env, data={"load.json": A})
    env.make(A, ingestion={"specFrom": REFERENCE})
    env.sync()
    assert "specFrom cannot be combined with spec or nativeSpec" in env.message()


def test_unreadable_configmap_aborts_sync(env: IngestionEnvironment) -> None:
    create_from_config_map(env, A)
    env.kubernetes.errors["configmaps"] = Unavailable("Kubernetes", "no answer in time")
    with pytest.raises(ParentUnreadable):
        env.sync()


def test_missing_configmap_permission_is_reported_in_status(env: IngestionEnvironment) -> None:
    env.kubernetes.errors["configmaps"] = Denied("Kubernetes", "the hooks may not get configmaps")
    create_from_config_map(env, A)
    assert env.condition() == ("False", "InsufficientPrivileges")
    assert env.message() == "Kubernetes: the hooks may not get configmaps"


def test_configmap_name_with_a_slash_is_reported_as_not_found(env):
    env.make(ingestion={"specFrom": {"configMapKeyRef": {"name": "team-a/specs", "key": "a"}}})
    del env.parents["load"]["spec"]["ingestion"]["spec"]
    env.settle()
    assert env.condition() == ("False", "SpecNotFound")
