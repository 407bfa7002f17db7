"""Each module gets its own cluster and servers, because it installs database-hooks in its own way.

The suite needs the real External Secrets and Flux; see docs/develop/testing.md.
"""

import pytest

from hooks_demo.servers.openbao import OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer
from tests.support.cluster import control_plane as control_planes
from tests.support.cluster.installation import supplied
from tests.support.tools.programs import path_from_env


@pytest.fixture(scope="module")
def installation(tmp_path_factory, authority):
    """A cluster that has only the prerequisites."""
    assert path_from_env("EXTERNAL_SECRETS_BIN"), (
        "set EXTERNAL_SECRETS_BIN; see docs/develop/testing.md"
    )
    directory = tmp_path_factory.mktemp
    with (
        control_planes.started(directory("control-plane"), authority) as control_plane,
        PostgresServer.start(directory("postgres"), authority) as postgres,
        OpenBaoServer.start(directory("openbao"), authority) as openbao,
    ):
        yield supplied(directory("installation"), control_plane, postgres, openbao)
