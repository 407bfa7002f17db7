"""`hooks list` on a real server."""

import json
import re

from tests.rotation.account import Account
from tests.tenant.importing import run_cli


def listed(house):
    code, output = run_cli(house, "list", "shared", "-o", "json")
    assert code == 0, output
    return {each["database"]: each for each in json.loads(output)["databases"]}


def test_a_database_is_listed_with_its_usage_and_state(house):
    name = house.name
    house.operator("ALTER ROLE {me} CONNECTION LIMIT 7", "ALTER DATABASE {me} CONNECTION LIMIT 9")
    with house.session(house.login()), house.session(house.login()):
        _, table = run_cli(house, "list")
    assert re.search(rf"\n{name} +{name} +team-a/{name} +managed +\d\.\dMiB +2 +7\n", table)
    house.operator("DROP DATABASE {me}", "CREATE DATABASE {me} OWNER {me}")
    assert listed(house)[name]["state"] == "unverified"
    house.edit(deletionPolicy="Retain")
    house.delete()
    house.settle()
    assert listed(house)[name]["state"] == "retained"


def test_a_database_that_is_closed_to_the_admin_role_has_no_size(street):
    street.operator('CREATE DATABASE "a\nb"', 'REVOKE ALL ON DATABASE "a\nb" FROM PUBLIC')
    entry, (_, table) = listed(street)["a\nb"], run_cli(street, "list")
    street.operator('DROP DATABASE "a\nb"')
    assert (entry["tenant"], entry["sizeBytes"]) == (None, None)
    assert re.search(r"\n'a\\nb' +postgres +- +not managed +unknown +0 +-\n", table)


def test_the_rotation_of_tenants_and_logins_is_listed(house):
    house.hired()
    house.operator(f"CREATE ROLE {house.name}_reader_a")
    Account(house, "reader").start()
    Account(house).start()
    entry = listed(house)[house.name]
    assert set(entry["rotation"]) == {"credentialAge", "nextRotation"}
    assert f"{house.name}_reader_a" in entry["logins"][0]["rotation"]["delayedBy"]
    assert re.search(r"\npglogin team-a/reader .*_reader_a", run_cli(house, "list")[1])


def test_an_unknown_instance_is_reported(street):
    expected = "hooks: Kubernetes: PostgreSQLInstance other does not exist\n"
    assert run_cli(street, "list", "other") == (1, expected)
