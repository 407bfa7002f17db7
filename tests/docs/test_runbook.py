"""Whoever sees a reason finds it in the runbook."""

import ast
import re
from collections.abc import Iterator
from itertools import product
from pathlib import Path
from types import ModuleType
from typing import get_args

import pytest

from hooks.account import reasons
from hooks.clients.druid import values as druid
from hooks.core.conditions import READY, RECONCILING
from hooks.core.errors import Denied, EffectError
from hooks.ingestion import reasons as ingestion
from hooks.ingestion.runs import State
from hooks.ingestion.spec import ADOPT_ID, LET_GO, OTHER_FINALIZER, TAKE_OVER, TYPES
from hooks.ingestion.status import SUSPENSION
from hooks.ingestion.status import TYPES as TYPES_OF_CONDITIONS
from hooks.initsql import gates as init_sql
from hooks.initsql.spec import FROM, RECORD
from hooks.initsql.status import STATE
from hooks.instance import gates as instance
from hooks.login import gates as login
from hooks.tenant import deletion
from hooks.tenant import gates as tenant
from tests.docs.pages import (
    DRUID_REASONS,
    INGESTION,
    INIT_SQL,
    ROOT,
    RUNBOOK,
    headings,
    label,
    links,
    rows,
    section,
    text,
)
from tests.manifests.manifests import properties, schema

OF_KUBERNETES = {EffectError.reason, Denied.reason}


def errors(kind: type[EffectError]) -> Iterator[type[EffectError]]:
    yield kind
    for child in kind.__subclasses__():
        yield from errors(child)


def reasons_of_errors(*, of_druid: bool) -> set[str]:
    """Return the reasons that errors carry: those of Druid's port, or all others."""
    return {
        kind.reason
        for kind in errors(EffectError)
        if (kind.__module__ == druid.__name__) is of_druid
    }


def constants(module: ModuleType) -> set[str]:
    """Return the reasons that a module names."""
    return {
        value for name, value in vars(module).items() if name.isupper() and isinstance(value, str)
    }


def given_by_the_code() -> set[str]:
    """Return the reasons of gates and of errors, and those outside of gates."""
    of_gates = (
        *(gate.reasons for gate in instance.PRESENT),
        *(gate.reasons for gate in tenant.PROVISIONING_GATES),
        *(gate.reasons for gate in deletion.DELETION_GATES),
        *(gate.reasons for gate in login.PROVISIONING_GATES),
    )
    return (
        {READY, RECONCILING, instance.INVALID_SPEC}
        | constants(reasons)
        | frozenset[str]().union(*of_gates)
        | reasons_of_errors(of_druid=False)
    )


def runbook() -> list[str]:
    found = re.findall(r"^### (.+)$", section(RUNBOOK, "Reasons"), re.M)
    assert set(found) <= set(headings(RUNBOOK, level=3))
    return found


def test_the_runbook_has_a_heading_for_every_reason_and_for_nothing_else() -> None:
    assert sorted(runbook()) == sorted(given_by_the_code())


def test_every_reason_of_an_ingestion_is_on_its_page_and_nothing_else() -> None:
    assert sorted(headings(DRUID_REASONS, level=3)) == sorted(
        constants(ingestion) | reasons_of_errors(of_druid=True) | OF_KUBERNETES
    )


@pytest.mark.parametrize("page", [RUNBOOK, DRUID_REASONS], ids=label)
def test_the_list_at_the_top_has_every_reason_and_alert(page: Path) -> None:
    listed = {link for link in links(page) if link.startswith("#")}
    reasons = {f"#{title.lower()}" for title in headings(page, level=3) if " " not in title}
    assert reasons - listed == set()


def test_every_reason_of_init_sql_is_on_its_page_and_nothing_else() -> None:
    given = {text for text in constants(init_sql) if re.fullmatch("[A-Z][A-Za-z]+", text)}
    found = {row[0].strip("`") for row in rows(section(INIT_SQL, "When it fails"))}
    assert found == given


def test_the_page_of_init_sql_has_its_annotations() -> None:
    found = {row[0].strip("`") for row in rows(section(INIT_SQL, "With Crunchy PGO"))}
    assert found == {FROM, RECORD, STATE}


def test_the_page_of_ingestions_names_every_field() -> None:
    fields = {
        path.rpartition(".")[2]
        for path, _, _ in properties(schema("DruidIngestion"))
        if path.startswith(("spec.", "status.")) and not path.endswith("[]")
    }
    inside = ("status.history[].", "status.conditions[].", "status.applied.", "status.task.rows.")
    fields -= {
        path.rpartition(".")[2]
        for path, _, _ in properties(schema("DruidIngestion"))
        if path.startswith(inside)
    } - {"name", "key"}
    page = text(INGESTION)
    assert sorted(field for field in fields if not re.search(rf"\b{field}\b", page)) == []


def test_the_page_of_ingestions_has_its_annotations_and_the_other_finalizer() -> None:
    found = {row[0].strip("`") for row in rows(section(INGESTION, "Annotations"))}
    assert found == {TAKE_OVER, ADOPT_ID, LET_GO}
    assert OTHER_FINALIZER in section(INGESTION, "Migrate from druid-operator")


