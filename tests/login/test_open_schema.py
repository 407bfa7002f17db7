"""A schema in which PUBLIC can create objects keeps new logins out."""

from tests.support.accounts.rotation import Account

OPEN_SCHEMA = "GRANT CREATE ON SCHEMA public TO PUBLIC"


def test_new_login_cannot_log_in_while_it_could_plant_code(env):
    env.as_owner(OPEN_SCHEMA)
    env.make_login()
    env.settle_login()
    assert Account(env, "reader").attribute("rolcanlogin") is False
