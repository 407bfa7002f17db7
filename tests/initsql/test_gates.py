"""Init SQL gate decisions for the observed state of a cluster."""

from dataclasses import replace
from datetime import timedelta

from hooks.clients.pods.values import NotFound
from hooks.core.decision import Act, Evidence, Met, Stuck, Wait
from hooks.core.errors import Unavailable
from hooks.initsql.attempt import Outcome
from hooks.initsql.facts import Facts
from hooks.initsql.gates import applied, evaluate, failure
from hooks.initsql.instances import ObservedInstances
from hooks.initsql.job import Attempt, Job
from hooks.initsql.script import MissingKey
from hooks.initsql.spec import parse
from tests.support.builders import NOW
from tests.support.initsql.builders import cluster, pod
from tests.support.postgres.sqlstates import DUPLICATE_TABLE, SYNTAX_ERROR
from tests.support.tables import rows

FACTS = Facts(
    spec=parse(cluster()),
    digest="d1",
    instances=ObservedInstances.of([pod()]),
    jobs=(),
    inactive_reason="",
    now=NOW,
)
"""The facts with which the first attempt can start."""

FAILED = Job(
    name="hippo-init-sql-d1-1",
    digest="d1",
    attempt=1,
    source="seed",
    state="failed",
    finished=NOW - timedelta(seconds=4),
    outcome=Outcome(
        "failed", "the statement that ends on line 1 failed: syntax_error", SYNTAX_ERROR
    ),
)
LOG = (
    "The server's message is in the primary's PostgreSQL log. See"
    " docs/operate/troubleshooting-init-sql.md#find-the-error-text"
)
MESSAGE = f"the statement that ends on line 1 failed: syntax_error (SQLSTATE 42601). {LOG}"
RUNS = replace(FAILED, state="unfinished", finished=None, outcome=None)
COMPLETE = replace(FAILED, state="complete", outcome=None)
STARTING = "waiting for the Pod of the init SQL Job"
REPLICA = ObservedInstances.of([pod("replica")])


def tried(times: int, seconds: float) -> Job:
    return replace(FAILED, attempt=times, finished=NOW - timedelta(seconds=seconds))


