"""Logs and metrics: one JSON object per line on one stream, and one metrics registry.

Every log line, including those of libraries, is redacted here. This is only a safety net: code must
never pass a secret to a logger. Redaction recognizes keys and patterns, and cannot detect a bare
password in the middle of a sentence.
"""

import dataclasses
import logging
import re
import sys
from collections.abc import Mapping, MutableMapping
from functools import lru_cache
from typing import TextIO

import structlog
from prometheus_client import CollectorRegistry, Counter, Gauge, Histogram
from structlog.typing import EventDict, Processor, WrappedLogger

from hooks import __version__
from hooks.core.redaction import mask_secrets
from hooks.shared.masking import MASK

MAX_REASONS = 100
"""The limit on distinct values of the `reason` label; the code defines half as many."""
MAX_VALUE_LENGTH = 10_000
"""The limit on the characters of a string in a log line; a traceback has a few thousand."""

_SECRET_WORD = re.compile(
    "(pg)?passw(or)?ds?|passphrase|secrets?|tokens?|authorization|verifier|credentials?"
)
"""The last word of a key whose value is secret, such as `password`, `pgpasswd` or `tokens`."""
_SECRET_PAIRS = frozenset({("secret", "id"), ("private", "key"), ("api", "key")})
_WORD = re.compile(r"[A-Z]?[a-z0-9]+|[A-Z]+(?![a-z])")
"""One word of a name in any case: `clientAPIKey` has `client`, `API` and `Key`."""

_NAME = re.compile(r"[\w/-]{0,253}")
"""Nearly all values are names, which no pattern of `mask_secrets` matches except that for md5."""

_BUCKETS = (0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 20.0, 30.0)


def setup(level: str, *, stream: TextIO | None = None) -> None:
    """Configure JSON output and redaction for all loggers of this process.

    `level` applies only to the loggers of this package. Libraries stay at WARNING, because at DEBUG
    the Kubernetes and HTTP clients log bodies.

    Args:
        level: the minimum severity, from "debug" to "error".
        stream: the destination; stdout by default.
    """
    structlog.configure(
        processors=[*_shared_processors(), structlog.stdlib.ProcessorFormatter.wrap_for_formatter],
        logger_factory=structlog.stdlib.LoggerFactory(),
        wrapper_class=structlog.stdlib.BoundLogger,
        cache_logger_on_first_use=True,
    )
    handler = logging.StreamHandler(stream or sys.stdout)
    handler.setFormatter(
        structlog.stdlib.ProcessorFormatter(
            foreign_pre_chain=_shared_processors(),
            processors=[
                structlog.stdlib.ProcessorFormatter.remove_processors_meta,
                structlog.processors.format_exc_info,
                redact,
                structlog.processors.JSONRenderer(default=_to_json_value),
            ],
        )
    )
    root = logging.getLogger()
    root.handlers = [handler]
    root.setLevel(logging.WARNING)
    logging.getLogger("hooks").setLevel(level.upper())
    logging.captureWarnings(capture=True)


def _shared_processors() -> list[Processor]:
    return [
        structlog.contextvars.merge_contextvars,
        structlog.stdlib.add_logger_name,
        structlog.stdlib.add_log_level,
        structlog.stdlib.PositionalArgumentsFormatter(),
        structlog.processors.TimeStamper(fmt="iso", utc=True, key="time"),
        structlog.processors.StackInfoRenderer(),
    ]


def redact(_logger: WrappedLogger | None, _method: str, event: EventDict) -> EventDict:
    """Mask secrets, identified by their key or by a pattern; a structlog processor."""
    masked: MutableMapping[str, object] = {
        key: MASK if _is_secret_key(key) else _masked(value) for key, value in event.items()
    }
    return masked


def _masked(value: object) -> object:
    if isinstance(value, str):
        if _NAME.fullmatch(value) and "md5" not in value:
            return value
        if len(value) > MAX_VALUE_LENGTH:  # the patterns are slow on long untrusted input
            value = f"{value[:MAX_VALUE_LENGTH]}..."
        return mask_secrets(value)
    if isinstance(value, Mapping):
        return {
            str(key): MASK if _is_secret_key(str(key)) else _masked(item)
            for key, item in value.items()
        }
    if isinstance(value, list | tuple):
        return [_masked(item) for item in value]
    if value is None or isinstance(value, bool | int | float):
        return value
    return _masked(_to_json_value(value))


