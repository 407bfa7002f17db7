"""A real cluster with a lagging standby that serves stale reads."""

from collections.abc import Iterator
from dataclasses import dataclass, replace

import pytest

from hooks.account.credential.gates import take_over
from hooks.clients import Credentials, CredentialStore, StoredCredential
from hooks.clients.openbao import OpenBao, TokenFile
from hooks.clients.openbao.transport import USE_ACTIVE_NODE
from hooks.core.deadline import Deadline
from hooks.core.errors import Taken, Unavailable
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import MOUNT, OpenBaoServer
from metalocal.processes import free_port
from tests.support.accounts.login_facts import OWN
from tests.support.openbao import BASE, RULES, ReplicationRelay
from tests.support.server.process import until

pytestmark = pytest.mark.exhaustive

OWNER = {"tenant-uid": "4f1c"}
KNOWN = f"{BASE}/shop/known"
UNUSED = f"{BASE}/shop/unused"
REWRITTEN = f"{BASE}/shop/remade"
FIRST = Credentials("orders", "first-password")
SECOND = Credentials("orders", "second-password")
LATE = Unavailable("OpenBao", "stale read from a standby", fix=USE_ACTIVE_NODE)


@dataclass
class Cluster:
    """Clients of the same mount, on the active server and on the standby."""

    active: CredentialStore
    standby: CredentialStore


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory, authority: Authority) -> Iterator[Cluster]:
    """A cluster whose standby has the initial credentials, and receives no further updates."""
    directory = tmp_path_factory.mktemp("cluster")
    news = free_port()
    with (
        ReplicationRelay(news) as relay,
        OpenBaoServer.start(directory / "active", authority, clustered=True) as active,
        OpenBaoServer.start_standby(
            directory / "standby", authority, active, cluster_port=news, advertised_port=relay.port
        ) as standby,
    ):
        (directory / "token").write_text(active.token(RULES))
        auth = TokenFile(directory / "token")
        stores = [
            OpenBao(address=server.address, mount=MOUNT, auth=auth, ca_file=authority.ca_file).bind(
                Deadline(300)
            )
            for server in (active, standby)
        ]
        created = Cluster(*stores)
        for path in (KNOWN, UNUSED, REWRITTEN):
            created.active.reserve(path, OWNER)
            created.active.store(path, FIRST, after=0)
        created.active.store(REWRITTEN, SECOND, after=1)
        until(lambda: _up_to_date(created))
        relay.go_silent()
        yield created
        # Otherwise the active server waits for the silent standby when it stops.
        relay.close()


def _up_to_date(cluster: Cluster) -> bool:
    try:
        return cluster.standby.read(REWRITTEN, confirmed=True) == StoredCredential(2, OWNER, SECOND)
    except Unavailable:
        return False


def test_confirmed_read_rejects_stale_version(cluster: Cluster) -> None:
    assert cluster.standby.read(KNOWN, confirmed=True) == StoredCredential(1, OWNER, FIRST)
    cluster.active.store(KNOWN, SECOND, after=1)
    assert cluster.standby.read(KNOWN) == StoredCredential(1, OWNER, FIRST)
    with pytest.raises(Unavailable) as raised:
        cluster.standby.read(KNOWN, confirmed=True)
    assert raised.value == LATE


def test_confirmed_read_rejects_version_from_before_recreation(cluster: Cluster) -> None:
    cluster.active.destroy(REWRITTEN)
    cluster.active.reserve(REWRITTEN, OWNER)
    cluster.active.store(REWRITTEN, FIRST, after=0)
    with pytest.raises(Unavailable) as raised:
        cluster.standby.read(REWRITTEN, confirmed=True)
    assert raised.value == LATE


def test_unreplicated_path_raises_stale_read(cluster: Cluster, path: str) -> None:
    assert cluster.standby.read(path) is None
    cluster.active.reserve(path, OWNER)
    with pytest.raises(Unavailable) as raised:
        cluster.standby.read(path)
    assert raised.value == LATE


def test_reservation_through_standby_is_checked_by_active_node(cluster: Cluster, path: str) -> None:
    cluster.active.reserve(path, OWNER)
    with pytest.raises(Taken):
        cluster.standby.reserve(path, {"tenant-uid": "another"})
    assert cluster.active.read(path) == StoredCredential(0, OWNER, credentials=None)


def test_write_through_standby_is_visible_immediately(cluster: Cluster) -> None:
    another = {"tenant-uid": "another"}
    cluster.standby.reassign(KNOWN, another, was=OWNER["tenant-uid"])
    known = cluster.standby.read(KNOWN)
    assert known is not None
    assert known.owner == another
    cluster.standby.destroy(KNOWN)
    assert cluster.standby.read(KNOWN) is None


def test_path_is_taken_over_through_a_lagging_standby(cluster: Cluster) -> None:
    successor = {"tenant-uid": "successor"}
    unused = StoredCredential(1, OWNER, FIRST)
    written = take_over(cluster.standby, replace(OWN, kv_path=UNUSED), unused, successor)
    assert cluster.active.read(UNUSED) == StoredCredential(2, successor, written.credentials)
