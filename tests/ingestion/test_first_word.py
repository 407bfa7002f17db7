"""A statement's first word is found after everything that Druid's parser skips."""

from hypothesis import given, settings
from hypothesis import strategies as st

from hooks.ingestion.spec import sql
from tests.support.tables import rows

STATEMENT = "replace INTO docks OVERWRITE ALL SELECT 'a;' -- ;\n"
PREAMBLES = {
    "slashes": "// INSERT\n",
    "CR": "-- INSERT\r",
    "CRLF": "// INSERT\r\n",
    "empty comment": "/**/",
    "three stars": "/***/ INSERT */",
    "comments do not nest": "/* /* */",
    "line comment in SET": "SET a = 1 -- it's; INSERT\n;",
    "slashes in SET": "SET a // it's\r= 1;",
    "block comment in SET": "set/* ; \" ' */a = 1;",
    "dashes in a name": 'SET "a--b" = 1;',
    "quotes in a name": 'SET "a;\'""b" = 1;',
    "comments in a string": "SET a = 'http://b/*;''\"';",
    "backslash in a string": r"SET a = 'b\';",
    "escape in a string": r"SET a = E'b\';c';",
    "empty statement": "SET a = 1; ;",
    "with a scope": "ALTER SESSION SET a = 1;",
}


@rows("preamble", PREAMBLES)
def test_statement_is_found_after_a_preamble(preamble):
    query = preamble + STATEMENT
    assert sql.first_word(query) == "REPLACE"
    assert sql.target(query) == "docks"
    assert sql.is_statement(query)


@settings(derandomize=True, deadline=None)
@given(st.lists(st.sampled_from([*PREAMBLES.values(), " ", "\r", "\f"])))
def test_statement_is_found_after_any_sequence_of_preambles(preambles):
    assert sql.first_word("".join(preambles) + STATEMENT) == "REPLACE"


@rows(
    "text",
    {"line comment": "// ", "block comment": "/* ", "in SET": "SET a /* ;", "name": 'SET "a;'},
)
def test_unterminated_text_hides_the_statement(text):
    assert sql.first_word(text + "REPLACE INTO docks") != "REPLACE"
