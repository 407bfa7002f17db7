"""The servers of this suite are not reachable from other machines."""

import re
import subprocess

import pytest


@pytest.mark.matrix
def test_every_process_listens_only_on_loopback(server, kafka):
    sockets = subprocess.check_output(["/bin/ss", "-Hltnp"], text=True).splitlines()
    for process in (*server.processes, kafka.process):
        addresses = (line.split()[3] for line in sockets if f"pid={process.pid}," in line)
        hosts = {re.sub(r"^\[::ffff:|\]?:\d+$", "", each) for each in addresses}
        assert hosts == {"127.0.0.1"}, process.name
