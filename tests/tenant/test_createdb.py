"""A role that the Instance allows to have CREATEDB, and the databases that it creates."""

import re

import pytest

from hooks.core.text import quote
from tests.support.accounts.adoption import IMPORT, adopt, create_role, create_unmanaged, has_access
from tests.support.accounts.environment import set_policy
from tests.support.accounts.privileges import close_public_schema
from tests.support.accounts.restore import run_adoption
from tests.support.accounts.rotation import Account


def allow(env, role=""):
    role = role or env.name
    set_policy(env, allowed_role_attributes=f"{role}=CREATEDB")
    env.postgres.sql(f"ALTER ROLE {role} CREATEDB", login=env.postgres.admin)


def run(env, *statements):
    """Run statements as the owner, from another database."""
    for statement in statements:
        env.postgres.sql(statement, login=env.owner_credentials())


def databases(env):
    query = "SELECT datname, datdba::regrole::text FROM pg_database WHERE starts_with(datname, %s)"
    return dict(env.postgres.sql(query, [env.name]))


def run_advised_drops(env, message):
    for statement in re.findall(r'DROP DATABASE "(?:[^"]|"")*"', message):
        env.postgres.sql(statement, login=env.postgres.admin)


@pytest.mark.matrix
@pytest.mark.rotated
def test_created_databases_are_unmanaged_and_block_deletion_by_name(env):
    env.create_ready_tenant()
    allow(env)
    names = [f"{env.name}_test", f'{env.name}_"; --']
    run(env, *(f"CREATE DATABASE {quote(name)}" for name in names))
    env.settle()
    assert env.status().reason == "Ready"
    other = create_role(env, f"{env.name}_other")
    assert env.postgres.sql("SELECT 1", database=names[0], login=other) == [(1,)]

    kept = f'"kept-{Account(env).attribute("oid")}-NAME"'
    env.delete()
    env.settle()
    assert env.status().reason == "ProvisioningFailed"
    assert env.status().message == (
        "dropping role 'NAME' failed. PostgreSQL: cannot drop the role: it owns databases"
        """ 'NAME_"; --', 'NAME_test' (2BP01). You can keep them, or drop them."""
        f" To keep them, have a superuser run `CREATE ROLE {kept} NOLOGIN; ALTER DATABASE"
        f' "NAME_""; --" OWNER TO {kept}; ALTER DATABASE "NAME_test" OWNER TO {kept}`. To drop'
        ' them, run `DROP DATABASE "NAME_""; --"`. Then run DROP DATABASE "NAME_test"'
    )
    assert databases(env) == dict.fromkeys(names, env.name)
    run_advised_drops(env, env.ready()["message"])
    env.settle()
    assert env.is_deleted()
    assert env.resources() == set()
    assert databases(env) == {}


@pytest.mark.exhaustive
def test_attribute_is_drift_again_without_the_entry(env):
    env.create_ready_tenant()
    allow(env)
    current = Account(env).rotate_twice()
    assert current.name == f"{env.name}_b"
    set_policy(env, allowed_role_attributes=f"{env.name}=BYPASSRLS")
    env.settle()
    assert env.status().message.endswith('run ALTER ROLE "NAME" NOCREATEDB')


@pytest.mark.exhaustive
@pytest.mark.matrix
@pytest.mark.rotated
def test_recreated_database_is_a_conflict_that_says_whether_public_can_connect(env):
    env.create_ready_tenant()
    allow(env)
    secret = env.secret()
    other = create_role(env, f"{env.name}_other")
    env.annotate(schemas="audit")
    run(env, f"DROP DATABASE {env.name}", *(f"CREATE DATABASE {env.name}{s}" for s in ("", "_t")))
    env.settle()
    reason, message = env.status()
    assert reason == "Conflict"
    assert has_access(env, other)
    assert env.secret() == secret
    assert "another owner, and PUBLIC can connect to it. If it was restored" in message

    run(env, f"REVOKE ALL ON DATABASE {env.name} FROM PUBLIC")
    env.settle()
    assert env.status().reason == reason
    assert env.status().message == message.replace(", and PUBLIC can connect to it", "")
    run(env, f"GRANT ALL ON DATABASE {env.name} TO PUBLIC")
    code, output = adopt(env, "--apply", "restored")
    assert code == 0
    assert f"also owns '{env.name}_t'" in output
    env.settle()
    assert env.status().reason == "Ready"
    assert not has_access(env, other)
    Account(env).sql("CREATE TABLE audit.log ()")


