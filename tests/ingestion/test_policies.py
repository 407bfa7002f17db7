"""Reconciliation of a datasource's retention rules and compaction config."""

from copy import deepcopy

import pytest

from hooks.clients.kubernetes.api import TooLong
from hooks.core.errors import Denied
from hooks.ingestion.legacy import first_release
from hooks.ingestion.policies.applied import Applied
from hooks.shared.manifests import Manifest
from hooks_demo.druid.server import Behaviour, Fault
from tests.support.druid.environment import BATCH, IngestionEnvironment, edited
from tests.support.druid.supervisors import of_datasource
from tests.support.tables import rows

DOCKS = "bike_dock_events"
FOREVER, DROP = [{"type": "loadForever"}], [{"type": "dropForever"}]
BOTH = {"rules": FOREVER, "compaction": {"skipOffsetFromLatest": "P1D"}}
OTHER = {"rules": DROP, "compaction": {"skipOffsetFromLatest": "P9D"}}
NEITHER = {"rules": None, "compaction": None}
READY = ("True", "TaskSucceeded")


def test_removing_rules_and_compaction_clears_them_in_druid(env: IngestionEnvironment) -> None:
    env.start(BATCH, ingestion={"rules": FOREVER, "compaction": {"skipOffsetFromLatest": "P1D"}})
    assert list(env.druid.coordinator.compaction) == ["bike_dock_events"]
    assert env.druid.coordinator.rules["bike_dock_events"] == FOREVER
    env.edit(ingestion={"rules": None, "compaction": None})
    env.settle()
    assert env.druid.coordinator.compaction == {}
    assert env.druid.coordinator.rules["bike_dock_events"] == []


def test_rejected_rules_are_not_retried_and_keep_submission(env: IngestionEnvironment) -> None:
    env.start(BATCH, ingestion={"rules": [{"type": "nonsense"}]})
    env.succeed()
    assert env.status()["taskId"] == env.task()
    assert env.condition("Submitted") == ("True", "Submitted")
    assert env.condition() == ("False", "RulesRejected")
    env.wait(3600)
    sent = env.requests_of(env.settle)
    assert [one for one in sent if one.startswith("POST")] == []
    env.edit(ingestion={"rules": FOREVER})
    env.settle()
    assert env.condition() == ("True", "TaskSucceeded")
    assert env.status()["rules"] == FOREVER


def finish(
    env: IngestionEnvironment, name: str, ingestion: Manifest = BOTH, **spec: object
) -> None:
    """Create a batch and let its task succeed."""
    env.start(BATCH, name=name, ingestion=ingestion, **spec)
    env.druid.tasks.succeed(env.status(name)["taskId"])
    env.settle(name)


def rules_in_druid(env: IngestionEnvironment, datasource: str = DOCKS) -> object:
    return env.druid.coordinator.rules.get(datasource)


def compaction_offset(env: IngestionEnvironment, datasource: str = DOCKS) -> object:
    return env.druid.coordinator.compaction.get(datasource, {}).get("skipOffsetFromLatest")


def settle_and_list_writes(env: IngestionEnvironment, *names: str) -> list[str]:
    """Reconcile these objects in turn, and return the writes that Druid received."""
    requests = env.requests_of(lambda: [env.settle(name) for name in names])
    return [one for one in requests if not one.startswith("GET")]


def change_in_druid(env: IngestionEnvironment) -> None:
    env.druid.coordinator.rules[DOCKS] = DROP
    env.druid.coordinator.compaction[DOCKS]["skipOffsetFromLatest"] = "P9D"


def test_deletion_keeps_rules_and_last_object_removes_compaction(env: IngestionEnvironment) -> None:
    finish(env, "april")
    finish(env, "may")
    env.delete("april")
    writes = settle_and_list_writes(env, "april", "may")
    assert writes == []
    env.delete("may")
    env.settle("may")
    assert env.parents == {}
    assert rules_in_druid(env) == FOREVER
    assert compaction_offset(env) is None


