"""The source composes SQL only in the ways that docs/develop/architecture.md describes."""

import ast
import re

import pytest

from hooks_demo.shipped import ROOT
from tests.support.tables import rows

_SENDING = {
    *("execute", "execute_count", "rows", "pipelined", "prepared", "run_without_timeout"),
    *("atomic", "copy", "SQL", "compose", "composed", "read", "read_prepared", "change", "write"),
}
"""The functions whose first argument is a statement."""
_FUNCTIONS = ast.FunctionDef | ast.AsyncFunctionDef
_BINDINGS = ast.Assign | ast.AnnAssign | ast.AugAssign | ast.NamedExpr | ast.comprehension
_STATEMENT = re.compile(
    r"""f['"]+(\\n|[\s(])*(ALTER|CREATE|DELETE|DROP|GRANT|INSERT|REVOKE|SELECT|SET|UPDATE|WITH)\b"""
)
"""The beginning of an f-string with SQL."""


def sources(directory):
    paths = sorted((ROOT / directory).rglob("*.py"))
    return {str(path.relative_to(ROOT)): ast.parse(path.read_text()) for path in paths}


def name_of(call):
    return ast.unparse(call.func).rpartition(".")[2]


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
            if name_of(call) in _SENDING and has_f_string(call.args[0], assigned):
                lines.add(call.lineno)
    return lines


class Fragments:
    """Tells whether an expression consists only of text that stands in the source.

    It follows local variables, and by their names the calls and the parameters of these modules.
    """

    def __init__(self, trees):
        nodes = [node for tree in trees for node in ast.walk(tree)]
        self._functions = [each for each in nodes if isinstance(each, _FUNCTIONS)]
        self._scopes = {inner: each for each in self._functions for inner in ast.walk(each)}
        self._calls = [each for each in nodes if isinstance(each, ast.Call)]

    def lines_with_variable_sql(self, tree):
        joined = (each for each in ast.walk(tree) if isinstance(each, ast.JoinedStr))
        statements = (each for each in joined if _STATEMENT.match(ast.unparse(each)))
        return {each.lineno for each in statements if not self._is_constant(each, frozenset())}

    def _is_constant(self, node, seen):
        scope = self._scopes.get(node)
        if scope is None or node in seen:  # a module's code runs before there is any input
            return True
        sources = self._sources(node, scope)
        return sources is not None and all(
            self._is_constant(each, seen | {node}) for each in sources
        )

    def _sources(self, node, scope):
        """Return the expressions from which a node's value can come; None if they are unknown."""
        if isinstance(node, ast.IfExp):
            return [node.body, node.orelse]
        if isinstance(node, ast.Name):
            return self._values(node.id, scope)
        if isinstance(node, ast.Call):
            called = [each for each in self._functions if each.name == name_of(node)]
            inner = (each for function in called for each in ast.walk(function))
            if returned := [each.value for each in inner if isinstance(each, ast.Return)]:
                return returned
        return ast.iter_child_nodes(node)

    def _values(self, name, scope):
        if name in {each.arg for each in ast.walk(scope.args) if isinstance(each, ast.arg)}:
            return self._arguments(name, scope)
        bound = [each for each in ast.walk(scope) if isinstance(each, _BINDINGS)]
        values = [each for each in bound if name in stored_by(each)]
        if name in stored_by(scope) and not values:
            return None
        return [each.iter if hasattr(each, "iter") else each.value for each in values]

    def _arguments(self, name, function):
        positional = [each.arg for each in function.args.args]
        calls = [each for each in self._calls if name_of(each) == function.name]
        if not calls or "self" in positional:
            return None
        given = [
            *(pair for call in calls for pair in zip(positional, call.args, strict=False)),
            *((each.arg, each.value) for call in calls for each in call.keywords),
        ]
        is_rest = function.args.kwarg and function.args.kwarg.arg == name
        return [value for key, value in given if key == name or (is_rest and key not in positional)]


def stored_by(node):
    names = (each for each in ast.walk(node) if isinstance(each, ast.Name))
    return {each.id for each in names if isinstance(each.ctx, ast.Store)}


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


@rows(
    ("source", "is_found"),
    {
        "a module's constant": ('_Q = f"SELECT {_COLUMNS}"', False),
        "constant arguments": ('def q(a): return f"SELECT {a}"\ndef r(): q(_A), q(a="1")', False),
        "a choice": ('def q(new): c = "a" if new else "b"; return f"SELECT {c}"', False),
        "a caller's input": ('def q(a): return f"SELECT {a}"\ndef r(b): q(_A), q(b)', True),
        "input in a list": ("def q(a): c = [_A, a]; return f\"WITH {','.join(c)}\"", True),
        "a returned input": ('def n(a): return a.b\ndef q(a): return f"SELECT {n(a)}"', True),
        "an attribute": ('def q(self): return f"SELECT {self.name}"\ndef r(): _X.q()', True),
        "a context's value": ('def q():\n with _A as a: return f"SELECT {a}"', True),
        "a message": ('def q(a): return f"role {a} lacks CREATE"', False),
    },
)
def test_search_finds_sql_that_is_joined_from_anything_but_constants(source, is_found):
    tree = ast.parse(source)
    assert bool(Fragments([tree]).lines_with_variable_sql(tree)) == is_found


def test_only_constant_fragments_are_joined_to_a_statement():
    trees = sources("hooks/clients/postgres")
    fragments = Fragments(trees.values())
    found = {
        path: lines_with_f_string_statements(tree) | fragments.lines_with_variable_sql(tree)
        for path, tree in trees.items()
    }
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
