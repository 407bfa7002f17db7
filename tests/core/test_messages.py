"""The parts of a message are joined as sentences, and nothing sticks to a command."""

import random
import tracemalloc

import pytest

from hooks.core.conditions import MAX_MESSAGE
from hooks.core.decision import Act, Wait, failed
from hooks.core.errors import OutOfTime, Refused
from hooks.core.messages import beginning, sentences
from hooks.core.text import quote
from tests.support.docs.advice import commands_in

LOCKED = Refused("PostgreSQL", "it has NOLOGIN", fix='run ALTER ROLE "a" LOGIN', code="28000")
EXPLAINED = 'PostgreSQL: it has NOLOGIN (28000). Run ALTER ROLE "a" LOGIN'
LATE = OutOfTime("PostgreSQL", "not contacted")


@pytest.mark.parametrize(
    ("clauses", "joined"),
    [
        ((), ""),
        (("", "it is full", "", "otherwise, wait"), "it is full. Otherwise, wait"),
        (("it is full", "it is slow", "it is full"), "it is full. It is slow"),
        (("it is full.", "see why"), "it is full. See why"),
        (("it failed", "spec.loginRole is taken"), "it failed. spec.loginRole is taken"),
        (("it failed", "pg_hba.conf lacks it"), "it failed. pg_hba.conf lacks it"),
        (("it failed", "rotate-now waits"), "it failed. rotate-now waits"),
        (("it failed", "sslMode is off"), "it failed. sslMode is off"),
        (("it failed", "spec: required"), "it failed. spec: required"),
        (("run DROP ROLE a", "run kubectl get x"), "run `DROP ROLE a`. Run kubectl get x"),
        (("run `DROP ROLE a` twice", "see why"), "run `DROP ROLE a` twice. See why"),
        (("it can run code", "see why"), "it can run code. See why"),
        (("'run DROP x' exists", "see why"), "'run DROP x' exists. See why"),
    ],
)
def test_clauses_become_sentences(clauses, joined):
    assert sentences(*clauses) == joined


def test_commands_survive_repeated_joining():
    rng = random.Random(1)  # noqa: S311
    for _ in range(300):
        names = {"".join(rng.choices(["a", ". B", '"', "'", "; ", ")"], k=4)) for _ in range(3)}
        commands = [f"DROP TABLE {quote(name)}" for name in sorted(names)]
        message = ""
        for name, command in zip(sorted(names), commands, strict=True):
            problem = f"the owner's table {quote(name)} exists"
            message = sentences(message, sentences(problem, f"run {command}"))
        assert commands_in(message) == commands
        assert message.endswith(commands[-1])


@pytest.mark.parametrize(
    "command",
    [
        "kubectl delete externalsecret orders --cascade=orphan",
        "SET ROLE NONE; SELECT lo_unlink(oid) FROM pg_largeobject_metadata WHERE lomowner = 1",
        'DROP DATABASE "a. b" WITH (FORCE)',
        "DO $$BEGIN PERFORM 1; END$$",
    ],
)
@pytest.mark.parametrize("following", ["", "then wait"])
def test_beginning_has_the_whole_command_or_none_of_it(command, following):
    message = sentences("it is taken", f"run {command}", following)
    prose = "it is taken. Run "
    for length in range(len(message) + 1):
        kept = beginning(message, length)
        assert prose.startswith(kept) or command in kept
        assert kept in (prose, message[:length])
    assert kept == message


def test_huge_command_is_left_out_with_bounded_memory():
    message = "run DROP " + "a" * 1_000_000
    tracemalloc.start()
    try:
        kept = beginning(message, MAX_MESSAGE)
        _, peak_bytes = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert kept == "run "
    assert peak_bytes < 20_000_000


@pytest.mark.parametrize(
    ("verdict", "message"),
    [
        (failed(LOCKED, Act(None, "", "granting")), f"granting failed. {EXPLAINED}"),
        (
            failed(LOCKED, Act(None, "", "it is out", states_problem=True)),
            f"it is out. {EXPLAINED}",
        ),
        (failed(LATE, Act(None, "", "granting")), "granting: PostgreSQL: not contacted"),
        (Wait.on(LOCKED), EXPLAINED),
        (Wait.on(LOCKED, subject="the role"), f"checking the role failed. {EXPLAINED}"),
        (Wait.on(LATE, subject="the role"), "the role: PostgreSQL: not contacted"),
    ],
)
def test_failure_ends_with_its_fix_and_progress_has_not_failed(verdict, message):
    assert verdict.message == message


def test_detail_includes_the_fix():
    assert LOCKED.detail == 'it has NOLOGIN. Run ALTER ROLE "a" LOGIN'