def test_shared_policies_are_cleared_only_by_last_object(env: IngestionEnvironment) -> None:
    finish(env, "april")
    finish(env, "may")
    env.edit(name="april", ingestion=NEITHER)
    writes = settle_and_list_writes(env, "april", "may")
    assert writes == []
    sent = env.requests_of(lambda: env.sync("april"))
    assert sent == []
    env.edit(name="may", ingestion=NEITHER)
    env.settle("may")
    assert rules_in_druid(env) == []
    assert compaction_offset(env) is None


def test_rules_that_move_to_a_new_object_are_never_cleared(env: IngestionEnvironment) -> None:
    finish(env, "april", {"rules": FOREVER})
    env.edit(name="april", ingestion=NEITHER)
    env.make(BATCH, name="may", ingestion={"rules": FOREVER})
    writes = settle_and_list_writes(env, "april")
    assert writes == []


def test_removal_of_rules_needs_no_request_for_each_object_of_the_namespace(env):
    counts = []
    for others in (3, 30):
        for number in range(others):
            env.make(name=f"other-{number}")
        env.start(ingestion={"rules": FOREVER})
        env.edit(ingestion=NEITHER)
        env.kubernetes.requests.clear()
        env.sync()
        counts.append(len(env.kubernetes.requests))
        assert rules_in_druid(env) == []
    assert counts[0] == counts[1]


def test_peer_is_found_in_a_namespace_that_is_too_large_for_one_response(env):
    def refuse_whole_objects(*_):
        raise TooLong("Kubernetes", "the response is too large")

    def with_limit(services):
        services.kubernetes.labelled = refuse_whole_objects
        return services

    finish(env, "april", {"rules": FOREVER})
    env.edit(name="april", ingestion=NEITHER)
    env.make(BATCH, name="may", ingestion={"rules": FOREVER})
    env.sync("april", wrap=with_limit)
    assert rules_in_druid(env) == FOREVER
    assert env.condition(name="april") == READY


def test_previous_datasource_keeps_its_rules(env: IngestionEnvironment) -> None:
    finish(env, "load")
    env.edit(edited(BATCH, "spec", "dataSchema", "dataSource", value="piers"))
    env.settle()
    assert rules_in_druid(env) == FOREVER
    assert compaction_offset(env) is None
    assert rules_in_druid(env, "piers") == FOREVER
    assert compaction_offset(env, "piers") == "P1D"


def test_finished_batch_restores_missing_policies(env: IngestionEnvironment) -> None:
    finish(env, "load")
    env.druid.coordinator.rules.clear()
    env.druid.coordinator.compaction.clear()
    env.sync()
    assert rules_in_druid(env) == FOREVER
    assert compaction_offset(env) == "P1D"
    assert env.condition() == READY


@pytest.mark.parametrize("legacy", [False, True])
def test_policy_change_in_druid_is_drift(env: IngestionEnvironment, *, legacy: bool) -> None:
    finish(env, "load")
    if legacy:
        digests = {kind: first_release.digest(content) for kind, content in BOTH.items()}
        env.status()["applied"] = {"datasource": DOCKS, **digests}
        del env.status()["compaction"]
    change_in_druid(env)
    writes = settle_and_list_writes(env, "load")
    assert writes == []
    assert env.condition() == ("False", "Drifted")
    assert "spec.ingestion.rules[0].type differs" in env.message()
    env.edit(drift="Restore")
    env.sync()
    assert rules_in_druid(env) == FOREVER
    assert compaction_offset(env) == "P1D"
    assert env.condition() == READY


def test_refusal_in_the_legacy_format_is_not_retried(env: IngestionEnvironment) -> None:
    env.start(BATCH, ingestion={"rules": [{"type": "nonsense"}]})
    expected = deepcopy(env.status()["applied"])
    (refusal,) = env.status()["applied"].pop("refusals")
    legacy = {"refused": f"rules/{refusal['digest']}", "error": f"rules: {refusal['error']}"}
    env.status()["applied"] |= legacy
    writes = settle_and_list_writes(env, "load")
    assert writes == []
    assert env.status()["applied"] == expected


def test_values_set_by_an_administrator_are_not_removed(env: IngestionEnvironment) -> None:
    finish(env, "load")
    change_in_druid(env)
    env.edit(ingestion=NEITHER)
    writes = settle_and_list_writes(env, "load")
    assert writes == []
    assert env.condition() == READY


