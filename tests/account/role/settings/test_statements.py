"""Whatever the annotation contains, the server receives only that parameter's value."""

import json

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from hooks.account.options.setting_values import ALLOWED, parse_settings
from hooks.clients import Credentials
from hooks.clients.instances import endpoint_of
from hooks.clients.postgres.roles.settings import statement
from hooks.clients.postgres.roles.slots import parse_setting
from tests.support.accounts.controller import INSTANCES

pytestmark = [pytest.mark.matrix(admin="createrole"), pytest.mark.exhaustive]

FRAGMENTS = [*"'\"\\,;$%{} =\n\0é", "--", "/*", "%s", "$$", "E'", "select", "; RESET ALL", "A"]
VALID = ["0", "1", "1.5", "2s", "2MB", "on", "UTC", "ISO", "auto", "postgres", "serializable"]
TEXT = st.lists(st.sampled_from(FRAGMENTS) | st.characters(), max_size=6).map("".join)
SCALAR = st.builds(str.__add__, st.sampled_from(VALID), st.just("") | TEXT)
QUOTED = TEXT.map(lambda name: '"' + name.replace('"', '""') + '"')
SCHEMAS = st.lists(TEXT | QUOTED, min_size=1, max_size=3)
ENTRIES = st.tuples(st.sampled_from(ALLOWED), SCALAR) | st.tuples(
    st.just("search_path"), SCHEMAS | SCHEMAS.map(", ".join)
)
STORED = """
    SELECT unnest(setconfig) FROM pg_db_role_setting WHERE pg_get_userbyid(setrole) = %s
"""


def test_no_value_changes_anything_but_its_parameter(env):
    env.create_ready_tenant()
    applied = set()

    @settings(max_examples=600, suppress_health_check=list(HealthCheck))
    @given(ENTRIES)
    def check(entry):
        try:
            parsed = parse_settings(json.dumps(dict([entry]), ensure_ascii=False))
        except ValueError:
            return
        if admin.tenants.settings.read(env.name, env.name, parsed).refused:
            return
        ((name, value),) = parsed.items()
        with session.transaction(force_rollback=True):
            # The server refuses to prepare more than one statement.
            session.execute(statement(env.name, env.name, name, value), prepare=True)
            found = [parse_setting(each) for (each,) in session.execute(STORED, [env.name])]
        assert found == [(entry[0], value)]
        applied.update(value)

    endpoint = endpoint_of(env.get(INSTANCES, "shared"))
    login = Credentials(env.postgres.admin.name, env.postgres.admin.password)
    with (
        env.services(600).postgres.administer(endpoint, login) as admin,
        env.session(env.postgres.admin, "postgres") as session,
    ):
        check()
    assert set("'\"\\;%") <= set("".join(applied))
