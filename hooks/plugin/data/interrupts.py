"""Handle Ctrl-C, a termination and a closed terminal alike."""

import signal
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from types import FrameType


def raised() -> AbstractContextManager[None]:
    """Make each of them raise KeyboardInterrupt during a block."""
    return _handled(signal.default_int_handler)


def ignored() -> AbstractContextManager[None]:
    """Let a short block finish although Ctrl-C is pressed again."""
    return _handled(lambda *_: None)


@contextmanager
def _handled(handler: Callable[[int, FrameType | None], object]) -> Iterator[None]:
    known = (each for each in signal.Signals if each.name in ("SIGINT", "SIGTERM", "SIGHUP"))
    caught = [each for each in known if signal.getsignal(each) != signal.SIG_IGN]  # as by nohup
    previous = {each: signal.signal(each, handler) for each in caught}
    try:
        yield
    finally:
        for number, restored in previous.items():
            signal.signal(number, restored)
