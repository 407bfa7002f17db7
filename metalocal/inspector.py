"""The web inspector, which shows hook calls in a browser. The page is inspector.html.

Each call is shown with its trigger, its writes, and a diff against the previous call for the same
object. A call can be resent after the hook was edited.

Calls may contain secrets, so the server accepts only local requests from its own page.
"""

import difflib
import json
import threading
import time
from collections import deque
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import urlsplit

from metalocal.http_server import HttpServer, Request, Response
from metalocal.metacontroller.events import (
    ChildNameTaken,
    Event,
    HookCalled,
    SyncEnded,
    SyncStarted,
    WriteCompleted,
)
from metalocal.metacontroller.webhook import resend

if TYPE_CHECKING:
    from hooks.shared.manifests import Manifest
    from metalocal.metacontroller.state import Item
    from metalocal.metacontroller.webhook import HookConnection

PAGE = Path(__file__).with_name("inspector.html")
_MAX_BYTES = 64 * 1024 * 1024
"""The total size of the stored calls; the oldest are dropped first."""
_MAX_DIFF_LINES = 20_000
"""Longer documents are not diffed."""
_LOCAL_HOSTS = frozenset({"127.0.0.1", "localhost"})
DiffLines = list[tuple[str, str]]
"""The lines of a diff: `+`, `-` or a space, and the text."""


@dataclass(slots=True)
class Call:
    """A call and its result; `before` numbers the previous call for the same object and hook."""

    number: int
    at: float
    called: HookCalled
    why: tuple[str, ...]
    before: int
    writes: list[str] = field(default_factory=list)
    error: str = ""

    @property
    def size(self) -> int:
        """Return the size of the request and the response in bytes."""
        return len(self.called.request) + len(self.called.response)

    def line(self) -> Manifest:
        """Return the call's entry in the list."""
        called = self.called
        return {
            "number": self.number,
            "at": time.strftime("%H:%M:%S", time.localtime(self.at)),
            "object": str(called.item),
            "hook": called.hook,
            "status": called.status,
            "ms": round(called.seconds * 1000),
            "why": list(self.why),
            "wrote": list(dict.fromkeys(self.writes)),
            "error": self.error,
        }


class Inspector:
    """Stores the calls of a runner, which reports them to `handle`, and serves the page."""

    def __init__(self, connection: HookConnection) -> None:
        self._connection = connection
        self._lock = threading.Lock()
        self._calls: deque[Call] = deque()
        self._bytes = 0
        self._next = 1
        self._why: dict[Item, tuple[str, ...]] = {}
        self._last: dict[tuple[Item, str], int] = {}
        self._open: dict[Item, Call] = {}

    def server(self, port: int = 0) -> HttpServer:
        """Return the server of the page."""
        return HttpServer(self._respond, address=("127.0.0.1", port))

    def handle(self, event: Event) -> None:
        """Record an event. Writes and errors are attached to the object's latest call."""
        with self._lock:
            match event:
                case SyncStarted():
                    self._why[event.item] = event.why
                case HookCalled():
                    self._store(event)
                case WriteCompleted() if event.item in self._open:
                    refused = f", rejected: {event.refused}" if event.refused else ""
                    self._open[event.item].writes.append(event.what + refused)
                case ChildNameTaken() if event.item in self._open:
                    self._open[event.item].writes.append(event.what)
                case SyncEnded() if event.item in self._open:
                    self._open.pop(event.item).error = event.error
                case _:
                    pass

    def _store(self, called: HookCalled) -> None:
        key = (called.item, called.hook)
        why = self._why.get(called.item, ())
        call = Call(self._next, time.time(), called, why, self._last.get(key, 0))
        self._next += 1
        self._last[key] = call.number
        self._open[called.item] = call
        self._calls.append(call)
        self._bytes += call.size
        while self._bytes > _MAX_BYTES and len(self._calls) > 1:
            self._bytes -= self._calls.popleft().size

    # The page

    def _respond(self, request: Request) -> Response:
        if urlsplit(f"//{request.headers.get('Host', '')}").hostname not in _LOCAL_HOSTS:
            return Response(403, b"only this machine may ask")
        match request.method, *request.path.strip("/").split("/"):
            case "GET", "":
                headers = {
                    "Content-Type": "text/html; charset=utf-8",
                    "Content-Security-Policy": "default-src 'self' 'unsafe-inline'",
                }
                return Response(200, PAGE.read_bytes(), headers)
            case "GET", "calls":
                return Response.of(self._list(int(request.query.get("after") or 0)))
            case "GET", "calls", number:
                return self._details(number)
            # A cross-site form cannot set this header.
            case "POST", "calls", number, "again" if "X-Metalocal" in request.headers:
                return self._resend(number)
            case _:
                return Response(404)

    def _list(self, after: int) -> Manifest:
        """Return the calls after a number, and recent earlier ones, whose result may be new."""
        with self._lock:
            return {"calls": [call.line() for call in self._calls if call.number > after - 50]}

    def _find(self, number: str | int) -> Call | None:
        with self._lock:
            return next((call for call in self._calls if str(call.number) == str(number)), None)

    def _details(self, number: str) -> Response:
        call = self._find(number)
        if call is None:
            return Response(404)
        request = _pretty(call.called.request)
        response = _pretty(call.called.response)
        before = self._find(call.before)
        return Response.of(
            {
                **call.line(),
                "url": call.called.url,
                "request": request,
                "answer": response,
                "before": before and before.number,
                "asked": before and diff_lines(_pretty(before.called.request), request),
                "answered": before and diff_lines(_pretty(before.called.response), response),
            }
        )

    def _resend(self, number: str) -> Response:
        """Resend a call and show the response, without applying it."""
        call = self._find(number)
        if call is None:
            return Response(404)
        resent = resend(self._connection, call.called)
        text = _pretty(resent.response)
        changes = diff_lines(_pretty(call.called.response), text) if resent.status else []
        return Response.of({"status": resent.status, "answer": text, "changes": changes})


def _pretty(body: bytes) -> str:
    """Return a body as indented JSON, without the controller, which never changes."""
    try:
        found: Any = json.loads(body)
    except ValueError:
        return body.decode(errors="replace")
    if isinstance(found, dict):
        found.pop("controller", None)
    return json.dumps(found, indent=2, sort_keys=True, ensure_ascii=False)


def diff_lines(before: str, after: str) -> DiffLines:
    """Return a diff with three lines of context; empty if the texts are equal."""
    old = before.splitlines()
    new = after.splitlines()
    if max(len(old), len(new)) > _MAX_DIFF_LINES:
        return [] if old == new else [(" ", "changed, but too large to diff")]
    found = list(difflib.unified_diff(old, new, lineterm=""))[2:]
    return [("@", "") if line[0] == "@" else (line[0], line[1:]) for line in found]
