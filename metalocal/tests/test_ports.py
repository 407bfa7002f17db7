"""`free_port` in parallel processes, such as the workers of a test run."""

import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest

pytestmark = pytest.mark.servers

TAKE_PORTS = """
import resource, sys
from metalocal.processes import free_port
resource.setrlimit(resource.RLIMIT_NOFILE, (128, 128))
print(*(free_port() for _ in range(int(sys.argv[1]))), flush=True)
sys.stdin.read()
"""


def start_taking_ports(count):
    """Start a process that prints its ports, and then runs until its input is closed."""
    return subprocess.Popen(
        [sys.executable, "-S", "-c", TAKE_PORTS, str(count)],
        cwd=Path(__file__).parents[2],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
    )


def test_twelve_processes_get_no_port_twice():
    with ExitStack() as stack:
        processes = [stack.enter_context(start_taking_ports(50)) for _ in range(12)]
        ports = {port for each in processes for port in each.stdout.readline().split()}
    assert len(ports) == 12 * 50


def test_reservations_do_not_exhaust_file_descriptors():
    output, _ = start_taking_ports(500).communicate()
    assert len(output.split()) == 500