def test_current_policy_stays_until_all_objects_agree(env: IngestionEnvironment) -> None:
    finish(env, "april", drift="Restore")
    finish(env, "may", OTHER, drift="Restore")
    writes = settle_and_list_writes(env, "april", "may", "april")
    assert writes == []
    assert rules_in_druid(env) == FOREVER
    assert compaction_offset(env) == "P1D"
    assert env.condition(name="may") == ("False", "Drifted")
    assert "DruidIngestion april" in env.message(name="may")
    env.druid.coordinator.rules.clear()
    writes = settle_and_list_writes(env, "may")
    assert writes == []
    env.edit(name="april", ingestion=OTHER)
    settle_and_list_writes(env, "may", "april")
    assert rules_in_druid(env) == DROP
    assert compaction_offset(env) == "P9D"
    assert env.condition(name="april") == env.condition(name="may") == READY


def test_conflicting_objects_do_not_overwrite_each_other(env: IngestionEnvironment) -> None:
    finish(env, "april", drift="Restore")
    april = env.parents.pop("april")  # as if both were created at the same moment
    finish(env, "may", OTHER, drift="Restore")
    env.parents["april"] = april
    writes = settle_and_list_writes(env, "april", "may")
    assert writes == []
    assert env.condition(name="april") == ("False", "Drifted")


@pytest.mark.parametrize(
    ("host", "restores", "clears"),
    [
        ("druid-router.team-a.svc.cluster.local", False, False),
        ("druid-router.staging.svc.cluster.local", True, True),
        ("maybe-an-alias.example.com", False, True),
    ],
)
def test_peer_in_another_namespace_is_matched_by_router(
    host: str, *, restores: bool, clears: bool
) -> None:
    with IngestionEnvironment(hosts=[host]) as env:
        finish(env, "load", {"rules": FOREVER}, drift="Restore")
        peer = env.make(name="private", ingestion={"rules": DROP})
        service = env.router("alias")
        peer["metadata"]["namespace"] = service["metadata"]["namespace"] = "team-b"
        peer["status"] = {"applied": {"datasource": DOCKS}}
        service["spec"] |= {"type": "ExternalName", "externalName": host}
        env.routers.append(service)
        env.hidden |= {"private", "team-b"}
        env.druid.coordinator.rules[DOCKS] = DROP
        writes = settle_and_list_writes(env, "load")
        assert bool(writes) == restores
        env.druid.coordinator.rules[DOCKS] = FOREVER
        env.edit(ingestion=NEITHER)
        writes = settle_and_list_writes(env, "load")
        assert bool(writes) == clears


@rows("namespace", {"same namespace": "team-a", "another namespace": "team-b"})
def test_rules_in_effect_stay_if_the_other_object_syncs_first_after_a_restore(namespace):
    host = "druid-router.team-a.svc"
    with IngestionEnvironment(hosts=[host]) as env:
        finish(env, "winner", {"rules": FOREVER})
        env.start(of_datasource(DOCKS), "kafka", ingestion={"rules": DROP})
        env.rebuild_cluster()
        env.annotate("adopt-id", DOCKS)
        env.parents["winner"]["metadata"]["namespace"] = namespace
        service = env.router("alias")
        service["metadata"]["namespace"] = "team-b"
        service["spec"] |= {"type": "ExternalName", "externalName": host}
        env.routers.append(service)
        env.settle()
        assert rules_in_druid(env) == FOREVER
        assert env.condition() == ("False", "Drifted")


def test_first_rules_overwrite_those_of_an_administrator(env):
    env.druid.coordinator.rules[DOCKS] = DROP
    finish(env, "load", {"rules": FOREVER})
    assert rules_in_druid(env) == FOREVER


def write_without_a_response(env, rules, *, arrives, status=None):
    """Edit the rules, and let Druid become unreachable during their write."""
    env.druid.faults.append(Fault("POST", "/rules/", processed=arrives, status=status))
    respond = env.druid.respond

    def fail_after_the_write(request):
        if request.method == "POST":
            env.druid.faults.append(Fault("GET", "/rules/", status=503))
        return respond(request)

    env.druid.respond = fail_after_the_write
    env.edit(ingestion={"rules": rules})
    env.sync()
    env.druid.respond = respond
    env.druid.faults.clear()
    assert (rules_in_druid(env) == rules) is arrives


