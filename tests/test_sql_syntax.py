"""The source composes SQL only in the ways that docs/develop/architecture.md describes."""

import ast

import pytest

from hooks_demo.shipped import ROOT
from tests.support.tables import rows

_SENDING = {
    *("execute", "execute_count", "rows", "pipelined", "prepared", "run_without_timeout"),
    *("atomic", "copy", "SQL", "compose", "composed", "read", "read_prepared", "change", "write"),
}
"""The functions whose first argument is a statement."""
_FUNCTIONS = ast.FunctionDef | ast.AsyncFunctionDef


def sources(directory):
    paths = sorted((ROOT / directory).rglob("*.py"))
    return {str(path.relative_to(ROOT)): ast.parse(path.read_text()) for path in paths}


def has_f_string(node, assigned):
    """Return whether an expression can be an f-string. In a template, it is a quoted value."""
    if isinstance(node, ast.Name):
        others = {name: value for name, value in assigned.items() if name != node.id}
        return node.id in assigned and has_f_string(assigned[node.id], others)
    if isinstance(node, ast.TemplateStr):
        return False
    children = ast.iter_child_nodes(node)
    return isinstance(node, ast.JoinedStr) or any(has_f_string(each, assigned) for each in children)


def lines_with_f_string_statements(tree):
    lines = set()
    for function in (each for each in ast.walk(tree) if isinstance(each, _FUNCTIONS)):
        nodes = list(ast.walk(function))
        assignments = (each for each in nodes if isinstance(each, ast.Assign))
        assigned = {ast.unparse(each.targets[0]): each.value for each in assignments}
        for call in (each for each in nodes if isinstance(each, ast.Call) and each.args):
            name = ast.unparse(call.func).rpartition(".")[2]
            if name in _SENDING and has_f_string(call.args[0], assigned):
                lines.add(call.lineno)
    return lines


@rows(
    ("body", "is_found"),
    {
        "argument": ('connection.rows(f"DROP ROLE {name}")', True),
        "composed": ('sql.SQL(f"DROP ROLE {name}")', True),
        "variable": ('drop = f"DROP ROLE {name}"; table.write(drop)', True),
        "joined": ('connection.rows("; ".join(f"DROP ROLE {each}" for each in names))', True),
        "template": ('connection.rows(t"DROP ROLE {name:i}")', False),
        "value of a template": ('wait = f"{n}s"; connection.rows(t"SET a = {wait:l}")', False),
        "parameter": ('connection.rows(_QUERY, [f"{name}%"])', False),
    },
)
def test_search_finds_an_f_string_only_as_the_statement(body, is_found):
    tree = ast.parse(f"def send():\n    {body}")
    assert bool(lines_with_f_string_statements(tree)) == is_found


def test_no_query_has_an_f_string_as_its_statement():
    trees = sources("hooks/clients/postgres")
    found = {path: lines_with_f_string_statements(tree) for path, tree in trees.items()}
    assert {path: lines for path, lines in found.items() if lines} == {}


@pytest.mark.parametrize("directory", ["hooks", "hooks_demo", "metalocal"])
def test_bare_quote_is_that_of_sql_identifiers(directory):
    imports = {
        (path, node.module)
        for path, tree in sources(directory).items()
        for node in ast.walk(tree)
        if isinstance(node, ast.ImportFrom) and any(each.name == "quote" for each in node.names)
    }
    assert {(path, module) for path, module in imports if module != "hooks.core.text"} == set()
