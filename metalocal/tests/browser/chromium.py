"""Headless Chromium, controlled through the DevTools protocol."""

import base64
import itertools
import json
import os
import shutil
import time
from pathlib import Path
from typing import Any, Self

import requests
import websocket

from metalocal.processes import Process

_SECONDS = 120.0


class Chromium:
    """One page of a browser without the internet; a context manager."""

    def __init__(self, directory: Path) -> None:
        """Start Chromium, which keeps its files in an existing directory."""
        program = shutil.which("chromium")
        assert program is not None, "chromium is needed: apt-get install chromium"
        flags = ["--headless=new", "--no-sandbox", "--disable-gpu", "--remote-debugging-port=0"]
        flags.append("--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost")
        self._process = Process(
            [program, *flags, "--window-size=1280,800", f"--user-data-dir={directory}"],
            log=directory / "chromium.log",
            env={"PATH": os.defpath, "HOME": str(directory)},
        )
        port_file = directory / "DevToolsActivePort"
        self._process.wait_until(lambda: port_file.read_text().count("\n") > 0, despite=(OSError,))
        port = port_file.read_text().splitlines()[0]
        page = next(
            each
            for each in requests.get(f"http://127.0.0.1:{port}/json", timeout=10).json()
            if each["type"] == "page"
        )
        # Without an Origin, since only pages of the browser itself may connect.
        self._socket = websocket.create_connection(
            page["webSocketDebuggerUrl"], timeout=_SECONDS, suppress_origin=True
        )
        self._numbers = itertools.count(1)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._socket.close()
        self._process.stop()

    def open(self, url: str) -> None:
        """Go to a page."""
        self._call("Page.navigate", url=url)

    def evaluate(self, expression: str) -> Any:
        """Evaluate a JavaScript expression in the page, and return its value."""
        response = self._call("Runtime.evaluate", expression=expression, returnByValue=True)
        assert "exceptionDetails" not in response, response
        return response["result"].get("value")

    def until(self, expression: str) -> Any:
        """Wait until an expression is true in the page, and return it."""
        end = time.monotonic() + _SECONDS
        while not (found := self.evaluate(expression)):
            if time.monotonic() > end:
                raise TimeoutError(expression, self.evaluate("document.body.innerText"))
            time.sleep(0.05)  # noqa: TID251  polls
        return found

    def press(self, key: str) -> None:
        """Press a key."""
        for kind in ("keyDown", "keyUp"):
            self._call("Input.dispatchKeyEvent", type=kind, key=key)

    def picture(self) -> bytes:
        """Return the page as PNG."""
        return base64.b64decode(self._call("Page.captureScreenshot")["data"])

    def _call(self, method: str, **parameters: Any) -> Any:
        number = next(self._numbers)
        self._socket.send(json.dumps({"id": number, "method": method, "params": parameters}))
        while True:
            response = json.loads(self._socket.recv())
            if response.get("id") == number:
                return response["result"]
