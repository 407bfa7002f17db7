"""Log format, secret redaction and metrics."""

import io
import json
import logging
import warnings
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

import pytest
import structlog
from prometheus_client import generate_latest

from hooks import __version__
from hooks.clients import Row
from hooks.serving import telemetry
from tests.support.server.process import restored_logging

PASSWORD = "hunter2-never-shown"


@pytest.fixture
def stream() -> Iterator[io.StringIO]:
    output = io.StringIO()
    with restored_logging():
        telemetry.setup("info", stream=output)
        yield output


def lines(stream: io.StringIO) -> list[dict[str, Any]]:
    return [json.loads(line) for line in stream.getvalue().splitlines()]


def test_log_lines_are_json_with_time_level_and_context(stream: io.StringIO) -> None:
    with structlog.contextvars.bound_contextvars(request_id="r-1"):
        structlog.get_logger("hooks.test").info("hook", seconds=0.5, names=frozenset("ba"))
    (line,) = lines(stream)
    timestamp = line.pop("time")
    assert timestamp.endswith("Z")
    assert line == {
        "event": "hook",
        "level": "info",
        "logger": "hooks.test",
        "request_id": "r-1",
        "seconds": 0.5,
        "names": ["a", "b"],
    }


def test_library_logs_and_warnings_are_json(stream: io.StringIO) -> None:
    logging.getLogger("uvicorn.error").warning("Invalid %s", "request")
    logging.getLogger("websocket").warning("password=%s", PASSWORD)
    with warnings.catch_warnings():
        warnings.simplefilter("always")
        warnings.warn("old", stacklevel=1)
    assert [(line["logger"], line["level"]) for line in lines(stream)] == [
        ("uvicorn.error", "warning"),
        ("websocket", "warning"),
        ("py.warnings", "warning"),
    ]
    assert [line["event"] for line in lines(stream)][:2] == ["Invalid request", "password=***"]


def test_library_debug_logs_are_suppressed(stream: io.StringIO) -> None:
    telemetry.setup("debug", stream=stream)
    logging.getLogger("kubernetes.client.rest").debug("response body: %s", PASSWORD)
    structlog.get_logger("hooks.test").debug("ours")
    assert [line["event"] for line in lines(stream)] == ["ours"]


def test_traceback_is_redacted(stream: io.StringIO) -> None:
    error = ValueError(f"postgresql://admin:{PASSWORD}@db:5432/x")
    structlog.get_logger("hooks.test").error("hook", exc_info=error)
    (line,) = lines(stream)
    assert "ValueError: postgresql://admin:***@db:5432/x" in line["exception"]


@pytest.mark.parametrize(
    ("key", "masked"),
    [
        ("password", True),
        ("adminPassword", True),
        ("X-Vault-Token", True),
        ("private_key", True),
        ("secret_name", False),
        ("credential_version", False),
    ],
)
def test_value_is_redacted_by_last_word_of_key(key: str, *, masked: bool) -> None:
    expected = telemetry.MASK if masked else "some value"
    redacted = telemetry.redact(None, "info", {key: "some value", "deep": [{key: "some value"}]})
    assert redacted == {key: expected, "deep": [{key: expected}]}


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("SCRAM-SHA-256$4096:c2FsdA==$c3RvcmVk:c2VydmVy in a row", "*** in a row"),
        ("md5d41d8cd98f00b204e9800998ecf8427e", "***"),
        ("token hvs.CAESIJ9-x_y refused", "token *** refused"),
        ("s.abcdefghijklmnopqrstuvwx", "***"),
        ("Authorization: Bearer abc.def-ghi", "Authorization: Bearer ***"),
        ("jwt eyJhbGciOi.eyJpc3Mi.c2ln end", "jwt *** end"),
        ("postgres://u:p4ss@h/db and https://u:p@h", "postgres://u:***@h/db and https://u:***@h"),
        ("host=db password=p4ss user=u", "host=db password=*** user=u"),
        ("host=db password='p4 ss' user=u", "host=db password=*** user=u"),
        ('{"password": "p4ss", "name": "n"}', '{"password": ***, "name": "n"}'),
        ("{'secret': 'p4 ss', 'n': 1}", "{'secret': ***, 'n': 1}"),
        (r'"{\"token\":\"p4ss\",\"n\":1}"', r'"{\"token\":***,\"n\":1}"'),
        ("-----BEGIN PRIVATE KEY-----\nMII\n-----END PRIVATE KEY-----", "***"),
        ("services.example.org is not Ready", "services.example.org is not Ready"),
        ("the admin Secret team/db has no key password", None),
        ("waiting for the password: not stored yet", None),
        ("https://openbao.openbao.svc:8200/v1/secret/data/postgresql/a/b", None),
        ("hooks.clients.postgres", None),
    ],
)
def test_secret_patterns_are_redacted_and_other_text_is_kept(
    text: str, expected: str | None
) -> None:
    redacted = telemetry.redact(None, "info", {"event": text, "inside": {"list": (text,)}})
    wanted = text if expected is None else expected
    assert redacted == {"event": wanted, "inside": {"list": [wanted]}}


@dataclass(frozen=True, slots=True)
class CreateRole:
    uid: str
    login: str = field(repr=False)


@dataclass(frozen=True, slots=True)
class InsertRow:
    row: Row


def test_effect_logs_one_line_and_increments_counter(stream: io.StringIO) -> None:
    metrics = telemetry.Metrics()
    telemetry.Effects(metrics)("tenant", CreateRole("u-1", PASSWORD), "ok")
    (line,) = lines(stream)
    line.pop("time")
    assert line == {
        "event": "effect",
        "level": "info",
        "logger": "hooks.serving.telemetry",
        "resource": "tenant",
        "operation": "create_role",
        "outcome": "ok",
        "arguments": {"uid": "u-1"},
    }
    page = generate_latest(metrics.registry).decode()
    labels = 'operation="create_role",outcome="ok",resource="tenant"'
    assert f"hooks_effects_total{{{labels}}} 1.0" in page


def test_nested_effect_argument_is_logged_by_field(stream: io.StringIO) -> None:
    row = Row("u", "i", "main", "ns", "n", "db", "role", "a/b", "sec", extensions=frozenset("ba"))
    telemetry.Effects(telemetry.Metrics())("tenant", InsertRow(row), "Taken")
    logged = lines(stream)[0]["arguments"]["row"]
    assert logged["secret_name"] == "sec"
    assert logged["extensions"] == ["a", "b"]
    assert logged["state"] == "planned"


def test_build_info_metric_has_version() -> None:
    page = generate_latest(telemetry.Metrics().registry).decode()
    assert f'hooks_build_info{{version="{__version__}"}} 1.0' in page


def test_oversized_log_value_is_truncated(stream: io.StringIO) -> None:
    # Every fourth character starts a JWT that never ends: matching it all would take minutes.
    structlog.get_logger("hooks.test").info("hook", name="eyJ-" * 250_000)
    assert len(stream.getvalue()) < 20_000
