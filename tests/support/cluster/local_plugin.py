"""`kubectl hooks`, with local processes in place of the Pod of `psql`, `dump` and `restore`.

Usage: python -m tests.support.cluster.local_plugin CA_FILE ARGUMENT...
"""

import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from hooks.plugin.__main__ import main
from hooks.plugin.data import pod
from hooks.plugin.kubectl import Kubectl
from tests.support.workspace import LocalPods


def read_secret(name, namespace):
    (secret,) = Kubectl().get("secret", name, "-n", namespace)
    return secret


if __name__ == "__main__":
    ca_file, *arguments = sys.argv[1:]
    with TemporaryDirectory() as directory:
        pod.started = LocalPods(read_secret, ca_file, Path(directory))
        sys.exit(main(arguments))
