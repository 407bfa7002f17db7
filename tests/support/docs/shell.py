"""A shell that runs documentation code blocks verbatim, with a fake kubectl."""

import json
import os
import shlex
import socketserver
import subprocess
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from tests.support.tools.programs import PYTHON

PROGRAM = """
import json, socket, sys
reads = any(word in ("-", "--patch-file=/dev/stdin") for word in sys.argv)
request = json.dumps([sys.argv[1:], sys.stdin.read() if reads else ""])
with socket.create_connection(("127.0.0.1", {port})) as server, server.makefile("rw") as file:
    print(request, file=file, flush=True)
    code, output = json.loads(file.readline())
(sys.stderr if code else sys.stdout).write(output)
sys.exit(code)
"""


@dataclass(frozen=True)
class Shell:
    """A shell.

    Attributes:
        home: the working directory.
        kubectl: handles each `kubectl` command, given its arguments and standard input.
        environment: additional variables; its PATH precedes the system's.
    """

    home: Path
    kubectl: Callable[[Sequence[str], str], str]
    environment: Mapping[str, str] = field(default_factory=dict)

    def run_shell(self, block: str) -> str:
        """Run a block, and return what it prints."""
        path = f"{self.home}:{self.environment.get('PATH', '')}:{os.defpath}"
        with self._serving_kubectl():
            result = subprocess.run(
                ["/bin/sh", "-ec", block],
                cwd=self.home,
                env={**self.environment, "HOME": str(self.home), "PATH": path},
                capture_output=True,
                text=True,
                timeout=120,
                check=False,
            )
        assert result.returncode == 0, (block, result.stdout, result.stderr)
        return result.stdout

    @contextmanager
    def _serving_kubectl(self) -> Iterator[None]:
        kubectl = self.kubectl

        class Handler(socketserver.StreamRequestHandler):
            def handle(self) -> None:
                args, stdin = json.loads(self.rfile.readline())
                try:
                    response = (0, kubectl(args, stdin))
                except Exception as error:  # noqa: BLE001  reported by the failing block
                    response = (1, f"kubectl {' '.join(args)}: {error!r}\n")
                self.wfile.write(json.dumps(response).encode() + b"\n")

        with socketserver.TCPServer(("127.0.0.1", 0), Handler) as server:
            source = shlex.quote(PROGRAM.format(port=server.server_address[1]))
            program = self.home / "kubectl"
            program.write_text(f'#!/bin/sh\nexec {PYTHON} -ISc {source} "$@"\n')
            program.chmod(0o755)
            thread = threading.Thread(target=server.serve_forever, args=(0.01,))
            thread.start()
            try:
                yield
            finally:
                server.shutdown()
                thread.join()
