"""Resolves Service DNS names for a program on the host.

The program gets a mount namespace of its own, in which /etc/resolv.conf is that of a pod.
"""

from tests.e2e.node.paths import ADDRESS, RUN
from tests.e2e.node.programs import find

_RESOLV = f"""search svc.cluster.local cluster.local
nameserver {ADDRESS}
options ndots:5
"""
_SCRIPT = 'mount --bind "$0" /etc/resolv.conf && exec "$@"'


def with_cluster_names(*command: str) -> list[str]:
    """Wrap a command so that it resolves names with the cluster's DNS."""
    file = RUN / "services.conf"
    file.write_text(_RESOLV)
    options = ("--mount", "--propagation", "private", "/bin/sh", "-c", _SCRIPT, str(file))
    return [str(find("unshare")), *options, *command]
