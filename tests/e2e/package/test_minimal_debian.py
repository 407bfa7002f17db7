"""The README's commands on a Debian with only python3, make and CA certificates.

An ordinary user runs them, from an archive of the last commit in a path with a space.
"""

from pathlib import Path

import pytest

from tests.e2e.package.virtualenv import run
from tests.support import history
from tests.support.images.bases import add_debian
from tests.support.images.buildah import HOST_CAS, temporary_store
from tests.support.server.process import ROOT

pytestmark = pytest.mark.release

DOCKERFILE = Path(__file__).with_name("minimal.Dockerfile")
TESTS = (
    "tests/demo/test_demo.py::test_tenant_of_the_readme_gets_an_instance",
    "tests/demo/test_local_server.py::test_log_has_only_readable_lines",
    "tests/docs/test_testing_hooks.py::test_exported_object_reproduces_reason_locally",
    "metalocal/tests/test_replay.py",
)


@pytest.fixture(scope="module")
def make(tmp_path_factory):
    """The command that runs make in the container."""
    context = tmp_path_factory.mktemp("context")
    (context / "source.tar").write_bytes(history.archive("HEAD"))
    with temporary_store(tmp_path_factory.mktemp("store")) as buildah:
        add_debian(buildah)
        buildah.build("minimal", DOCKERFILE, context)
        container = buildah("from", "--pull-never", "minimal")
        yield buildah.run_argv(HOST_CAS, container, "make")


def test_demo_logs_in_to_every_database(make):
    output = run(*make, "demo", "ONCE=1", cwd=ROOT)
    assert "logged in as orders in database orders" in output
    assert "everything is Ready" in output


def test_tests_pass_and_skip_what_needs_curl(make):
    output = run(*make, "test", "WORKERS=2", f"TESTS={' '.join(TESTS)}", cwd=ROOT)
    assert output.splitlines()[-1] == "Skipped tests: curl is not installed (1)"
