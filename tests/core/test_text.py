"""Templates for printed statements and commands."""

import subprocess

import pytest

from hooks.core.text import ADMIN_ROLE, command, statement
from tests.support.postgres.client import AWKWARD
from tests.support.tables import rows

NAME = 'a"b'
NUMBER = -1


@rows(
    ("template", "expected"),
    {
        "identifier": (t"DROP ROLE {NAME:i}", 'DROP ROLE "a""b"'),
        "the admin role": (t"GRANT a TO {ADMIN_ROLE:i}", "GRANT a TO <admin role>"),
        "text": (t"SELECT {"it's":l}", "SELECT 'it''s'"),
        "backslash": (t"SELECT {'a\\b':l}", r"SELECT E'a\\b'"),
        "number": (t"LIMIT {NUMBER:l}", "LIMIT -1"),
        "SQL": (t"ALTER {'ROLE':q} a", "ALTER ROLE a"),
        "nested template": (t"DROP {t'ROLE {NAME:i}':q}", 'DROP ROLE "a""b"'),
    },
)
def test_statement_quotes_each_value_by_its_format(template, expected):
    assert statement(template) == expected


@rows(
    ("render", "template"),
    {
        "SQL without a format": (statement, t"DROP ROLE {NAME}"),
        "SQL with an unknown format": (statement, t"LIMIT {NUMBER:d}"),
        "SQL with a conversion": (statement, t"DROP ROLE {NAME!r:i}"),
        "nested": (statement, t"DROP {t'ROLE {NAME}':q}"),
        "shell with a format of SQL": (command, t"echo {NAME:i}"),
        "shell with a conversion": (command, t"echo {NAME!r}"),
    },
)
def test_unknown_format_is_rejected(render, template):
    with pytest.raises(ValueError, match="needs one of the formats"):
        render(template)


def test_command_passes_each_value_as_one_word():
    word = f"{AWKWARD} $(false) `false`; *"
    printed = command(t"{"printf '%s\\n'":q} --name={word} {5432}")
    ended = subprocess.run(["/bin/sh", "-c", printed], capture_output=True, text=True, check=True)
    assert ended.stdout.splitlines() == [f"--name={word}", "5432"]
