"""Opens sessions whose statement timeout is raised in each way that the manual offers."""

import re
from contextlib import contextmanager

import psycopg
import pytest

from tests.support.docs.pages import page_with_heading, section

TITLE = "Raise a timeout"
ROLE_SETTINGS = "statement_timeout: 30s"


def advised(beginning):
    """Return the section's only inline code that has this beginning."""
    text = section(page_with_heading(TITLE), TITLE)
    (found,) = re.findall(rf"`({re.escape(beginning)}[^`]*)`", text)
    return found


def uri_of(env, key="uri"):
    return f"{env.secret()[key]}&sslrootcert={env.postgres.ca_file}"


def connect(uri):
    return psycopg.connect(uri, autocommit=True)


def in_effect(session):
    return session.execute("SHOW statement_timeout").fetchone()[0]


@contextmanager
def for_transaction(uri):
    with connect(uri) as session, session.transaction():
        session.execute(advised("SET LOCAL"))
        yield session


@contextmanager
def for_session(uri):
    with connect(uri) as session:
        session.execute(advised("SET statement_timeout"))
        yield session


def in_connection_string(uri):
    return connect(uri + advised("&options="))


def in_environment(uri):
    with pytest.MonkeyPatch.context() as process:
        process.setenv(advised("PG"), advised("-c "))
        return connect(uri)


NARROW_FIXES = (for_transaction, for_session, in_connection_string, in_environment)
