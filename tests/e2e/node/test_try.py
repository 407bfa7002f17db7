"""docs/start/try.md, from an empty cluster to its removal. The tests run in this order."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.e2e.node.node import Node
from tests.e2e.node.trial import SERVERS, Trial
from tests.support.docs.output import assert_shown
from tests.support.docs.pages import TRY
from tests.support.server.process import until

_DATABASE = "Get a database"
_CLUSTER_WIDE = "namespaces,crds,clusterroles,clusterrolebindings,validatingadmissionpolicies"
_CAPABILITIES = """
token=$(bao write -field=token auth/kubernetes/login role=database-hooks_all-namespaces jwt=-)
for team in team-a team-b; do
  bao token capabilities "$token" secret/data/postgresql/$team/orders
done
"""


@pytest.fixture(scope="module")
def trial(archives: list[Path], tmp_path_factory: pytest.TempPathFactory) -> Iterator[Trial]:
    with Node.start(archives) as node, Trial(node, tmp_path_factory.mktemp("trial")) as reader:
        yield reader


@pytest.fixture(scope="module")
def empty_cluster(trial: Trial) -> set[str]:
    return _cluster_wide_objects(trial)


def _cluster_wide_objects(trial: Trial) -> set[str]:
    names = trial.admin.kubectl("get", _CLUSTER_WIDE, "-o", "name").split()
    return {name for name in names if "/system:" not in name}


def _server_pod_uids(trial: Trial) -> set[str]:
    pods = trial.admin.get("pods", "-n", SERVERS)["items"]
    return {pod["metadata"]["uid"] for pod in pods}


def _counted_as_with_the_image(check: str) -> str:
    """Count ServerVersion as passed, because the stand-in's release lags behind the image's tag."""
    lagging = len(re.findall(r"warning +ServerVersion shared: PostgreSQL 17", check))
    return re.sub(
        r"Passed: (\d+), warning: (\d+)",
        lambda counts: f"Passed: {int(counts[1]) + lagging}, warning: {int(counts[2]) - lagging}",
        check,
    )


@pytest.mark.usefixtures("empty_cluster")
def test_check_and_query_print_what_the_page_shows(trial: Trial) -> None:
    trial.follow("Set up")
    *_, check, query = trial.follow(_DATABASE)
    assert_shown(TRY, _DATABASE, _counted_as_with_the_image(check))
    assert_shown(TRY, _DATABASE, query, 1)


def test_servers_are_not_exposed(trial: Trial) -> None:
    services = trial.admin.get("services", "-n", SERVERS)["items"]
    assert [each["spec"]["type"] for each in services] == ["ClusterIP", "ClusterIP"]


def test_namespace_can_read_only_its_own_passwords(trial: Trial) -> None:
    admin = trial.admin
    jwt = admin.kubectl("create", "token", "default", "-n", "team-a", "--audience=database-hooks")
    shell = ("exec", "-i", "-n", SERVERS, "openbao-0", "--", "sh", "-ec", _CAPABILITIES)
    assert admin.kubectl(*shell, stdin=jwt.strip()).split() == ["read", "deny"]


def test_servers_keep_their_data_when_their_pods_are_replaced(trial: Trial) -> None:
    admin = trial.admin
    old = _server_pod_uids(trial)
    # kubectl's own wait can hang on a StatefulSet's new Pod, which has the name of the old one.
    admin.kubectl("delete", "pods", "--all", "-n", SERVERS, "--wait=false")
    until(lambda: old.isdisjoint(_server_pod_uids(trial)), seconds=120)
    pods = ("pod/openbao-0", "pod/postgresql-0", "-n", SERVERS, "--timeout=120s")
    admin.kubectl("wait", "--for=create", *pods)
    admin.kubectl("wait", "--for=condition=Ready", *pods)
    admin.kubectl("hooks", "sync", "pginstance/shared")
    admin.kubectl("hooks", "sync", "pgtenant/orders", "-n", "team-a")
    *_, query = trial.follow(_DATABASE)
    assert_shown(TRY, _DATABASE, query, 1)


def test_removal_leaves_cluster_empty(trial: Trial, empty_cluster: set[str]) -> None:
    trial.follow("Remove everything", slice(1, None))  # not the deletion of kind's cluster
    assert _cluster_wide_objects(trial) == empty_cluster
