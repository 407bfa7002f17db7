import pytest

from hooks_demo.servers.openbao import OpenBaoServer


@pytest.fixture(scope="session")
def openbao(authority, tmp_path_factory):
    """A server with Raft storage, which can be restored from a snapshot."""
    directory = tmp_path_factory.mktemp("openbao")
    with OpenBaoServer.start(directory, authority, clustered=True) as server:
        yield server
