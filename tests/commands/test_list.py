"""`hooks list` on a real server."""

import json
import re

import pytest

from tests.support.accounts.adoption import run_cli
from tests.support.accounts.rotation import Account


def listed(env):
    code, output = run_cli(env, "list", "shared", "-o", "json")
    assert code == 0, output
    return {each["database"]: each for each in json.loads(output)["databases"]}


def test_list_shows_database_usage_and_state(env):
    env.create_ready_tenant()
    name = env.name
    env.as_superuser("ALTER ROLE {me} CONNECTION LIMIT 7", "ALTER DATABASE {me} CONNECTION LIMIT 9")
    with env.session(env.owner_credentials()), env.session(env.owner_credentials()):
        table = run_cli(env, "list").output
    assert re.search(rf"\n{name} +{name} +team-a/{name} +managed +\d\.\dMiB +2 +7\n", table)
    env.as_superuser("DROP DATABASE {me}", "CREATE DATABASE {me} OWNER {me}")
    assert listed(env)[name]["state"] == "unverified"
    env.edit(deletionPolicy="Retain")
    env.delete()
    env.settle()
    assert listed(env)[name]["state"] == "retained"


@pytest.mark.exhaustive
def test_list_shows_tenant_whose_database_was_dropped(env):
    env.create_ready_tenant()
    name = env.name
    env.as_superuser("DROP DATABASE {me}")
    table = run_cli(env, "list").output
    document = json.loads(run_cli(env, "list", "-o", "json").output)
    missing = {each["database"]: each for each in document["missingDatabases"]}
    assert re.search(rf"\nMISSING DATABASE (.*\n)+{name} +{name} +team-a/{name} +managed\n", table)
    assert missing[name]["role"] == name
    assert name not in listed(env)


@pytest.mark.exhaustive
def test_list_shows_retained_role_whose_database_was_dropped(env):
    env.create_ready_tenant(deletionPolicy="Retain")
    env.delete()
    env.settle()
    env.as_superuser("DROP DATABASE {me}")
    table = run_cli(env, "list").output
    assert re.search(rf"\n{env.name} +{env.name} +team-a/{env.name} +retained\n", table)


def test_list_shows_no_size_for_inaccessible_database(shared_env):
    shared_env.as_superuser('CREATE DATABASE "a\nb"', 'REVOKE ALL ON DATABASE "a\nb" FROM PUBLIC')
    entry = listed(shared_env)["a\nb"]
    table = run_cli(shared_env, "list").output
    shared_env.as_superuser('DROP DATABASE "a\nb"')
    assert entry["tenant"] is None
    assert entry["sizeBytes"] is None
    assert re.search(r"\n'a\\nb' +postgres +- +not managed +unknown +0 +-\n", table)


@pytest.mark.exhaustive
def test_list_shows_rotation_of_tenants_and_logins(env):
    env.create_ready_tenant()
    env.create_ready_login()
    env.as_superuser(f"CREATE ROLE {env.name}_reader_a")
    Account(env, "reader").start()
    Account(env).start()
    entry = listed(env)[env.name]
    assert set(entry["rotation"]) == {"credentialAge", "nextRotation"}
    assert f"{env.name}_reader_a" in entry["logins"][0]["rotation"]["delayedBy"]
    result = run_cli(env, "list")
    assert re.search(r"\npglogin team-a/reader .*_reader_a", result.output)


def test_list_reports_unknown_instance(shared_env):
    expected = "hooks: Kubernetes: PostgreSQLInstance other does not exist\n"
    result = run_cli(shared_env, "list", "other")
    assert result.code == 1
    assert result.output == expected
