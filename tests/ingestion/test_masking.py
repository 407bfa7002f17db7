"""Credentials in free-form maps, URLs and SQL stay out of the status, also after an upgrade."""

import json
from decimal import Decimal

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from hooks.clients.druid.values import BasicAuth
from hooks.ingestion.facts import MAX_MESSAGE_BYTES
from hooks.ingestion.legacy.druid_operator import CURRENT_SPEC
from hooks.ingestion.spec.masking import hide, masked
from hooks.shared.masking import HARMLESS_KEY, MASK
from hooks_demo.druid.server import Fault
from tests.support.druid.credentials import (
    IRREGULAR_JSON,
    MARKER,
    NAMED_ARGUMENTS,
    NUMBER,
    POSITIONS,
    S3,
    extern,
    in_double_quotes,
    statements,
    urls,
    with_credentials,
    with_parameter,
)
from tests.support.druid.environment import BATCH, KAFKA, edited
from tests.support.druid.supervisors import SCHEDULE, fail_task
from tests.support.tables import rows

STREAM = json.dumps(with_credentials(json.loads(KAFKA)))
SOURCE = {"type": "http", "uris": ["https://files/a"], "requestHeaders": {"X-Auth": MARKER}}
DOWNLOAD = edited(BATCH, "spec", "ioConfig", "inputSource", value=SOURCE)
MAPS = ("consumerProperties", "config", "headers", "requestHeaders", "jobProperties", "properties")


@settings(max_examples=100, derandomize=True, deadline=None, database=None)
@given(
    st.sampled_from(MAPS),
    st.text(max_size=12).filter(lambda key: not HARMLESS_KEY.fullmatch(key)),
    st.sampled_from([MARKER, [MARKER], {"type": "mapString", "config": {"a": MARKER}}]),
)
def test_value_under_any_other_key_of_a_free_form_map_is_masked(name, key, value):
    document = {"ioConfig": [{name: {key: value}}]}
    once = masked(document)
    assert MARKER not in json.dumps(once)
    assert masked(once) == once
    assert hide(f"refused {MARKER}", document) == "refused ***"


def test_harmless_keys_and_providers_keep_their_values():
    provider = {"type": "environment", "variables": {"basic.auth.user.info": "LOGIN"}}
    document = {
        "consumerProperties": {"bootstrap.servers": "kafka:9092", "request.timeout.ms": 1000},
        "config": {"druid.dynamic.config.provider": provider},
        "tuningConfig": {"maxRowsPerSegment": 5, "logParseExceptions": True},
    }
    assert masked(document) == document


def test_boolean_property_is_not_searched_for_in_messages():
    assert hide("rollup is true", {"config": {"use.latest.version": "true"}}) == "rollup is true"


@rows(("given", "expected"), POSITIONS)
def test_credential_is_masked_by_its_position(given, expected):
    assert masked(given) == expected


@rows(("given", "expected"), POSITIONS)
def test_credential_in_a_statement_is_masked_by_its_position(given, expected):
    assert masked({"query": extern(given)}) == {"query": extern(expected)}


@rows(("given", "expected"), NAMED_ARGUMENTS)
def test_credential_in_a_named_argument_is_masked(given, expected):
    assert masked({"query": given}) == masked({"query": expected}) == {"query": expected}
    assert MARKER not in hide(f"cannot parse: {given}", {"query": given})


@rows(
    "argument",
    {
        "a password": "password => '{}'",
        "in double quotes": 'password => "{}"',
        "a header": """headers => '{{"a": "{}"}}'""",
        "one of its parts": "password => 'first' || '{}'",
        "its joined parts": "password => '" + "' || '".join(MARKER) + "'",
    },
)
def test_error_that_quotes_only_the_value_of_an_argument_is_masked(argument):
    assert hide(f"refused {MARKER}", {"query": argument.format(MARKER)}) == "refused ***"


def test_error_that_quotes_an_identifier_without_its_escapes_is_masked():
    document = {"query": 'http(password => "open""door")'}
    assert hide("Column 'open\"door' not found", document) == "Column '***' not found"


@rows(
    "query",
    {
        "names": 'SELECT "password", "token" AS "secret" FROM "credentials"',
        "another argument": 'TABLE(http(userName => "bob", passwordEnvVar => "LOGIN"))',
        "a positional argument": "TABLE(http('bob', 'open-door'))",
        "a comment": "SELECT 1 -- the password is open-door",
    },
)
def test_other_text_of_a_statement_is_kept(query):
    assert masked({"query": query}) == {"query": query}
    assert hide(query, {"query": query}) == query