@rows(
    ("before", "after"),
    {"reverted": (FOREVER, FOREVER), "removed": (FOREVER, None), "first": (None, None)},
)
@rows("status", {"no response": None, "timeout of a proxy": 504})
def test_withdrawn_rules_do_not_stay_after_a_lost_response(env, before, after, status):
    finish(env, "load", {"rules": before} if before else {})
    write_without_a_response(env, DROP, arrives=True, status=status)
    env.edit(ingestion={"rules": after})
    env.settle()
    assert rules_in_druid(env) == (after or [])
    assert env.condition() == READY
    assert "unconfirmed" not in env.status().get("applied", {})


@rows("is_confirmed", {"confirmed": True, "unconfirmed": False})
def test_rules_are_removed_after_a_write_that_never_arrived(env, is_confirmed):
    finish(env, "load", {"rules": DROP} if is_confirmed else {})
    if not is_confirmed:
        write_without_a_response(env, DROP, arrives=True)
    write_without_a_response(env, FOREVER, arrives=False, status=502)
    env.edit(ingestion=NEITHER)
    env.settle()
    assert rules_in_druid(env) == []


def test_rules_set_in_druid_stay_after_a_write_that_never_arrived(env):
    env.druid.coordinator.rules[DOCKS] = FOREVER
    finish(env, "load", {})
    write_without_a_response(env, DROP, arrives=False, status=502)
    env.edit(ingestion=NEITHER)
    env.settle()
    assert rules_in_druid(env) == FOREVER


@rows(
    ("sent", "kept"),
    {"retries": ([1, *[2] * 9], [1, 2]), "more than the CRD allows": (range(9), range(1, 9))},
)
def test_status_keeps_the_latest_distinct_unconfirmed_writes_of_each_kind(sent, kept):
    applied = Applied()
    for days in sent:
        applied = applied.record_unconfirmed("rules", [{"period": f"P{days}D"}])
        applied = applied.record_unconfirmed("compaction", {"taskPriority": days})
        applied = Applied.of({"applied": applied.to_status()})
    assert applied.to_status() == {
        "rules": "unconfirmed",
        "compaction": "unconfirmed",
        "unconfirmed": [{"rules": [{"period": f"P{days}D"}]} for days in kept],
        "unconfirmedCompaction": [{"compaction": {"taskPriority": days}} for days in kept],
    }


def write_compaction(env, config, **fault):
    """Edit the compaction config, and let its write fail."""
    env.druid.faults.append(Fault("POST", "/compaction", **fault))
    env.edit(ingestion={"compaction": config})
    env.sync()


def compaction_offsets(env):
    return [one["skipOffsetFromLatest"] for one in env.druid.coordinator.compaction.values()]


@rows(
    ("before", "after", "expected"),
    {
        "reverted": (BOTH["compaction"], BOTH["compaction"], ["P1D"]),
        "removed": (BOTH["compaction"], None, []),
        "first": (None, None, []),
    },
)
@rows("status", {"no response": None, "timeout of a proxy": 504})
def test_withdrawn_compaction_does_not_stay_after_a_lost_response(
    env, before, after, expected, status
):
    finish(env, "load", {"compaction": before} if before else {})
    write_compaction(env, OTHER["compaction"], processed=True, status=status)
    assert compaction_offsets(env) == ["P9D"]
    env.edit(ingestion={"compaction": after})
    env.settle()
    assert compaction_offsets(env) == expected
    assert env.condition() == READY
    assert "unconfirmedCompaction" not in env.status().get("applied", {})


def test_deletion_removes_compaction_whose_response_was_lost(env):
    finish(env, "load", {})
    write_compaction(env, OTHER["compaction"], processed=True)
    env.delete()
    env.settle()
    assert env.parents == {}
    assert compaction_offsets(env) == []


def test_unconfirmed_compaction_is_masked_and_written_again(env):
    env.hidden.add("s3cr3t-value")
    finish(env, "load", {})
    write_compaction(env, {"taskContext": {"password": "s3cr3t-value"}})
    assert env.condition() == ("False", "SubmissionFailed")
    env.wait(5)
    env.settle()
    assert list(env.druid.coordinator.compaction) == [DOCKS]
    assert env.condition() == READY


