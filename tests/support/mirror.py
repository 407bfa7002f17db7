"""A Python package index on loopback."""

import threading
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

import flask
from werkzeug.serving import make_server


@dataclass
class Mirror:
    """A package index that refuses a request if its client or its path has one of `refused`."""

    wheels: Path
    refused: list[str] = field(default_factory=list)
    url: str = ""
    password: str | None = None
    downloaded: set[str] = field(default_factory=set)

    def respond(self, project, file=None):
        if any(each in f"{flask.request.user_agent} {flask.request.path}" for each in self.refused):
            flask.abort(403)
        if self.password != getattr(flask.request.authorization, "password", None):
            flask.abort(401)
        if file:
            self.downloaded.add(file)
            return (self.wheels / file).read_bytes()
        prefix = project.replace("-", "_") + "-"
        names = (e.name for e in self.wheels.glob("*.whl") if e.name.lower().startswith(prefix))
        return "<!DOCTYPE html>" + "".join(f'<a href="{name}">{name}</a>' for name in names)


@contextmanager
def serving(wheels, authority):
    """Serve a directory of wheels with TLS."""
    mirror = Mirror(wheels)
    app = flask.Flask(__name__)
    for rule in ("/<project>/", "/<project>/<file>"):
        app.add_url_rule(rule, rule, mirror.respond)
    pair = authority.issue("mirror", ips=["127.0.0.1"])
    with make_server("127.0.0.1", 0, app, threaded=True, ssl_context=(pair.cert, pair.key)) as http:
        threading.Thread(target=http.serve_forever).start()
        mirror.url = f"https://127.0.0.1:{http.port}"
        try:
            yield mirror
        finally:
            http.shutdown()
