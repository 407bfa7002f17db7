"""Batch input source that blocks until the test releases it."""

import json
import threading
from collections.abc import Mapping, Sequence
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, Self

_MAX_HOLD_SECONDS = 300.0


class HeldSource:
    """An HTTP server with one file of JSON rows. Leaving the block releases and stops it."""

    def __init__(self, rows: Sequence[Mapping[str, object]]) -> None:
        """Create the server. Tasks that read from it block until `release`."""
        content = "\n".join(map(json.dumps, rows)).encode()
        released = self._released = threading.Event()
        requested = self._requested = threading.Event()

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                requested.set()
                released.wait(_MAX_HOLD_SECONDS)
                self.send_response(200)
                self.send_header("Content-Length", str(len(content)))
                self.end_headers()
                self.wfile.write(content)

            def log_message(self, *_: object) -> None:
                """Suppress the request log."""

        self._server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self._thread = threading.Thread(target=self._server.serve_forever, daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.release()
        self._server.shutdown()
        self._server.server_close()
        self._thread.join()

    @property
    def input_source(self) -> dict[str, Any]:
        """The inputSource of an ingestion spec that reads the file."""
        return {"type": "http", "uris": [f"http://127.0.0.1:{self._server.server_port}/rows.json"]}

    def is_requested(self) -> bool:
        """Return whether a task has started to read the file."""
        return self._requested.is_set()

    def release(self) -> None:
        """Serve the file."""
        self._released.set()
