"""Helpers for tests of a login's privileges."""

from __future__ import annotations

import re
import subprocess

from hooks.core import manifests
from tests.builders import merged
from tests.login.house import may
from tests.tenant.world import LOGINS, NAMESPACE

DENIED = "42501"


def sync(house):
    """Reconcile the login; return the reasons of Ready and PrivilegesMatch, and Ready's message."""
    found = house.settle_login()
    ready, match = (manifests.condition(found, name) for name in ("Ready", "PrivilegesMatch"))
    return ready["reason"], match.get("reason"), ready["message"]


def attempt(house, *statements):
    """Run statements as the login; return 'yes' or the first SQLSTATE."""
    with house.session(house.login_of("reader")) as session:
        return may(session, *statements)


def reapply(house, message):
    """Apply the `kubectl annotate` command of a message."""
    command = rf"kubectl -n {NAMESPACE} annotate --overwrite pglogin reader (\S+)=(\w+)"
    key, token = re.search(command, message).groups()
    found = house.get(LOGINS, "reader", NAMESPACE)
    house.cluster.replace(merged(found, {"metadata": {"annotations": {key: token}}}))


def follow(house, message, database=""):
    """Run the statements of a message, each as the role that it addresses."""
    server = house.postgres
    roles = {
        "a superuser": server.superuser,
        "role 'postgres'": server.superuser,
        "the admin role": server.admin,
        f"role '{house.name}'": house.login(),
    }
    end = r"(?: there| in '| \(\w{5}\)|\)(?:[;.]|$)|$)"
    advice = re.findall(rf"(?:have|as) ({'|'.join(roles)}),? run (.*?){end}", message)
    assert advice, message
    for who, statements in advice:
        filled = statements.replace("<admin role>", server.admin.name)
        server.sql(filled.encode(), login=roles[who], database=database or house.name)


def dump(house):
    return _run(house, "pg_dump", "--format=custom")


def restore(house, archive, *options):
    _run(house, "pg_restore", "--clean", "--if-exists", *options, stdin=archive)


def _run(house, program, *arguments, stdin=None):
    parameters = house.postgres.parameters(house.postgres.superuser)
    done = subprocess.run(
        [house.postgres.programs / program, f"--dbname={house.name}", *arguments],
        input=stdin,
        capture_output=True,
        check=False,
        env={f"PG{key.upper()}": value for key, value in parameters.items()},
    )
    assert done.returncode == 0, done.stderr
    return done.stdout


def close_public_schema(house):
    """Do what the documentation requires before PostgreSQL 15."""
    if int(house.asked("SHOW server_version_num")[0]) < 150000:
        house.operator(
            "ALTER SCHEMA public OWNER TO {me}; REVOKE CREATE ON SCHEMA public FROM PUBLIC",
            database=house.name,
        )
