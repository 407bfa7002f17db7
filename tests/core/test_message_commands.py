"""`COMMAND` finds each command that the source advises, so that none is cut or wrapped."""

import ast
import re
from collections import defaultdict

import pytest

from hooks.core.messages import COMMAND
from hooks_demo.shipped import ROOT

UNKNOWN = "…"
"""Stands for a value that the file does not spell out."""
PROSE = {"a", "as", "are", "code", "commands", "finds", "for", "in", "it", "its", "psql", "shows"}
PROSE |= {"before", "could", "supervisor", "that", "the", "this", "would"}
"""The words after "run" that begin no command."""
TRAILING_PROSE = re.compile(r" (and|or|then|which|with|to|on|in|if|unless|again)\b")
PRINTED_WHOLE = ("hooks/plugin/", "hooks/__main__.py", "hooks/commands/onboard.py")
"""No limit cuts their texts, so prose may follow a command."""


def spellings(node, variables):
    """Return the texts that an expression can have, with the variables that follow "run"."""
    match node:
        case ast.Constant(value=str(text)):
            return [text]
        case ast.JoinedStr(values=parts) | ast.TemplateStr(values=parts):
            texts = [""]
            for part in parts:
                known = variables if texts[0].lower().endswith("run ") else {}
                texts = [start + end for start in texts for end in spellings(part, known)]
            return texts
        case (
            ast.FormattedValue(value=value)
            | ast.Interpolation(value=value)
            | ast.Call(func=ast.Name(id="statement" | "command"), args=[value])
        ):
            return spellings(value, variables)
        case ast.IfExp(body=first, orelse=second):
            return spellings(first, variables) + spellings(second, variables)
        case ast.Name(id=name) if name in variables:
            return [text for value in variables[name] for text in spellings(value, {})]
    return [UNKNOWN]


def strings(node, variables):
    """Yield the strings below a node, except docstrings."""
    if isinstance(node, ast.Constant | ast.JoinedStr | ast.TemplateStr):
        yield from spellings(node, variables)
    elif not (isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)):
        for child in ast.iter_child_nodes(node):
            yield from strings(child, variables)


def messages_in(source):
    tree = ast.parse(source)
    variables = defaultdict(list)
    for node in ast.walk(tree):
        if isinstance(node, ast.Assign) and isinstance(node.targets[0], ast.Name):
            variables[node.targets[0].id].append(node.value)
    return set(strings(tree, variables))


def missed_commands(message):
    words = re.finditer(r"(?<![-\w])[Rr]un ([\w\\]+)", message)
    starts = (each.start(1) for each in words if each[1] not in PROSE)
    return [message[start:] for start in starts if not COMMAND.match(message, start)]


@pytest.fixture(scope="module")
def messages():
    sources = {path: path.read_text() for path in (ROOT / "hooks").rglob("*.py")}
    return [
        (str(path.relative_to(ROOT)), message)
        for path, source in sources.items()
        if "run " in source.lower()
        for message in messages_in(source)
    ]


def test_every_advised_command_is_recognized(messages):
    missed = [(path, each) for path, message in messages for each in missed_commands(message)]
    assert missed == []


def test_no_prose_is_taken_for_a_part_of_a_command(messages):
    limited = (message for path, message in messages if not path.startswith(PRINTED_WHOLE))
    commands = [each for message in limited for each in COMMAND.findall(message)]
    assert list(filter(TRAILING_PROSE.search, commands)) == []


@pytest.mark.parametrize(
    "source",
    ['fix = f"run VACUUM {name}"', 'statement = f"VACUUM {name}"; fix = f"then run {statement}"'],
)
def test_search_finds_a_command_with_an_unknown_first_word(source):
    missed = [each for message in messages_in(source) for each in missed_commands(message)]
    assert missed == [f"VACUUM {UNKNOWN}"]