def test_the_page_of_ingestions_has_every_state() -> None:
    table = rows(section(INGESTION, "States"))
    found = {state for cells in table for state in re.findall(r"`(\w+)`", cells[0])}
    assert found == {*get_args(State), "Pending", "Suspended"}


def test_the_page_of_ingestions_has_every_condition() -> None:
    found = [cells[0].strip("`") for cells in rows(section(INGESTION, "Conditions"))]
    assert found == [*TYPES_OF_CONDITIONS, SUSPENSION]


def test_the_page_of_ingestions_has_every_type_under_all_its_names() -> None:
    found = {
        (name.strip("`"), row[0].strip("`"))
        for row in rows(section(INGESTION, "Types"))
        for name in filter(None, row[:2])
    }
    assert found == set(TYPES.items())


@pytest.mark.parametrize("kind", ["PostgreSQLInstance", "PostgreSQLTenant", "PostgreSQLLogin"])
def test_a_page_lists_the_reasons_phases_and_fields_of_its_kind(kind: str) -> None:
    page = text(ROOT / "docs" / f"{kind.lower().replace('sql', 'sql-')}.md")
    status = schema(kind)["properties"]["status"]["properties"]
    promised = set(re.findall(r"\b[A-Z]\w+\b", status["conditions"]["description"]))
    words = {*(promised & set(runbook())), *status["phase"]["enum"], *status}
    spec = schema(kind)["properties"]["spec"]["properties"]
    words |= {leaf for field in spec.values() for leaf in field.get("properties", {})} | set(spec)
    assert sorted(word for word in words if not re.search(rf"\b{word}\b", page)) == []


def nodes() -> Iterator[ast.AST]:
    folders = ("account", "login", "tenant")
    for module in sorted(each for one in folders for each in (ROOT / "hooks" / one).glob("*.py")):
        yield from ast.walk(ast.parse(module.read_text()))


def literal(node: ast.AST) -> str:
    """Return a text of the code, with {} where something is filled in."""
    if isinstance(node, ast.BinOp):
        return literal(node.left) + literal(node.right)
    parts = node.values if isinstance(node, ast.JoinedStr) else [node]
    return "".join(str(part.value) if isinstance(part, ast.Constant) else "{}" for part in parts)


def texts(node: ast.expr, function: ast.FunctionDef) -> list[str]:
    """Return the texts of an expression, with each value that its variables were given before."""
    if isinstance(node, ast.FormattedValue):
        return texts(node.value, function)
    if isinstance(node, ast.JoinedStr):
        return list(map("".join, product(*(texts(part, function) for part in node.values))))
    assigned = [
        value
        for each in ast.walk(function)
        if isinstance(each, ast.Assign) and each.end_lineno < node.lineno
        for target, value in zip(elements(each.targets[0]), elements(each.value), strict=False)
        if isinstance(node, ast.Name) and ast.unparse(target) == node.id
    ]
    return [found for value in assigned for found in texts(value, function)] or [literal(node)]


def elements(node: ast.expr) -> list[ast.expr]:
    return node.elts if isinstance(node, ast.Tuple) else [node]


def conflict_messages() -> Iterator[str]:
    """Yield the message of every Conflict; `Fix.conflict` only passes on those of its callers."""
    functions = (node for node in nodes() if isinstance(node, ast.FunctionDef))
    for function in (each for each in functions if each.name != "conflict"):
        for call in (node for node in ast.walk(function) if isinstance(node, ast.Call)):
            if call.args and ast.unparse(call.args[0]) == "CONFLICT":
                yield from texts(call.args[1], function)
            elif ast.unparse(call.func).endswith(".conflict"):
                yield from texts(call.args[0], function)


def shown_conflicts() -> list[list[str]]:
    """Return what the table quotes, each in the pieces between its dots."""
    return [
        [piece.strip() for piece in quoted.split("...")]
        for message, _do in rows(section(RUNBOOK, "Conflict"))
        for quoted in re.findall(r"`([^`]+)`", message)
    ]


def test_the_messages_that_the_runbook_quotes_are_messages_of_the_code() -> None:
    trees = [ast.parse(module.read_text()) for module in (ROOT / "hooks").rglob("*.py")]
    known = "\n".join(literal(node) for tree in trees for node in ast.walk(tree))
    known += "\n".join(conflict_messages())
    ends = {
        " ".join(piece.split()[-4:])
        for says, _do in rows(section(RUNBOOK, "Reasons"))
        for quoted in re.findall(r"`([^`]+ [^`]+)`", says)
        for piece in quoted.split("...")
    }
    assert sorted(end for end in ends if end not in known) == []


def test_every_message_of_a_conflict_is_in_the_table() -> None:
    messages = list(conflict_messages())
    assert messages
    table = shown_conflicts()
    unknown = [
        message for message in messages if not any(quotes(pieces, message) for pieces in table)
    ]
    assert unknown == []


def quotes(pieces: list[str], message: str) -> bool:
    """Say whether a message is quoted; where it is filled in, three words in a row are enough."""
    words = [word for piece in pieces for word in piece.split()]
    runs = (" ".join(words[at : at + 3]) for at in range(len(words) - 2))
    return all(piece in message for piece in pieces) or any(run in message for run in runs)
