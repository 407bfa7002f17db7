"""Limits, role attributes and locales, where they depend on the version."""

import pytest

from tests.limits.conftest import env  # noqa: F401  a fixture
from tests.limits.test_locale import (  # noqa: F401  collected
    test_a_locale_that_the_server_rejects_can_be_corrected,
    test_an_icu_locale_determines_the_sort_order,
)
from tests.limits.test_policy import (  # noqa: F401  collected
    test_a_replication_role_gets_its_limit_or_the_statement_for_a_superuser,
    test_default_timeouts_are_set_once,
    test_no_other_problem_delays_a_limit,
)
from tests.login.environment import LoginEnvironment


@pytest.fixture(scope="module")
def shared_env(server, openbao, authority, tmp_path_factory):
    with LoginEnvironment(server, openbao, authority, tmp_path_factory.mktemp("limits")) as made:
        made.make_instance()
        yield made