@lru_cache(1000)  # keys are field names from the code, so there are few
def _is_secret_key(key: str) -> bool:
    """Classify a key by its last words: `admin_password` is secret, `secret_name` is not."""
    words = [word.lower() for word in _WORD.findall(key)]
    if not words:
        return False
    return _SECRET_WORD.fullmatch(words[-1]) is not None or tuple(words[-2:]) in _SECRET_PAIRS


def _to_json_value(value: object) -> object:
    if isinstance(value, set | frozenset):
        return sorted(map(str, value))
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return _arguments(value)
    return str(value)


def _arguments(value: object) -> dict[str, object]:
    """Return the fields of a dataclass, except those with `repr=False`."""
    if not dataclasses.is_dataclass(value):
        return {}
    return {
        field.name: getattr(value, field.name) for field in dataclasses.fields(value) if field.repr
    }


class Metrics:
    """The metrics of one process, in a dedicated registry.

    Labels never contain the name of an object, and their cardinality is bounded.
    """

    def __init__(self) -> None:
        self.registry = CollectorRegistry()
        self.duration = Histogram(
            "hooks_duration_seconds",
            "Duration of hook requests; result is OK, Paused or the error",
            ("resource", "hook", "result"),
            buckets=_BUCKETS,
            registry=self.registry,
        )
        self.effects = Counter(
            "hooks_effects",
            "Writes to the servers and Jobs started, none when idle; outcome is ok or the error",
            ("resource", "operation", "outcome"),
            registry=self.registry,
        )
        self._unready = Counter(
            "hooks_unready",
            "Responses that left an object with Ready=False",
            ("resource", "reason"),
            registry=self.registry,
        )
        self._rotation_overdue = Counter(
            "hooks_rotation_overdue",
            "Responses that reported an overdue credential rotation",
            ("resource",),
            registry=self.registry,
        )
        self._warnings = Counter(
            "hooks_warnings",
            "Responses that left a Ready object with a Warning condition",
            ("resource",),
            registry=self.registry,
        )
        self._reasons: set[str] = set()
        self.in_flight = Gauge(
            "hooks_in_flight", "Requests in progress", ("resource",), registry=self.registry
        )
        self.paused = Gauge("hooks_paused", "1 while PAUSED is true", registry=self.registry)
        build = Gauge("hooks_build_info", "Always 1", ("version",), registry=self.registry)
        build.labels(__version__).set(1)

    def count_response(self, resource: str, logged: Mapping[str, object]) -> None:
        """Count the problems that a response reports, given the fields of its log line."""
        if logged.get("ready") == "False":
            self.count_unready(resource, str(logged["reason"]))
        if logged.get("rotation") == "RotationOverdue":
            self._rotation_overdue.labels(resource).inc()
        if logged.get("warning") and logged.get("ready") != "False":  # that has its own alert
            self._warnings.labels(resource).inc()

    def count_unready(self, resource: str, reason: str) -> None:
        """Count a response for an object that is not Ready.

        A status that is returned unchanged may contain a reason from another writer, so the number
        of distinct reasons is capped.
        """
        if len(self._reasons) < MAX_REASONS:
            self._reasons.add(reason)
        self._unready.labels(resource, reason if reason in self._reasons else "Other").inc()


class Effects:
    """Logs and counts each write.

    An action contains no secrets, so all of its fields can be logged.
    """

    def __init__(self, metrics: Metrics) -> None:
        self._metrics = metrics
        self._log = structlog.get_logger(__name__)

    def __call__(self, resource: str, action: object, outcome: str) -> None:
        """Log and count one write.

        Args:
            resource: the resource that was being reconciled.
            action: the dataclass that describes the write.
            outcome: "ok", or the class name of the error.
        """
        operation = snake_case(type(action).__name__)
        self._metrics.effects.labels(resource, operation, outcome).inc()
        self._log.info(
            "effect",
            resource=resource,
            operation=operation,
            outcome=outcome,
            arguments=_arguments(action),
        )


def snake_case(name: str) -> str:
    """Turn `CreateRole` into `create_role`."""
    return "_".join(word.lower() for word in _WORD.findall(name))