@rows(("given", "expected"), IRREGULAR_JSON)
def test_irregular_json_in_a_statement_is_masked(given, expected):
    assert masked({"query": given}) == {"query": expected}


def test_decimal_in_a_free_form_map_is_masked():
    assert masked({"config": {"pin": Decimal("47.11")}}) == {"config": {"pin": MASK}}


@rows(
    ("secrets", "message", "expected"),
    {
        "one contains another": (["open", "reopened"], "reopened, open", "***, ***"),
        "they overlap": (["open-door", "door-key"], "for open-door-key", "for ***"),
        "repeated": (["open"], "open or open", "*** or ***"),
        "part of a URL": (["https://idp"], "GET https://idp/a?code=b", "GET ***/a?code=***"),
        "space in a URL": (["my key"], "https://a?b=my key&c=d", "https://a?b=***&c=***"),
        "special characters": (["a+b(c"], "for a+b(c", "for ***"),
        "too many matches": (["open"], "open, " * 1001, "***"),
        "too short to search for": (["all"], "not allowed", "not allowed"),
    },
)
def test_no_part_of_a_secret_is_left_in_a_message(secrets, message, expected):
    assert hide(message, {"passwords": secrets}) == expected


@pytest.mark.parametrize("quoted", [r"it''s\\a", r"it's\\a", r"it''s\a", r"it's\a"])
def test_secret_of_a_statement_is_masked_with_or_without_its_escapes(quoted):
    document = {"query": extern({"user": "alice", "password": r"it's\a"})}
    assert hide(f"alice with {quoted}", document) == "alice with ***"


@rows(
    ("password", "quoted"),
    {
        "alone": ("router-password", "router-password"),
        "short": ("q!z", "q!z"),
        "inside a secret of the spec": (MARKER[1:-1], MARKER),
        "around a secret of the spec": (f"a-{MARKER}-b", f"a-{MARKER}-b"),
    },
)
def test_password_of_the_router_stays_out_of_the_status(env, password, quoted):
    env.start(DOWNLOAD, auth=env.log_in(BasicAuth("admin", password)))
    env.druid.tasks.fail(env.task(), f"401 for {quoted}")
    env.settle()
    assert env.status()["task"]["error"] == "401 for ***"


def test_only_the_newest_errors_of_a_supervisor_are_read(env):
    env.start(KAFKA, "kafka")
    (supervisor,) = env.druid.supervisors.values()
    supervisor.errors = ["oldest", *["repeated"] * 100]
    env.sync()
    assert env.status()["supervisor"]["errors"] == ["repeated"]


def test_truncation_of_a_message_leaves_no_part_of_a_secret(env):
    filler = "x" * (MAX_MESSAGE_BYTES - len(MASK))
    env.start(DOWNLOAD)
    env.druid.tasks.fail(env.task(), f"{filler}{MARKER} was refused")
    env.settle()
    assert env.status()["task"]["error"] == filler + MASK


@rows("code", {"rejected": 400, "unavailable": 503})
def test_response_to_a_submission_is_masked(env, code):
    env.make(DOWNLOAD)
    env.sync()
    body = json.dumps({"error": f"got {MARKER}"})
    env.druid.faults.append(Fault("POST", "/task", status=code, body=body))
    env.sync()
    assert "got ***" in json.dumps(env.status())
    assert MARKER not in json.dumps(env.status())


def test_response_to_a_policy_is_masked(env):
    body = json.dumps({"error": f"got {MARKER}"})
    env.druid.faults.append(Fault("POST", "/rules", 99, status=400, body=body))
    env.start(DOWNLOAD, ingestion={"rules": [{"type": "loadForever"}]})
    assert env.status()["applied"]["refusals"][0]["error"] == "got ***"


def test_secret_of_the_compaction_config_is_masked_in_its_error(env):
    quoted = "maxNumTasks[1]"  # occurs in Druid's error for this config
    compaction = {"engine": "msq", "taskContext": {"maxNumTasks": 1, "password": quoted}}
    env.druid.behaviour.compacts = "Supervisor"
    env.start(KAFKA, "kafka", ingestion={"compaction": compaction})
    assert MASK in env.message()
    assert quoted not in json.dumps(env.status())


