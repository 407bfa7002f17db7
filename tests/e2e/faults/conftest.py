from pathlib import Path
from tempfile import mkdtemp

import pytest

from hooks_demo.servers.openbao import OpenBaoServer
from tests.e2e.faults.accounts import INTERVAL, controller
from tests.support.cluster import third_party
from tests.support.cluster.installation import NAMESPACE


@pytest.fixture(scope="session")
def openbao(authority, tmp_path_factory):
    """A server with Raft storage, which can be restored from a snapshot."""
    directory = tmp_path_factory.mktemp("openbao")
    with OpenBaoServer.start(directory, authority, clustered=True) as server:
        yield server


@pytest.fixture(scope="module")
def cluster(installation):
    """An installation with a short refresh interval, in which only the controller is stopped."""
    admin = installation.administrator
    directory = Path(mkdtemp(dir=installation.directory))
    set_env = ("set", "env", f"deployment/{NAMESPACE}", "-n", NAMESPACE)
    admin.kubectl(*set_env, f"SECRET_REFRESH_INTERVAL={INTERVAL}s")
    with controller(installation):  # creates the Secrets that Metacontroller reads
        pass
    with (
        third_party.metacontroller(installation, directory),
        third_party.external_secrets(installation, directory),
    ):
        yield installation
    admin.kubectl(*set_env, "SECRET_REFRESH_INTERVAL-")
