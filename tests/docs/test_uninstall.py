"""The scripts that keep everything working stop when they cannot do what was asked."""

import pytest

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