def test_error_of_a_successful_task_is_masked(env):
    env.start(DOWNLOAD)
    env.druid.tasks.succeed(env.task())
    env.druid.tasks[env.task()].error = f"No valid rows for range partitioning with {MARKER}"
    env.settle()
    assert env.status()["history"][0]["error"].endswith("with ***")


def with_password(password, text=KAFKA):
    path = ("spec", "ioConfig", "consumerProperties", "ssl.key.password")
    return edited(text, *path, value=password)


@rows("datasource", {"same ID": "checkout_clicks", "another ID": "moved"})
def test_password_of_the_previous_spec_is_masked_after_a_rejected_edit(env, datasource):
    env.start(with_password("swordfish"), "kafka")
    env.hidden.add("swordfish")
    env.druid.supervisors.lose_stream("checkout_clicks", "cannot log in with swordfish")
    body = json.dumps({"error": "cannot replace swordfish"})
    env.druid.faults.append(Fault("POST", "/supervisor", status=400, body=body))
    env.edit(edited(KAFKA, "spec", "dataSchema", "dataSource", value=datasource))
    env.settle()
    assert env.message().endswith("cannot replace ***")
    assert env.status()["supervisor"]["errors"] == ["cannot log in with ***"]


def test_task_from_before_a_delayed_update_is_not_quoted(env):
    env.start(with_password("swordfish"), "kafka")
    env.edit(KAFKA)
    env.sync()
    env.hidden.add("swordfish")
    fail_task(env, "cannot log in with swordfish")
    env.wait(60)
    env.settle()
    supervisor = env.druid.supervisors["checkout_clicks"]
    supervisor.state = supervisor.detailed_state = "UNHEALTHY_TASKS"
    supervisor.healthy = False
    env.sync()
    assert env.message().endswith("is UNHEALTHY_TASKS: see status.supervisor.errors")


@rows(
    ("text", "type_", "path", "edit"),
    {
        "batch": (DOWNLOAD, "native-batch", "/shutdown", None),
        "supervisor with an invalid spec": (with_password(MARKER), "kafka", "/terminate", "{"),
    },
)
def test_password_of_the_spec_is_masked_during_a_deletion(env, text, type_, path, edit):
    env.start(text, type_)
    env.druid.faults.append(Fault("POST", path, status=429, body=json.dumps({"error": MARKER})))
    env.edit(edit)
    env.delete()
    env.sync()
    assert "too many tasks or requests: ***" in env.message()


def test_password_of_an_adopted_revision_is_masked(env):
    env.start(DOWNLOAD)
    env.druid.tasks.fail(env.task(), f"cannot log in with {MARKER}")
    env.rebuild_cluster()
    env.edit(BATCH)
    env.annotate("adopt-id", env.task())
    env.settle()
    assert env.message().endswith("cannot log in with ***")


def test_message_is_masked_during_a_deletion(env):
    env.start(BATCH, auth=env.log_in(BasicAuth("admin", "router-password")))
    body = json.dumps({"error": f"router-password at https://me:{MARKER}@overlord/a"})
    env.druid.faults.append(Fault("POST", "/shutdown", status=429, body=body))
    env.delete()
    env.sync()
    assert "*** at https://***@overlord/a" in env.message()


@pytest.mark.parametrize(
    ("url", "expected"),
    [
        ("amqp://me:p@ss@rabbit:5672/a", "amqp://***@rabbit:5672/a"),
        ("s3a://key:a/b@bucket/c", "s3a://***@bucket/c"),
        ("https://token@a,https://b:c@d", "https://***@a,https://***@d"),
        ("jdbc:mysql://db/a?user=me&password=x", "jdbc:mysql://db/a?user=***&password=***"),
        ("https://a/b?f[k]=x&next=https://c/d;e#f", "https://a/b?f[k]=***&next=***"),
        ("jdbc:sqlserver://db;password={a;b&c};x=1", "jdbc:sqlserver://db;password=***;x=***"),
        ("https://me:pw@a/b?user=c@d&e=f", "https://***&e=***"),
        ("https://a/b#token=x&y=z", "https://a/b#token=***&y=***"),
        ("https://a/b?key=x'-\\\\y", "https://a/b?key=***"),
        ("('https://a/b?key=x''-y'z')", "('https://a/b?key=***')"),
        ("('https://a#b=c&d=e&=f')", "('https://a#b=***&d=***&=***')"),
        ("('jdbc:x://db;=a;pwd=b''-c'd')", "('jdbc:x://db;=***;pwd=***')"),
        ("jdbc:x://db;=a;b.c-d=e https://a?=b", "jdbc:x://db;=***;b.c-d=*** https://a?=***"),
        ("redis://:a/b@cache", "redis://***@cache"),
        *((f"s3a://key:12{c}a/b@bucket", "s3a://***@bucket") for c in "x@:+=-"),
        ("https://files:8443/a@b.csv", "https://files:8443/a@b.csv"),
    ],
)
def test_credentials_in_a_url_are_masked(url, expected):
    assert masked({"uris": [url]}) == {"uris": [expected]}
    assert hide(f"cannot open {url} now", {}) == f"cannot open {expected} now"


