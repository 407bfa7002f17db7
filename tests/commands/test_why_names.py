"""A statement that `why` prints runs as printed, whatever the names in it are."""

import random
import re

import pytest

from hooks.commands import adopt_text, why
from hooks.core.messages import sentences
from hooks.core.text import printable, quote
from hooks.diagnosis import invalid
from tests.support.accounts.privileges import EXCESS, IN_SYNC, MISSING, match_reason
from tests.support.builders import tenant
from tests.support.docs.advice import commands_in, psql

NAMES = ("line\nbreak\\", '\x1b[2J"\u202e\U000e0001', "no\xa0break. `x", "run DROP it's  ` \t")
_PARTS = (*"\n\t\x1b\x9b\xa0\u202e\U000e0001`\"'\\é ", ". ", "U&", "a_long_word" * 3)
_IDENTIFIER = re.compile(r'(U&)?((?:"[^"]*")+)')


def statements_of(env):
    """Return the statements in the diagnosis of the login, as a user copies them."""
    manifest = env.login_manifest()
    printed = why.text(why.LOGIN, manifest, env.logins.explain(manifest, env.services()), "")
    assert printed.replace("\n", "").isprintable()
    return commands_in(re.sub(r"\brun\n +", "run ", printed))


@pytest.fixture
def reader(env):
    env.create_ready_tenant()
    env.create_ready_login()
    return f"{env.name}_reader"


def test_printed_revokes_remove_the_excess_on_tables_and_columns(env, reader):
    for name, privilege in zip(
        NAMES, ("INSERT", "DELETE", "UPDATE ({})", "INSERT ({})"), strict=True
    ):
        env.as_owner(
            f"CREATE TABLE {quote(name)} ({quote(name)} int)",
            f"GRANT {privilege.format(quote(name))} ON {quote(name)} TO {reader}",
        )
    env.settle_login()
    assert match_reason(env) == EXCESS
    statements = statements_of(env)
    assert len(statements) == len(NAMES)
    psql(env.postgres, ";\n".join(statements), env.name)
    env.settle_login()
    assert match_reason(env) == IN_SYNC


@pytest.mark.exhaustive
@pytest.mark.usefixtures("reader")
def test_printed_grant_names_the_schema_and_the_table_of_another_role(env):
    other = quote(f"{env.name}\n`")
    schema, table = map(quote, NAMES[:2])
    env.as_superuser(
        f"CREATE ROLE {other}",
        f"CREATE SCHEMA {schema} AUTHORIZATION {other}",
        f"CREATE TABLE {schema}.{table} ()",
        f"ALTER TABLE {schema}.{table} OWNER TO {other}",
        database=env.name,
    )
    env.settle_login()
    assert match_reason(env) == MISSING
    psql(env.postgres, ";\n".join(statements_of(env)), env.name)
    env.settle_login()
    assert match_reason(env) == IN_SYNC


def names_in(statement):
    """Read the quoted identifiers as PostgreSQL does."""

    def character(escape):
        return "\\" if escape[1] == "\\" else chr(int(escape[1], 16))

    for prefix, quoted in _IDENTIFIER.findall(statement):
        name = quoted[1:-1].replace('""', '"')
        yield re.sub(r"\\(\\|\+\w{6}|\w{4})", character, name) if prefix else name


@pytest.mark.parametrize("ending", [(), ("then wait",)], ids=["last", "before prose"])
def test_any_role_name_survives_in_the_advice_of_any_check(ending):
    chance = random.Random(0)  # noqa: S311  test data
    for _ in range(300):
        name = "".join(chance.choices(_PARTS, k=6))
        message = sentences(
            f"role {name!r} is locked", f"run ALTER ROLE {quote(name)} LOGIN", *ending
        )
        printed = why.text(why.TENANT, tenant(), invalid("Conflict", [message]), "")
        (statement,) = re.findall(r"ALTER ROLE .* LOGIN", printed)
        assert printed.replace("\n", "").isprintable()
        assert list(names_in(statement)) == [name]


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ('run DROP ROLE "Zoë\\ 1"', 'run DROP ROLE "Zoë\\ 1"'),
        ('run DROP ROLE "a\nb\\"', r'run DROP ROLE U&"a\000Ab\\"'),
        ('run SET a = \'"\'; DROP ROLE "\n"', 'run SET a = \'"\'; DROP ROLE U&"\\000A"'),
        ('run kubectl get "a\nb"', 'run kubectl get "a b"'),
        ('role "a\nb" is locked', 'role "a b" is locked'),
    ],
)
def test_only_unprintable_names_in_sql_are_escaped(text, shown):
    assert printable(text) == shown


def test_adopt_prints_its_problems_in_the_same_way():
    entry = {
        "problems": ['\x1b[2J: run DROP ROLE "\n"'],
        "result": "failed",
        "passwordAtRisk": None,
    }
    problem, _risk = adopt_text.remarks(entry, entry, is_dry_run=True)
    assert problem == r' [2J: run DROP ROLE U&"\000A"'
