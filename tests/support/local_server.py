"""`hooks serve --local` as a process, and curl."""

import os
import re
import subprocess
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from hooks_demo.servers.programs import cache_directory
from tests.support.missing import require
from tests.support.server.process import ROOT
from tests.support.variables import wrong_variables


class CurlResponse(NamedTuple):
    status: int
    body: str


@dataclass
class LocalServer:
    process: subprocess.Popen
    example: str
    log: Path

    @property
    def port(self):
        return int(re.search(r":(\d+)/", self.example)[1])

    def curl(self, path, *options, stdin=None):
        """Return the status and the body of a response."""
        require("curl")
        url = f"http://127.0.0.1:{self.port}{path}"
        command = ["curl", "-sS", "-w", "%{http_code}", url, *options]
        output = subprocess.check_output(command, input=stdin, cwd=ROOT, env={}).decode()
        return CurlResponse(int(output[-3:]), output[:-3])


def shell(command, cwd=ROOT):
    """Run a curl command as a user behind a proxy would."""
    require("curl")
    environment = {"PATH": os.defpath, **wrong_variables()}
    return subprocess.check_output(["/bin/sh", "-c", command], cwd=cwd, env=environment)


@contextmanager
def local_server(hooks, directory, **environment):
    """Run the command `hooks` in a directory, until it has printed its example."""
    log = directory / "server.log"
    with log.open("w") as errors:
        process = subprocess.Popen(
            [*hooks, "serve", "--local", "--port=0"],
            cwd=directory,
            env={"XDG_CACHE_HOME": cache_directory().parent, **environment},
            stdout=subprocess.PIPE,
            stderr=errors,
            text=True,
        )
    with process:
        try:
            example = next((line.strip() for line in process.stdout if "curl" in line), "")
            assert example, log.read_text()
            yield LocalServer(process, example, log)
        finally:
            process.terminate()