@pytest.mark.exhaustive
def test_login_regains_its_privileges_in_a_recreated_database(env):
    env.create_ready_tenant()
    env.create_ready_login()
    allow(env)
    run(env, f"DROP DATABASE {env.name}", f"CREATE DATABASE {env.name}")
    env.as_owner("CREATE TABLE orders AS SELECT 7")
    env.settle()
    adoption = adopt(env, "--apply", "restored")
    assert adoption.code == 0
    env.settle()
    assert env.status().reason == "Ready"
    env.settle_login()
    assert env.status_of("reader").reason == "Ready"
    assert Account(env, "reader").sql("TABLE orders") == [(7,)]


@pytest.mark.exhaustive
@pytest.mark.matrix
def test_advice_quotes_the_name_that_the_owner_gave_its_database(env):
    env.create_ready_tenant()
    allow(env)
    renamed = f'{env.name}" OWNER TO postgres; --'
    run(env, f"ALTER DATABASE {env.name} RENAME TO {quote(renamed)}")
    statement = f'ALTER DATABASE {quote(renamed)} RENAME TO "{env.name}"'
    env.settle()
    assert env.status().reason == "Conflict"
    assert env.ready()["message"].endswith(f"To rename it back, run {statement}")
    dry_run = adopt(env)
    assert f"To rename it back, run {statement}\n" in dry_run.output
    run(env, statement)
    env.settle()
    assert env.status().reason == "Ready"


@pytest.mark.exhaustive
def test_name_that_was_taken_is_a_conflict_for_a_new_tenant(env):
    env.create_ready_tenant()
    allow(env)
    owner = env.name
    taken = f"{env.name}wiki"
    run(env, f"CREATE DATABASE {taken}")
    env.name = taken
    env.make_tenant(deletionPolicy="Delete")
    env.settle()
    assert env.status().reason == "Conflict"
    env.delete()
    env.settle()
    assert env.is_deleted()
    assert databases(env) == {taken: owner}


@pytest.mark.exhaustive
def test_created_databases_block_an_import_by_name(env):
    owner = create_unmanaged(env)
    allow(env)
    env.postgres.sql(f"CREATE DATABASE {env.name}_test", login=owner)
    code, output = adopt(env, *IMPORT)
    assert code == 1
    assert f"also owns '{env.name}_test'" in output
    env.postgres.sql(f"DROP DATABASE {env.name}_test", login=owner)
    adoption = adopt(env, *IMPORT)
    assert adoption.code == 0
    env.settle()
    assert env.status().reason == "Ready"


@pytest.mark.exhaustive
@pytest.mark.rotated
def test_created_databases_block_starting_over_by_name(env):
    env.create_ready_tenant()
    allow(env)
    run(env, f"CREATE DATABASE {env.name}_test", f"DROP DATABASE {env.name}")
    code, output = adopt(env, "--apply", "lost")
    assert code == 1
    assert f"it owns database '{env.name}_test'" in output
    assert databases(env) == {f"{env.name}_test": env.name}
    run_advised_drops(env, output)
    adoption = adopt(env, "--apply", "lost")
    assert adoption.code == 0
    env.settle()
    assert env.status().reason == "Ready"


@pytest.mark.exhaustive
def test_created_databases_do_not_block_the_adoption_of_a_restored_server(env, restore):
    env.create_ready_tenant()
    allow(env)
    run(env, f"CREATE DATABASE {env.name}_test")
    restore()
    run_adoption(env, "restored")
    env.settle()
    assert env.status().reason == "Ready"
    run(env, f"DROP DATABASE {env.name}_test", f"CREATE DATABASE {env.name}_test")


@pytest.mark.exhaustive
@pytest.mark.matrix
@pytest.mark.parametrize("creator", ["owner", "login"])
def test_created_database_blocks_the_deletion_of_a_login_by_name(env, creator):
    env.create_ready_tenant()
    close_public_schema(env)
    env.create_ready_login()
    copy = f"{env.name}_copy"
    if creator == "owner":  # the copy has the login's privileges
        allow(env)
        run(env, f"CREATE DATABASE {copy} TEMPLATE {env.name}")
    else:
        allow(env, f"{env.name}_reader")
        Account(env, "reader").sql(f"CREATE DATABASE {copy}")
    env.settle_login()
    assert env.status_of("reader").reason == "Ready"
    env.request_deletion()
    env.settle_login()
    assert repr(copy) in env.status_of("reader").message
    env.as_superuser(f"DROP DATABASE {copy}")
    env.settle_login()
    assert env.is_login_deleted()
    assert env.login_resources() == set()