@settings(max_examples=200, derandomize=True, deadline=None, database=None)
@given(urls)
def test_no_part_of_a_parameter_value_is_left(url):
    once = masked({"uris": [url]})
    assert MARKER not in json.dumps(once) + hide(f"cannot open {url}", {})
    assert masked(once) == once


@settings(max_examples=200, derandomize=True, deadline=None, database=None)
@given(statements)
def test_credentials_in_a_statement_are_masked(statement):
    document = {"spec": {"query": statement}}
    once = masked(document)
    shown = json.dumps(once) + hide(f"cannot plan {statement}", document)
    assert MARKER not in shown
    assert str(NUMBER) not in shown
    assert masked(once) == once


def test_rest_of_a_statement_is_kept():
    keys = {"accessKeyId": MASK, "secretAccessKey": {"type": "default", "password": MASK}}
    before = "'https://a?b={}', \"token\", 1.50,"
    given = {"query": extern(S3, before.format("c"), indent=2)}
    expected = extern(S3 | {"properties": keys}, before.format(MASK), indent=2)
    assert masked(given) == {"query": expected}


def test_keys_in_a_statement_reach_druid_but_not_the_status(env):
    env.start(extern(S3), "sql")
    env.druid.tasks.fail(env.task(), f"403 for {MARKER}-id with {MARKER}/it's")
    env.settle()
    assert env.status()["task"]["error"] == "403 for *** with ***"
    assert MARKER not in json.dumps(env.status())
    assert [one.document["query"] for one in env.druid.submissions] == [extern(S3)]


@rows(
    ("build", "shown"),
    {
        "parameter": (with_parameter, with_parameter(MASK)),
        "input source as a parameter": (
            lambda password: with_parameter(json.dumps({"type": "http", "password": password})),
            with_parameter(MASK),
        ),
        "double quotes": (in_double_quotes, in_double_quotes(MASK)),
    },
)
def test_credential_of_a_query_reaches_druid_but_not_the_status_or_events(env, build, shown):
    env.start(build(MARKER), "sql")
    env.druid.tasks.fail(env.task(), f"401 for {MARKER}")
    env.settle()

    assert env.status()["task"]["error"] == "401 for ***"
    assert json.loads(env.status()[CURRENT_SPEC]) == shown
    assert MARKER not in repr(env.events.pending)
    (submission,) = env.druid.submissions
    assert build(MARKER).items() <= submission.document.items()


@rows("has_history", {"whole status": True, "pruned history": False})
@rows("build", {"parameter": with_parameter, "double quotes": in_double_quotes})
def test_edit_of_only_a_masked_value_runs_the_query_again(env, build, has_history):
    env.start(build("first"), "sql")
    env.succeed()
    shown = env.status()[CURRENT_SPEC]
    if not has_history:
        del env.status()["history"]

    env.edit(build("second"))
    env.settle()

    assert env.status()[CURRENT_SPEC] == shown
    assert len(env.runs) == 2
    assert build("second").items() <= env.druid.submissions[-1].document.items()


def test_edit_of_only_a_parameter_updates_a_schedule(env):
    env.start(SCHEDULE | {"spec": with_parameter(f"{MARKER}-1")}, "supervisor")
    env.edit(SCHEDULE | {"spec": with_parameter(f"{MARKER}-2")})
    env.settle()

    (supervisor,) = env.druid.supervisors.values()
    assert supervisor.spec["spec"]["parameters"] == [{"type": "VARCHAR", "value": f"{MARKER}-2"}]
    assert env.condition() == ("True", "SupervisorRunning")
    assert MARKER not in json.dumps(env.status())