@rows(
    ("changes", "verdict"),
    {
        "first-attempt": ({}, Act(Attempt("d1", 1), "Reconciling", STARTING)),
        "applied": ({"jobs": (COMPLETE,)}, Met()),
        "recorded-with-any-value": ({"spec": replace(FACTS.spec, applied="")}, Met()),
        "running": ({"jobs": (RUNS,)}, Wait("Reconciling", "the Job is running")),
        "no-pod": ({"jobs": (replace(RUNS, has_no_pod=True),)}, Wait("Reconciling", STARTING)),
        "running-despite-an-edit": (
            {"jobs": (replace(RUNS, digest="other"),), "inactive_reason": "x", "digest": None},
            Wait("Reconciling", "the Job is running"),
        ),
        "image": (
            {"jobs": (replace(RUNS, start_error="ImagePullBackOff"),)},
            Wait("JobPending", "the Job's Pod cannot start: ImagePullBackOff"),
        ),
        "invalid": (
            {"spec": replace(FACTS.spec, problem="spec.x: no")},
            Stuck("InvalidSpec", "spec.x: no"),
        ),
        "idle": ({"inactive_reason": "it is shut down"}, Wait("Reconciling", "it is shut down")),
        "no-config-map": (
            {"digest": NotFound("Kubernetes", 'configmaps "seed" not found', code="404")},
            Wait(
                "ConfigMapMissing",
                'configmaps "seed" not found. Create it, or correct spec.databaseInitSQL',
            ),
        ),
        "no-key": (
            {"digest": MissingKey("Kubernetes", "no such key")},
            Stuck("KeyMissing", "no such key. Correct the ConfigMap, or spec.databaseInitSQL"),
        ),
        "api-down": (
            {"digest": Unavailable("Kubernetes", "no connection")},
            Wait("DependencyUnavailable", "Kubernetes: no connection", evidence=Evidence.NONE),
        ),
        "no-primary": (
            {"instances": REPLICA},
            Wait("Reconciling", "no writable primary is running"),
        ),
        "no-primary-after-a-failure": (
            {"instances": REPLICA, "jobs": (FAILED,)},
            Wait("SQLFailed", f"{MESSAGE}. No writable primary is running"),
        ),
        "backing-off": ({"jobs": (FAILED,)}, Wait("SQLFailed", MESSAGE, recheck=6.0)),
        "second-attempt": (
            {"jobs": (tried(1, 10),)},
            Act(Attempt("d1", 2, FAILED.outcome), "Reconciling", STARTING),
        ),
        "backoff-doubles": ({"jobs": (tried(3, 39),)}, Wait("SQLFailed", MESSAGE, recheck=1.0)),
        "up-to-five-minutes": (
            {"jobs": (tried(999_999, 299),)},
            Wait("SQLFailed", MESSAGE, recheck=1.0),
        ),
        "other-sql-at-once": (
            {"jobs": (FAILED,), "digest": "d2"},
            Act(Attempt("d2", 1), "Reconciling", STARTING),
        ),
        "partly-applied": (
            {
                "jobs": (
                    replace(FAILED, outcome=Outcome("failed", "line 1 failed", DUPLICATE_TABLE)),
                )
            },
            Wait(
                "SQLFailed",
                "line 1 failed (SQLSTATE 42P07). The object already exists. Remove the statement"
                f" or make it idempotent. {LOG}",
                recheck=6.0,
            ),
        ),
        "no-outcome": (
            {"jobs": (replace(FAILED, outcome=None, failure_reason="DeadlineExceeded"),)},
            Wait(
                "JobFailed",
                "the Job failed: DeadlineExceeded. The SQL may have been applied",
                recheck=6.0,
            ),
        ),
        "unknown": (
            {"jobs": (replace(FAILED, outcome=Outcome("unknown", "the end was not seen")),)},
            Wait(
                "OutcomeUnknown",
                "the end was not seen. The SQL may have been applied",
                recheck=6.0,
            ),
        ),
        "unknown-twice": (
            {
                "jobs": (
                    replace(
                        FAILED,
                        first_failure=Outcome("unknown", "a"),
                        outcome=Outcome("unknown", "b"),
                    ),
                )
            },
            Wait(
                "OutcomeUnknown",
                "first failure: a. The SQL may have been applied. Latest attempt: b. The SQL may"
                " have been applied",
                recheck=6.0,
            ),
        ),
        "not-executed": (
            {"jobs": (replace(FAILED, outcome=Outcome("again", "the primary moved")),)},
            Wait("NotExecuted", "the primary moved", recheck=6.0),
        ),
    },
)
def test_first_unmet_gate_determines_verdict(changes: dict[str, object], verdict: object) -> None:
    assert evaluate(replace(FACTS, **changes)).verdict == verdict  # type: ignore[arg-type]


@rows(
    ("first", "latest", "mentions"),
    {
        "error-of-psql": (None, Outcome("failed", "psql meta-command failed on line 1"), 0),
        "two-server-errors": (
            FAILED.outcome,
            Outcome("failed", "line 1 failed", DUPLICATE_TABLE),
            1,
        ),
        "only-the-first": (FAILED.outcome, Outcome("again", "the primary moved"), 1),
    },
)
def test_server_log_is_named_once_if_it_has_an_error(first, latest, mentions):
    _, message = failure(replace(FAILED, first_failure=first, outcome=latest))
    assert message.count(LOG) == mentions


def test_record_takes_precedence_over_completed_job() -> None:
    recorded = replace(FACTS, spec=replace(FACTS.spec, applied="older"), jobs=(COMPLETE,))
    assert applied(recorded) == "older"
    assert applied(replace(FACTS, jobs=(COMPLETE,))) == "seed"
    assert applied(FACTS) is None
