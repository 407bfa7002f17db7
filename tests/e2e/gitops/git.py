"""Git repositories that are served over HTTP on loopback."""

import os
import subprocess
from dataclasses import dataclass
from pathlib import Path

from metalocal.http_server import Request, Response

_ENVIRONMENT = {"PATH": os.defpath}
_AUTHOR = ("-c", "user.name=Test", "-c", "user.email=test@example.invalid")


@dataclass(frozen=True)
class Repository:
    """A work tree and its URL."""

    path: Path
    url: str

    def git(self, *args: str) -> str:
        """Run Git in the work tree, and return its output."""
        command = ["git", *_AUTHOR, *args]
        return subprocess.check_output(command, cwd=self.path, env=_ENVIRONMENT, text=True).strip()

    def commit(self, files: dict[str, str | None]) -> str:
        """Write or, for None, delete files; commit the work tree and return the commit's ID."""
        if not (self.path / ".git").exists():
            self.path.mkdir(exist_ok=True)
            self.git("init", "--quiet", "--initial-branch=main")
        for name, text in files.items():
            path = self.path / name
            if text is None:
                path.unlink()
            else:
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_text(text)
        self.git("add", "--all")
        self.git("commit", "--quiet", "--message=Change")
        return self.git("rev-parse", "HEAD")


def respond(root: Path, request: Request) -> Response:
    """Handle a request for a repository in `root`, with Git's CGI program."""
    environment = _ENVIRONMENT | {
        "GIT_PROJECT_ROOT": str(root),
        "GIT_HTTP_EXPORT_ALL": "1",
        "REQUEST_METHOD": request.method,
        "PATH_INFO": request.path,
        "QUERY_STRING": request.target.partition("?")[2],
        "CONTENT_TYPE": request.headers.get("Content-Type", ""),
        "HTTP_CONTENT_ENCODING": request.headers.get("Content-Encoding", ""),
    }
    command = ["git", "http-backend"]
    output = subprocess.check_output(command, input=request.body, env=environment)
    head, _, body = output.partition(b"\r\n\r\n")
    headers = dict(line.split(": ", 1) for line in head.decode().splitlines())
    return Response(int(headers.pop("Status", "200")[:3]), body, headers)
