"""Only a sync that has verified the password requests the periodic refresh of a Secret."""

import json
import random
from contextlib import contextmanager

import pytest

from hooks.account.secret.external_secret import STALE_REFRESH, with_periodic_refresh
from hooks.core import durations
from hooks.shared import manifests
from hooks.shared.manifests import LAST_APPLIED
from metalocal.cluster.kinds import SECRET
from tests.support.accounts.controller import NAMESPACE
from tests.support.builders import merged

VELERO = "velero.io/exclude-from-backup"
OVER_AN_HOUR = 3602


def refreshed_at(env):
    return env.child()["status"]["refreshTime"]


def secret(env):
    return env.get(SECRET, env.target, NAMESPACE)


@contextmanager
def broken_store(env):
    token = env.reader.read_text()
    env.reader.write_text("no-token")
    try:
        yield
    finally:
        env.reader.write_text(token)


@pytest.mark.rotated
def test_sync_requests_one_refresh_per_interval(env):
    env.create_ready_tenant()
    before = secret(env)
    for _ in range(2):
        last = refreshed_at(env)
        env.wait(OVER_AN_HOUR)
        env.project()
        assert refreshed_at(env) == last
        request = env.sync()
        response = env.sync()
        assert response == request
        assert request.ready["status"] == "True"
        env.project()
        assert refreshed_at(env) > last

        child = env.child()
        env.wait(3500)
        response = env.sync()
        assert response == request
        assert env.child() == child
    assert secret(env) == before


def test_idle_syncs_around_a_refresh_write_nothing_to_the_servers(env):
    env.create_ready_tenant()
    env.effects.clear()
    env.wait(OVER_AN_HOUR)
    env.settle()
    env.settle()
    assert STALE_REFRESH in manifests.annotations(env.child())
    assert env.effects == []


def test_no_refresh_is_requested_while_the_password_is_not_verified(env):
    env.create_ready_tenant()
    before = env.child()
    env.as_superuser("ALTER ROLE {me} NOLOGIN")
    env.wait(OVER_AN_HOUR)
    env.settle()
    assert env.status().reason == "ProvisioningFailed"
    assert env.child() == before


def test_unverified_version_does_not_reach_the_secret_before_a_sync(env):
    env.create_ready_tenant()
    before = secret(env)
    env.put(username=env.name, password="refused\n")
    for step in (env.project, env.settle):
        env.wait(OVER_AN_HOUR)
        step()
        assert secret(env) == before


def test_broken_store_is_noticed_and_recovers(env):
    env.create_ready_tenant()
    with broken_store(env):
        env.wait(OVER_AN_HOUR)
        env.settle()
        env.settle()
        env.wait(61)
        env.settle()
        assert env.status().reason == "CredentialProjectionFailed"
    env.settle()
    assert env.status().reason == "Ready"


def test_refresh_that_failed_once_recovers_with_the_next_periodic_one(env):
    env.create_ready_tenant()
    host = env.secret()["host"]
    with broken_store(env):
        env.change_secret(host="edited")
        env.project()
        env.change_secret(host=host)
    env.settle()
    env.wait(61)
    env.settle()
    assert env.status().reason == "CredentialProjectionFailed"
    env.wait(OVER_AN_HOUR)
    env.settle()
    assert env.status().reason == "Ready"


def test_periodic_external_secret_is_converted_without_changing_its_secret(env):
    env.create_ready_tenant()
    old = {
        "metadata": {"labels": {VELERO: None}},
        "spec": {"refreshPolicy": "Periodic", "refreshInterval": "1h"},
    }
    applied = merged(json.loads(manifests.annotations(env.child())[LAST_APPLIED]), old)
    old["metadata"]["annotations"] = {LAST_APPLIED: json.dumps(applied)}
    env.cluster.replace(merged(env.child(), old))
    env.project()
    before = secret(env)
    env.settle()
    env.settle()
    assert env.child()["spec"]["refreshPolicy"] == "OnChange"
    assert env.reason() == "Ready"
    assert secret(env) == before


def test_secret_is_left_out_of_backups_only_on_request(env):
    env.create_ready_tenant()
    labelled = [VELERO in each["metadata"]["labels"] for each in (env.child(), secret(env))]
    assert labelled == [True, False]
    env.annotate(secret_labels=f'{VELERO}: "true"')
    env.settle()
    assert secret(env)["metadata"]["labels"][VELERO] == "true"


def test_edited_request_is_not_sent_back(env):
    env.create_ready_tenant()
    edit = {"metadata": {"annotations": {STALE_REFRESH: "2026-01-02T03:04:05." + "0" * 9999}}}
    env.cluster.replace(merged(env.child(), edit))
    (child,) = env.sync().children
    assert STALE_REFRESH not in manifests.annotations(child)


@pytest.mark.parametrize(
    ("interval", "age", "is_requested"),
    [
        ("500ms", 1.4, False),
        ("500ms", 1.5, True),
        ("1.5h", 5400, False),
        ("1.5h", 5401, True),
        ("1h", -30, False),
        ("1h", -86400, True),
    ],
)
def test_interval_is_a_minimum(interval, age, is_requested):
    child = {"metadata": {"annotations": {}}}
    observed = {"status": {"refreshTime": "1971-01-01T00:00:00Z"}}
    result = with_periodic_refresh(
        child, observed, durations.go_seconds(interval), 365 * 86400 + age
    )
    assert (result != child) == is_requested


def test_random_intervals_are_parsed():
    rng = random.Random(1)  # noqa: S311  seeded input
    sizes = {"ns": 1, "us": 10**3, "µs": 10**3, "ms": 10**6, "s": 10**9}
    sizes |= {"m": 60 * 10**9, "h": 3600 * 10**9}
    for _ in range(200):
        parts = [(rng.randint(1, 999) / 4, unit) for unit in rng.sample(sorted(sizes), 3)]
        text = "".join(f"{number:g}{unit}" for number, unit in parts)
        nanoseconds = sum(number * sizes[unit] for number, unit in parts)
        assert durations.go_seconds(text) * 10**9 == pytest.approx(nanoseconds)