def test_every_parameter_is_searched_for_in_a_message_up_to_a_limit():
    assert hide("no rows for 2026", with_parameter("2026")) == "no rows for ***"
    assert hide("no rows", with_parameter(list(range(1000, 1200)))) == "no rows"
    assert hide("no rows", with_parameter(list(range(1000, 1201)))) == MASK


def test_schema_registry_credentials_reach_druid_but_not_the_status(env):
    env.start(STREAM, "kafka")
    (supervisor,) = env.druid.supervisors.values()
    env.druid.supervisors.lose_stream(supervisor.id, f"401 for me:{MARKER}-4 and {NUMBER}")
    env.settle()
    assert env.status()["supervisor"]["errors"] == ["401 for *** and ***"]
    shown = json.loads(env.status()[CURRENT_SPEC])["spec"]["ioConfig"]["inputFormat"]
    assert shown["avroBytesDecoder"] == {
        "type": "schema_registry",
        "urls": ["https://***@registry:8081/?tenant=***"],
        "config": {"basic.auth.user.info": MASK},
        "headers": {"Authorization": MASK, "X-Account": MASK},
    }
    assert MARKER not in json.dumps(env.status())
    sent = json.loads(STREAM)["spec"]["ioConfig"]["inputFormat"]
    assert supervisor.spec["spec"]["ioConfig"]["inputFormat"] == sent


def test_change_of_a_masked_value_is_drift_in_druid_and_an_update_in_the_spec(env):
    env.start(STREAM, "kafka")
    env.edit(STREAM.replace(f"{MARKER}-5", "rotated"))
    env.settle()
    assert len(env.runs) == 2
    assert env.condition() == ("True", "SupervisorRunning")
    (supervisor,) = env.druid.supervisors.values()
    supervisor.spec["spec"]["ioConfig"]["consumerProperties"]["vendor.login"] = "other"
    env.settle()
    assert env.condition() == ("False", "Drifted")


@pytest.mark.parametrize(
    "state", ["running", "succeeded", "invalid", "supervisor", "sql", "parameter", "double quotes"]
)
def test_upgrade_masks_the_stored_spec_and_submits_nothing(env, state):
    others = {
        "supervisor": (STREAM, "kafka"),
        "sql": (json.dumps({"query": extern(S3)}), "sql"),
        "parameter": (json.dumps(with_parameter(MARKER)), "sql"),
        "double quotes": (json.dumps(in_double_quotes(MARKER)), "sql"),
    }
    text, kind = others.get(state, (DOWNLOAD, "native-batch"))
    env.start(text, kind)
    if state == "succeeded":
        env.succeed()
    if state == "invalid":
        env.edit("{")
    runs = env.runs
    expected = env.status()[CURRENT_SPEC]
    env.status()[CURRENT_SPEC] = text
    env.settle()
    assert env.status()[CURRENT_SPEC] == expected
    assert env.runs == runs
    assert MARKER not in expected


def test_batch_that_was_taken_over_does_not_rerun_when_its_history_is_pruned(env):
    document = json.loads(DOWNLOAD)
    env.druid.tasks.add("theirs", document["type"], "bike_dock_events", document)
    env.make(DOWNLOAD)["status"] = {"taskId": "theirs", CURRENT_SPEC: DOWNLOAD}
    env.annotate("druid.apache.org/take-over", "true")
    env.settle()
    assert MARKER not in json.dumps(env.status())
    del env.status()["history"]
    env.settle()
    assert env.runs == []
    assert env.running == ["theirs"]


def test_batch_without_history_does_not_rerun_if_an_earlier_release_masked_less(env):
    document = {"query": extern(S3 | {"uris": ["https://a?b=c"]})}
    env.druid.tasks.add("theirs", "query_controller", "a", document)
    stored = json.dumps(document).replace("b=c", f"b={MASK}")
    env.make(document, "sql")["status"] = {"taskId": "theirs", CURRENT_SPEC: stored}
    env.settle()
    assert env.runs == []
    assert env.running == ["theirs"]
    assert MARKER not in json.dumps(env.status())


def test_compaction_that_an_earlier_release_recorded_unmasked_is_removed(env):
    compaction = {"taskContext": {"notify": f"https://{MARKER}@hooks/a"}}
    env.start(KAFKA, "kafka", ingestion={"compaction": compaction})
    env.status()["compaction"] = compaction
    env.delete()
    env.settle()
    assert env.parents == {}
    assert env.druid.coordinator.compaction == {}
