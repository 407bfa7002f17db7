"""The server's messages are read without relying on their language."""

import random

from hooks.plugin.data.server_errors import ServerError, last_error
from tests.support.tables import rows

LOCATION = "LOCATION:  find_option, guc.c:1\n"
SEVERITIES = ("ERROR", "WARNING", "FEHLER", "ОШИБКА", "오류", "ÖLÜMCÜL (FATAL)")


def test_last_message_is_the_error_whatever_precedes_it_or_stands_in_it():
    generator = random.Random(0)  # noqa: S311  a seeded test

    def first_line(state):
        return f"{generator.choice(SEVERITIES)}:  {state}: a: b"

    def message(state):
        lines = ["DETAIL:  Failing row contains (x", first_line("42883"), "", "CONTEXT:  COPY t"]
        return "\n".join([first_line(state), *generator.choices(lines, k=generator.randrange(4))])

    for _ in range(200):
        other_program = generator.choice(["", "pg_restore: error: could not write\n"])
        warnings = [f"{message('01000')}\n{LOCATION}" for _ in range(generator.randrange(3))]
        text = message("23514").rstrip("\n")
        output = "".join([other_program, *warnings, f"{text}\n", "LOCATION:  ExecConstraints, a.c"])

        assert last_error(output) == ServerError(text, "23514", "a: b", "ExecConstraints")


def test_output_of_another_program_has_no_state():
    assert last_error("psql: out of memory") == ServerError("psql: out of memory")


@rows(
    ("message", "expected"),
    {
        "English": ('parameter "app.region"', True),
        "German": ("Parameter »app.region« zu", True),
        "French": ("paramètre « app.region »", True),
        "without spaces or quotes": ("名app.regionの", True),
        "in parentheses": ('("app.region")', True),
        "another case": ('"App.Region"', True),
        "a longer name": ('"app.region_id"', False),
        "a longer prefix": ('"my.app.region"', False),
    },
)
def test_name_is_found_only_as_a_word(message, expected):
    assert ServerError("", message=message).names("app.region") is expected
