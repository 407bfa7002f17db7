"""Evaluate the x-kubernetes-validations rules of a CRD.

A rule sees what Kubernetes exposes to it: only declared fields, and only the name from the
metadata. Failures use the API server's messages.

A date-time stays a string. A rule that needs `optionalOldSelf`, or a function that is missing in
expressions.py, is not checked, and `check_rules` yields it.
"""

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from cel_expr_python import cel

from metalocal.schema.expressions import program
from metalocal.schema.openapi import Problem, child_schema, format_value

if TYPE_CHECKING:
    from collections.abc import Iterator

    from hooks.shared.manifests import Manifest

_RULES = "x-kubernetes-validations"
_REASONS = {
    "FieldValueForbidden": "Forbidden",
    "FieldValueRequired": "Required value",
    "FieldValueDuplicate": "Duplicate value",
}
_ESCAPES = {"__": "__underscores__", ".": "__dot__", "-": "__dash__", "/": "__slash__"}
_RESERVED = frozenset(
    (
        *("true", "false", "null", "in", "as", "break", "const", "continue", "else", "for", "if"),
        *("function", "import", "let", "loop", "package", "namespace", "return", "var", "void"),
        "while",
    )
)


@dataclass(frozen=True, slots=True)
class Node:
    """A position in an object, with its schema, its value and its previous value.

    `old` is None on creation, and where no previous value can be correlated. The root's path is
    empty.
    """

    schema: Manifest
    value: Any
    old: Any
    path: str


def check_rules(schema: Manifest) -> Iterator[str]:
    """Compile every rule in a schema, and yield those that cannot be checked here.

    Raises:
        ValueError: A rule does not compile.
    """
    for rule in schema.get(_RULES, ()):
        if _compiled(rule) is None:
            yield rule["rule"]
        if rule.get("messageExpression"):
            program(rule["messageExpression"])
    children = [schema.get("items"), schema.get("additionalProperties")]
    for child in [*children, *(schema.get("properties") or {}).values()]:
        if isinstance(child, dict):
            yield from check_rules(child)


def _compiled(rule: Manifest) -> cel.Expression | None:
    """Return a rule, ready to evaluate; None if it cannot be checked here."""
    compiled = program(rule["rule"])
    return None if rule.get("optionalOldSelf") else compiled


def broken_rules(node: Node) -> Iterator[Problem]:
    """Yield a problem for each rule of a node that is false or fails to evaluate."""
    rules = node.schema.get(_RULES, ()) if node.value is not None else ()
    variables = _variables(node) if rules else {}
    for rule in rules:
        # A transition rule is evaluated only if there is a previous value.
        if node.old is None and re.search(r"\boldSelf\b", rule["rule"]):
            continue
        compiled = _compiled(rule)
        if compiled is None:
            continue
        result = compiled.eval(data=variables)
        if result.type() != cel.Type.BOOL:
            text = f"{result.value()} evaluating rule: {rule.get('message') or rule['rule']}"
            yield Problem(
                node.path, f"Invalid value: {format_value(node.schema.get('type'))}: {text}"
            )
        elif not result.value():
            yield _problem(node, rule, variables)


def _problem(node: Node, rule: Manifest, variables: Manifest) -> Problem:
    detail = (rule.get("message") or f"failed rule: {rule['rule']}").strip()
    expression = program(rule["messageExpression"]) if rule.get("messageExpression") else None
    if expression is not None:
        result = expression.eval(data=variables)
        detail = result.value() if result.type() == cel.Type.STRING else detail
    reason = _REASONS.get(rule.get("reason", ""), "Invalid value")
    if not isinstance(node.value, dict | list) and reason in ("Invalid value", "Duplicate value"):
        reason += f": {format_value(node.value)}"
    return Problem((node.path + rule.get("fieldPath", "")).lstrip("."), f"{reason}: {detail}")


def _variables(node: Node) -> Manifest:
    variables: Manifest = {
        "self": _cel_value(node.value, node.schema),
        "oldSelf": _cel_value(node.old, node.schema),
    }
    if not node.path:
        for name, value in (("self", node.value), ("oldSelf", node.old)):
            if value is not None:
                variables[name] |= _root_fields(value)
    return variables


def _root_fields(value: Manifest) -> Manifest:
    names = {k: v for k, v in value["metadata"].items() if k in ("name", "generateName")}
    return {"apiVersion": value["apiVersion"], "kind": value["kind"], "metadata": names}


def _cel_value(value: object, schema: Manifest) -> object:
    """Return a value as a rule sees it: declared fields that are not null; numbers as doubles."""
    if schema.get("type") == "number" and type(value) is int:
        return float(value)
    if isinstance(value, list):
        return [_cel_value(item, schema.get("items") or {}) for item in value]
    if not isinstance(value, dict):
        return value
    declared = schema.get("properties") or {}
    return {
        _escaped(key) if key in declared else key: _cel_value(item, child)
        for key, item in value.items()
        if (child := child_schema(schema, key)) is not None
        and (item is not None or key not in declared)
    }


def _escaped(name: str) -> str:
    """Escape a property name that is not a CEL identifier, as Kubernetes does."""
    if name in _RESERVED:
        return f"__{name}__"
    return re.sub(r"__|[./-]", lambda found: _ESCAPES[found[0]], name)
