"""One `kubectl exec`, which ends even if its connection goes silent.

Beside the script, the Pod writes NUL bytes to stderr. These keepalives tell a dead connection from
a slow script, and keep a proxy from closing the connection as idle.
"""

import os
import signal
import subprocess
import sys
import threading
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from typing import IO, cast

Write = Callable[[bytes], object]
CHUNK = 2**20
TICK_SECONDS = 1.0
_KEEPALIVE_SECONDS = 5
_KEPT_ERRORS = 2**16


def with_keepalives(script: str) -> str:
    """Return a script that sends keepalives while it runs this one."""
    pause = f"{{ sleep {_KEEPALIVE_SECONDS} && kill -0 $$; }} 2>&1"
    return f"while {pause}; do printf '\\0' >&2; done >/dev/null &\n({script}\n)\nkill $!"


class Call:
    """A running kubectl. Leaving the `with` block kills it.

    Attributes:
        errors: the end of the error output of both kubectl and the script.
        has_keepalive: whether a keepalive has arrived, so the connection has worked for a while.
    """

    def __init__(
        self, argv: Sequence[str], silence: int, aborted: threading.Event, show: Write | None
    ) -> None:
        """Kill it after `silence` seconds without a byte, or once aborted. `show` gets stderr."""
        self.errors = b""
        self.has_keepalive = False
        self._silent_ticks = 0
        self._busy: set[int] = set()
        self._closed = threading.Event()
        pipe = subprocess.PIPE
        self._process = subprocess.Popen(  # noqa: S603  no local shell
            argv, stdin=pipe, stdout=pipe, stderr=pipe, start_new_session=True
        )
        self._listener = threading.Thread(target=self._listen, args=[show], daemon=True)
        self._listener.start()
        threading.Thread(target=self._watch, args=[silence, aborted], daemon=True).start()

    def communicate(self, source: Iterable[bytes], write: Write) -> None:
        """Send all input, and then pass the output to `write`. Either may have been cut."""
        stdin = cast("IO[bytes]", self._process.stdin)
        with suppress(BrokenPipeError):
            stdin.writelines(source)
            stdin.close()
        for chunk in self._read(self._process.stdout):
            write(chunk)
        self._listener.join()

    def __enter__(self) -> Call:
        return self

    def __exit__(self, *_: object) -> None:
        self._closed.set()
        self._kill()
        self._listener.join(TICK_SECONDS)
        self._process.wait()
        with suppress(BrokenPipeError):
            self._process.__exit__(None, None, None)

    def _read(self, stream: IO[bytes] | None) -> Iterator[bytes]:
        descriptor = cast("IO[bytes]", stream).fileno()
        while not self._closed.is_set() and (chunk := os.read(descriptor, CHUNK)):
            self._silent_ticks = 0
            self._busy.add(descriptor)  # a pager that waits holds back the keepalives too
            yield chunk
            self._busy.remove(descriptor)

    def _listen(self, show: Write | None) -> None:
        for chunk in self._read(self._process.stderr):
            text = chunk.replace(b"\0", b"")
            self.has_keepalive |= text != chunk
            self.errors = (self.errors + text)[-_KEPT_ERRORS:]
            if show:
                show(text)

    def _watch(self, silence: int, aborted: threading.Event) -> None:
        while not self._closed.wait(TICK_SECONDS):
            self._silent_ticks = 0 if self._busy else self._silent_ticks + 1
            if self._silent_ticks >= silence or aborted.is_set():
                self._kill()

    def _kill(self) -> None:
        with suppress(OSError):
            if sys.platform == "win32":
                self._process.kill()
            else:  # kubectl may be a wrapper, whose child would keep the pipes open
                os.killpg(self._process.pid, signal.SIGKILL)
