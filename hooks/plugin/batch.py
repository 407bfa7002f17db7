"""The plugin's side of `hooks batch`, which runs a command for several targets in one process."""

import json
import subprocess
from collections.abc import Generator, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import IO, NamedTuple, cast

from hooks.commands import EXIT_FAILURE, print_errors


class Outcome(NamedTuple):
    """The exit code and the output of a command for one target."""

    code: int
    printed: str


@dataclass(frozen=True, slots=True)
class Batch:
    """A command of `hooks`, the arguments of each target, and the options for all of them."""

    command: str
    targets: Sequence[Sequence[str]]
    options: Sequence[str] = ()

    @property
    def arguments(self) -> list[str]:
        """The arguments of `hooks` for the process that `read` takes."""
        return ["batch", self.command, *(f"--option={each}" for each in self.options)]

    def read(self, process: subprocess.Popen[bytes]) -> Generator[Outcome, None, int]:
        """Send the targets, yield each outcome as it arrives, and return how many did.

        The input stays open meanwhile, because `adopt` takes its end for an interruption.
        """
        stdin = cast("IO[bytes]", process.stdin)
        count = 0
        try:
            with suppress(BrokenPipeError):
                stdin.write(json.dumps(self.targets).encode() + b"\n")
                stdin.flush()
            for line in cast("IO[bytes]", process.stdout):
                try:
                    outcome = Outcome(**json.loads(line))
                except ValueError:  # the output was cut
                    break
                count += 1
                yield outcome
        finally:
            with suppress(BrokenPipeError):
                stdin.close()
        return count

    def missing(self, count: int, exit_code: int) -> Iterator[Outcome]:
        """Yield a failure for each target that is left after a process has reported `count`."""
        total = len(self.targets)
        if count < total:
            print_errors(f"{self.command} has no result for the last {total - count} of {total}")
        for _ in range(count, total):
            yield Outcome(exit_code or EXIT_FAILURE, "")
