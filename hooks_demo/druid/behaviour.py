"""The simulator's configuration: its version, its outages and its users.

Any thread may change it at any time.
"""

import re
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Literal

from hooks_demo.druid.responses import Document

Overlord = Literal["up", "starting", "down", "killed"]
Hadoop = Literal["runs", "disabled", "removed", "unknown"]

_OWN_IDS_SINCE = 34
_SKIPS_RESTARTS_SINCE = 33
_EXPLAINS_MISSING_COMPACTION_SINCE = 32
_NO_HADOOP_SINCE = 37


@dataclass(frozen=True, slots=True)
class User:
    """A user and the permissions of the basic-security extension.

    Attributes:
        read, write: regular expressions that match the permitted datasources.
        external: may read the sources of EXTERN.
        config: may change the automatic compaction config.
        state: may query the leader.
        other_passwords: also accepted, because the demo's one simulator stands for many clusters.
    """

    password: str = field(repr=False)
    read: str = ".*"
    write: str = ".*"
    external: bool = True
    config: bool = True
    state: bool = True
    other_passwords: frozenset[str] = field(default=frozenset(), repr=False)

    def may(self, action: Literal["read", "write"], datasource: str) -> bool:
        """Return whether the user may read or write a datasource."""
        pattern = self.read if action == "read" else self.write
        return re.fullmatch(pattern, datasource) is not None


@dataclass(slots=True)
class Behaviour:
    """How the simulated Druid behaves and fails.

    Attributes:
        version: determines whether supervisors have their own IDs and may change their stream,
            and how Hadoop tasks are handled.
        users: by name; empty disables authentication.
        anonymous: requests without credentials may do anything, as with the anonymous
            authenticator.
        overlord: "starting" is a leader that is not ready, "down" was stopped, and "killed"
            crashed without the Router noticing.
        management_proxy: whether the Router forwards to the Coordinator and Overlord.
        sql: whether the multi-stage-query extension is loaded.
        queue: how many tasks may run before the next is rejected with 429.
        compacts: what runs automatic compaction.
        lingering: whether a task keeps running after a shutdown request, until `Tasks.end`.
        creation_error: the exception message when a supervisor is created; empty for none.
        detailed_errors: druid.server.http.showDetailedJettyErrors.
        hadoop: how index_hadoop tasks are handled; None to follow the version.
        seconds: after how long tasks succeed and supervisors start automatically; None for never.
        now: returns the Unix time.
    """

    version: str = "33.0.0"
    users: dict[str, User] = field(default_factory=dict)
    anonymous: bool = False
    overlord: Overlord = "up"
    management_proxy: bool = True
    sql: bool = True
    queue: int = 1_000_000
    compacts: Literal["Coordinator", "Supervisor"] = "Coordinator"
    lingering: bool = False
    creation_error: str = ""
    detailed_errors: bool = True
    hadoop: Hadoop | None = None
    seconds: float | None = None
    now: Callable[[], float] = time.time

    @property
    def honours_ids(self) -> bool:
        """Whether a supervisor can have its own ID, and cannot change its stream."""
        return self._release >= _OWN_IDS_SINCE

    @property
    def skips_restarts(self) -> bool:
        """Whether resubmitting an unchanged supervisor can skip the restart."""
        return self._release >= _SKIPS_RESTARTS_SINCE

    @property
    def compacts_by_overlord(self) -> bool:
        """Whether the Overlord has an API for compaction configs."""
        return self._release >= _SKIPS_RESTARTS_SINCE

    @property
    def explains_missing_compaction(self) -> bool:
        """Whether the 404 for a datasource without a compaction config has a body."""
        return self._release >= _EXPLAINS_MISSING_COMPACTION_SINCE

    @property
    def hadoop_tasks(self) -> Hadoop:
        """How an index_hadoop task is handled."""
        if self.hadoop:
            return self.hadoop
        if self._release >= _NO_HADOOP_SINCE:
            return "removed"
        return "disabled" if self._release >= _OWN_IDS_SINCE else "runs"

    def time(self) -> str:
        """Return the current time in Druid's format."""
        text = datetime.fromtimestamp(self.now(), UTC).isoformat(timespec="milliseconds")
        return text.replace("+00:00", "Z")

    def is_due(self, since: float) -> bool:
        """Return whether a task or supervisor that started at this time should advance."""
        return self.seconds is not None and self.now() - since >= self.seconds

    @property
    def _release(self) -> int:
        return int(self.version.split(".")[0])


@dataclass(frozen=True, slots=True)
class Submission:
    """An accepted ingestion spec and its ID."""

    endpoint: Literal["task", "sql", "supervisor"]
    id: str
    document: Document = field(repr=False)
