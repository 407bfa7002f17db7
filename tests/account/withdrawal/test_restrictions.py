"""An administrator's restriction survives the roles that the controller creates."""

from datetime import timedelta

import pytest

from hooks_demo.servers.postgres import Credentials
from tests.support.accounts.adoption import adopt
from tests.support.accounts.rotation import Account
from tests.support.accounts.withdrawal import run_advice

pytestmark = pytest.mark.exhaustive

YEAR = "extract(year FROM nullif(rolvaliduntil, 'infinity'))::int"


def years(account):
    """Return the year in which each slot expires."""
    return [account.attribute(YEAR, role) for role in account.roles()[1:]]


@pytest.mark.matrix
def test_slots_inherit_the_expiry_also_from_a_retired_original_role(env):
    account = Account(env)
    env.as_superuser("ALTER ROLE {me} VALID UNTIL '2999-06-01'")
    account.start()
    env.as_superuser(f"ALTER ROLE {env.name}_a VALID UNTIL '3999-06-01'")
    account.next_interval()
    assert years(account) == [3999, 2999]


def test_new_slot_inherits_an_earlier_expiry_of_the_other_slot(env):
    account = Account(env)
    account.start()
    env.as_superuser(f"ALTER ROLE {env.name}_a VALID UNTIL '2999-06-01'")
    account.next_interval()
    assert years(account) == [2999, 2999]


@pytest.mark.parametrize("expiry", ["infinity", "2999-06-01 12:00+09"])
def test_rotation_with_one_expiry_causes_no_warning(env, expiry):
    account = Account(env)
    env.as_superuser(f"ALTER ROLE {{me}} VALID UNTIL '{expiry}'")
    account.rotate_twice()
    assert account.condition("Warning").message is None


@pytest.mark.parametrize(("statement", "year"), [(0, 2999), (1, 3999)], ids=["earliest", "latest"])
def test_differing_expiries_stay_until_a_statement_of_the_warning_is_run(env, statement, year):
    account = Account(env)
    env.as_superuser("ALTER ROLE {me} VALID UNTIL '2999-06-01'")
    account.rotate_twice()
    env.as_superuser(f"ALTER ROLE {env.name}_b VALID UNTIL '3999-06-01'")
    current = account.reconcile()
    assert years(account) == [2999, 3999]
    run_advice(env, account.condition("Warning").message, statement)
    account.reconcile()
    assert account.condition("Warning").message is None
    assert years(account) == [year, year]
    assert account.works(current)
    account.annotate(rotate_every=None)
    assert account.attribute(YEAR) == year


def test_statement_for_a_retired_original_role_admits_no_password(env):
    account = Account(env)
    current = account.rotate_twice()
    account.sql(f"ALTER ROLE {env.name} PASSWORD 'planted'")
    env.as_superuser(f"ALTER ROLE {current.name} VALID UNTIL '2999-06-01'")
    account.reconcile()
    run_advice(env, account.condition("Warning").message)
    assert not account.works(Credentials(env.name, "planted"))


def test_rotation_waits_instead_of_creating_a_slot_that_has_expired(env):
    account = Account(env)
    account.start()
    env.as_superuser(f"ALTER ROLE {{me}} VALID UNTIL '{env.now + timedelta(days=1)}'")
    account.next_interval()
    assert env.reason() == "Ready"
    assert account.roles() == [env.name, f"{env.name}_a"]
    assert "applying it locks the applications out" in account.condition().message
    run_advice(env, account.condition().message, 1)
    current = account.reconcile()
    assert current.name == f"{env.name}_b"


def test_dry_run_of_lost_names_the_restrictions_that_it_lifts(env):
    account = Account(env)
    env.as_superuser("ALTER ROLE {me} VALID UNTIL '2999-06-01 12:00'")
    account.rotate_twice()
    env.as_superuser(f"ALTER ROLE {env.name}_b NOLOGIN CONNECTION LIMIT 0", "DROP DATABASE {me}")
    _, output = adopt(env)
    lifted = "is dropped, which lifts its restrictions:"
    assert f"role '{env.name}' {lifted} VALID UNTIL '2999-06-01T12:00:00" in output
    assert f"role '{env.name}_b' {lifted} NOLOGIN, VALID UNTIL '2999" in output
    assert "', CONNECTION LIMIT 0" in output


def test_dry_run_of_lost_does_not_take_a_retirement_for_a_restriction(env):
    account = Account(env)
    account.rotate_twice()
    account.annotate(rotate_now="leak")
    env.as_superuser("DROP DATABASE {me}")
    _, output = adopt(env)
    assert "lost: recreate" in output
    assert "restrictions" not in output
