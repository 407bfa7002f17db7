"""Runs containerd and imports the images for the Pods.

It uses Debian's containerd, runc and CNI plugins. Images are only imported, never pulled.
"""

import json
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from metalocal.processes import Process
from tests.e2e.node.images import PAUSE
from tests.e2e.node.paths import ADDRESS, BRIDGE, FIRST_POD, LOGS, PODS, RUN, SOCKET, STORE
from tests.e2e.node.programs import PATH, Failed, find, run

NETWORK = "database-hooks-node"
_CNI = RUN / "cni"

# restrict_oom_score_adj: if root lacks CAP_SYS_RESOURCE, as in many sandboxes, no Pod starts
# without it, and runc's error does not name the cause.
_CONFIG = f"""
version = 2
root = "{STORE}"
state = "{RUN}/containerd"
oom_score = 0
disabled_plugins = ["io.containerd.snapshotter.v1.aufs", "io.containerd.snapshotter.v1.btrfs",
  "io.containerd.snapshotter.v1.devmapper", "io.containerd.snapshotter.v1.zfs"]
[grpc]
  address = "{SOCKET}"
[ttrpc]
  address = "{SOCKET}.ttrpc"
[plugins."io.containerd.internal.v1.opt"]
  path = "{RUN}/opt"
[plugins."io.containerd.nri.v1.nri"]
  disable = true
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "{PAUSE}"
  restrict_oom_score_adj = true
  disable_apparmor = true
  stream_server_address = "127.0.0.1"
  stream_server_port = "0"
  [plugins."io.containerd.grpc.v1.cri".containerd]
    snapshotter = "overlayfs"
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "/usr/lib/cni"
    conf_dir = "{_CNI}"
"""

_PLUGIN = {
    "type": "bridge",
    "bridge": BRIDGE,
    "isGateway": True,
    "ipMasq": False,
    "hairpinMode": True,  # lets a Pod reach itself through its Service
    "ipam": {
        "type": "host-local",
        "dataDir": f"{RUN}/addresses",
        "ranges": [[{"subnet": PODS, "rangeStart": FIRST_POD, "gateway": ADDRESS}]],
        "routes": [{"dst": "0.0.0.0/0"}],
    },
}


def start(archives: Sequence[Path]) -> Process:
    """Start containerd and import the images."""
    config = RUN / "containerd.toml"
    config.write_text(_CONFIG)
    _CNI.mkdir()
    network = {"cniVersion": "1.0.0", "name": NETWORK, "plugins": [_PLUGIN]}
    (_CNI / "bridge.conflist").write_text(json.dumps(network))
    containerd = Process(
        [str(find("containerd")), "--config", str(config)],
        log=LOGS / "containerd.log",
        env={"PATH": PATH},
    )
    containerd.wait_until(_is_ready, despite=(Failed,))
    _remove_containers()
    for archive in archives:
        _ctr("images", "import", str(archive))
    return containerd


def tag(image: str, name: str) -> None:
    """Give an imported image another name."""
    _ctr("images", "tag", "--force", image, name)


def remove_all() -> None:
    """Stop and remove all containers. Does nothing if containerd is not running."""
    with suppress(Failed):
        for task in _ctr("tasks", "list", "--quiet").split():
            with suppress(Failed):
                _ctr("tasks", "delete", "--force", task)
        _remove_containers()


def _remove_containers() -> None:
    for container in _ctr("containers", "list", "--quiet").split():
        with suppress(Failed):
            _ctr("containers", "delete", container)


def _is_ready() -> bool:
    return bool(_ctr("version"))


def _ctr(*arguments: str) -> str:
    return run("ctr", "--address", str(SOCKET), "--namespace", "k8s.io", *arguments)
