"""pgaudit logs the statements that log_statement does not see."""

from pathlib import Path

import pytest

from tests.support.accounts.rotation import Account
from tests.support.missing import NotInstalled
from tests.support.postgres.extensions import superuser_environment

pytestmark = pytest.mark.e2e


@pytest.fixture(scope="module")
def shared_env(openbao, authority, tmp_path_factory):
    libraries = sorted(Path("/usr/lib/postgresql").glob("*/lib/pgaudit.so"))
    if not libraries:
        raise NotInstalled("the package postgresql-pgaudit is not installed")
    programs = libraries[-1].parents[1] / "bin"
    settings = {"shared_preload_libraries": "pgaudit", "pgaudit.log": "all"}
    directory = tmp_path_factory.mktemp("pgaudit")
    with superuser_environment(programs, openbao, authority, directory, **settings) as env:
        yield env


def test_audit_log_has_no_verifier(env):
    env.create_ready_tenant()
    env.create_ready_login()
    Account(env).rotate_twice()
    log = env.postgres.log_text()
    assert ",CREATE ROLE," in log
    assert ",COMMENT," in log
    assert log.count("SCRAM-SHA-256$") == 0
