"""The scripts that keep everything working stop when they cannot do what was asked."""

import pytest

from hooks.core.errors import Denied
from hooks.instance.deleted_logins import Failures
from tests.support.docs.pages import ROOT
from tests.support.docs.shell import Shell

SCRIPTS = pytest.mark.parametrize("name", ["check-secrets.sh", "detach-secrets.sh"])


@SCRIPTS
def test_argument_is_refused_before_kubectl_runs(tmp_path, name):
    calls = []

    def kubectl(args, _stdin):
        calls.append(args)
        return ""

    with pytest.raises(AssertionError, match="takes no arguments"):
        Shell(tmp_path, kubectl).run_shell(f"{ROOT}/examples/{name} --context=other")
    assert calls == []


@SCRIPTS
def test_failure_to_list_the_objects_fails_the_script(tmp_path, name):
    def kubectl(args, _stdin):
        if args[0] == "get":
            raise PermissionError
        return ""

    with pytest.raises(AssertionError, match="PermissionError"):
        Shell(tmp_path, kubectl).run_shell(f"{ROOT}/examples/{name}")


@pytest.mark.parametrize("kind", ["externalsecrets", "postgresqllogins", "postgresqltenants"])
def test_failure_to_list_one_kind_stops_the_detaching(tmp_path, kind):
    def kubectl(args, _stdin):
        if args[:2] == ["get", kind]:
            raise PermissionError
        return ""

    with pytest.raises(AssertionError, match=f"get {kind} .*PermissionError"):
        Shell(tmp_path, kubectl).run_shell(f"{ROOT}/examples/detach-secrets.sh")


def test_script_waits_for_the_deleted_external_secrets_and_not_for_recreated_ones(tmp_path):
    """If one is recreated just before kubectl's watch starts, kubectl waits for the new one."""
    deletion_timestamps = ["2027-01-08T00:00:00Z", ""]
    listed = []

    def kubectl(args, _stdin):
        match args:
            case ["delete", "externalsecrets", *options] if "--wait=false" not in options:
                raise TimeoutError
            case ["get", "externalsecrets", *_]:
                return deletion_timestamps.pop(0)
            case ["get", kind, *_]:
                listed.append(kind)
        return ""

    Shell(tmp_path, kubectl).run_shell(f"{ROOT}/examples/detach-secrets.sh")
    assert deletion_timestamps == []
    assert listed == [
        "postgresqllogins",
        "postgresqltenants",
        "postgresqllogins",
        "postgresqlinstances",
    ]


@pytest.mark.parametrize("unmet", ["lastHandledSyncRequest", "condition=Ready"])
def test_script_fails_unless_each_instance_has_synced_after_the_deletions(tmp_path, unmet):
    requested = []

    def kubectl(args, _stdin):
        match args:
            case ["get", "postgresqlinstances", *_]:
                return "pginstance/first\npginstance/second\n"
            case ["annotate", _, instance, _]:
                requested.append(instance)
            case ["wait", "pginstance/first", _, condition] if unmet in condition:
                raise TimeoutError
        return ""

    with pytest.raises(AssertionError, match="Keep the Secrets as they are until pginstance/first"):
        Shell(tmp_path, kubectl).run_shell(f"{ROOT}/examples/detach-secrets.sh")
    assert requested == ["pginstance/first", "pginstance/second"]


def test_sync_is_requested_only_once_the_logins_are_gone(tmp_path):
    terminating = ["2027-01-08T00:00:00Z", ""]
    left_at_request = []

    def kubectl(args, _stdin):
        match args:
            case ["get", "postgresqllogins", *_, path] if "deletionTimestamp" in path:
                return terminating.pop(0)
            case ["get", "postgresqlinstances", *_]:
                return "pginstance/first"
            case ["annotate", *_]:
                left_at_request.append(len(terminating))
        return ""

    Shell(tmp_path, kubectl).run_shell(f"{ROOT}/examples/detach-secrets.sh")
    assert left_at_request == [0]


def test_script_fails_if_an_instance_could_not_examine_a_login(tmp_path):
    warning = Failures({"PostgreSQLLogin a/b": Denied("Kubernetes", "forbidden")}).warning
    answers = {"postgresqlinstances": "pginstance/first", "pginstance/first": warning}

    def kubectl(args, _stdin):
        return answers.get(args[1], "") if args[0] == "get" else ""

    with pytest.raises(AssertionError, match="until this warning of pginstance/first has ended"):
        Shell(tmp_path, kubectl).run_shell(f"{ROOT}/examples/detach-secrets.sh")
