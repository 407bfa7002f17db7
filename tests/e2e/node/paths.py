"""Directories and network addresses of the node.

They are fixed, so that the next node can clean up after one that was killed.
"""

import os
from pathlib import Path

HERE = Path(__file__).parent
ROOT = HERE.parents[2]

CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "database-hooks"  # noqa: TID251  not a controller setting
# containerd's image store, which is kept so that images are unpacked only once.
STORE = CACHE / "node" / "containerd"

RUN = Path("/tmp/database-hooks-node")  # noqa: S108  mode 0700, and removed at the end
SOCKET = RUN / "containerd.sock"
# Kept until the next node starts.
LOGS = CACHE / "node" / "log"

NAME = "node"
# The bridge's address is also the node's, the API server's and the name server's.
BRIDGE = "hooks-node"
ADDRESS = "10.219.88.1"
PODS = "10.219.88.0/24"
FIRST_POD = "10.219.88.10"
SERVICES = "10.219.89.0/24"
API_SERVICE = "10.219.89.1"
API_PORT = 6443
DNS_PORT = 53
API = f"https://{ADDRESS}:{API_PORT}"