@rows(
    ("status", "offset"),
    {
        "forbidden": (403, "P9D"),
        "rate limit": (429, "P9D"),
        "server error": (500, "P9D"),
        "no leader": (503, "P9D"),
        "other config, and the write never arrived": (504, "P3D"),
    },
)
def test_compaction_set_in_druid_stays_after_a_failed_write(env, status, offset):
    env.druid.coordinator.compaction[DOCKS] = {"dataSource": DOCKS, "skipOffsetFromLatest": offset}
    finish(env, "load", {})
    write_compaction(env, OTHER["compaction"], status=status)
    env.edit(ingestion=NEITHER)
    env.settle()
    assert compaction_offsets(env) == [offset]
    assert env.condition() == READY


def test_nothing_is_removed_while_peers_cannot_be_listed(env: IngestionEnvironment) -> None:
    finish(env, "load")
    env.kubernetes.errors["list"] = Denied("Kubernetes", "forbidden")
    writes = settle_and_list_writes(env, "load")
    assert writes == []
    assert env.condition() == READY
    env.edit(ingestion=NEITHER)
    writes = settle_and_list_writes(env, "load")
    assert writes == []
    assert env.condition() == ("False", "InsufficientPrivileges")


@pytest.mark.parametrize(("status", "body"), [(500, ""), (404, ""), (200, "[]")])
def test_failed_or_premature_read_is_not_treated_as_missing(
    env: IngestionEnvironment, status: int, body: str
) -> None:
    finish(env, "load")
    env.druid.faults.extend([Fault("GET", "/rules/", status=status, body=body)] * 20)
    writes = settle_and_list_writes(env, "load")
    assert writes == []
    assert env.condition().status == "False"
    env.druid.faults.clear()
    writes = settle_and_list_writes(env, "load")
    assert writes == []
    assert env.condition() == READY


def test_field_removed_from_compaction_is_removed_in_druid(env: IngestionEnvironment) -> None:
    finish(env, "load", {"compaction": {"skipOffsetFromLatest": "P1D", "taskPriority": 9}})
    env.edit(ingestion=BOTH)
    env.sync()
    assert "taskPriority" not in env.druid.coordinator.compaction[DOCKS]


def test_removing_rejected_rules_clears_the_error(env: IngestionEnvironment) -> None:
    finish(env, "load", {"rules": [{"type": "nonsense"}]})
    env.edit(ingestion=NEITHER)
    writes = settle_and_list_writes(env, "load")
    assert writes == []
    assert env.condition() == READY


def test_compaction_cannot_target_another_datasource() -> None:
    with IngestionEnvironment(Behaviour(version="32.0.1")) as env:
        finish(env, "load", {"compaction": {"dataSource": "piers"}})
        assert env.condition() == ("False", "CompactionRejected")
        assert env.druid.coordinator.compaction == {}


def test_peer_deletion_keeps_autocompact_supervisor() -> None:
    with IngestionEnvironment(Behaviour(compacts="Supervisor")) as env:
        config = {"dataSource": DOCKS, "skipOffsetFromLatest": "P1D"}
        env.start(
            "", "supervisor", ingestion={"nativeSpec": {"type": "autocompact", "spec": config}}
        )
        finish(env, "april")
        env.delete("april")
        writes = settle_and_list_writes(env, "april", "load")
        assert writes == []
        assert env.condition().status == "True"


def test_nulls_in_rules_and_compaction_stay_out_of_the_status(env: IngestionEnvironment) -> None:
    rules = [{"type": "loadForever", "useDefaultTierForNull": None}]
    compaction = {"granularitySpec": {"rollup": None}, "taskPriority": None}
    finish(env, "load", {"rules": rules, "compaction": compaction})
    status = env.status()
    assert env.condition() == READY
    assert status["rules"] == FOREVER
    assert status["compaction"] == {"granularitySpec": {}}
    sent = env.requests_of(env.sync)
    assert [one for one in sent if not one.startswith("GET")] == []
    assert env.status() == status
    env.edit(ingestion=NEITHER)
    env.settle()
    assert rules_in_druid(env) == []
    assert compaction_offset(env) is None
