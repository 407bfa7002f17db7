"""A fact that was not read cannot be taken for one that does not exist."""

from typing import get_args, get_origin, get_type_hints

import pytest

from hooks.account.credential.facts import CredentialFacts
from hooks.account.credential.history import History
from hooks.account.deletion import DeletionFacts
from hooks.account.facts import AccountFacts
from hooks.account.role.probes import Probes
from hooks.account.secret.facts import SecretFacts
from hooks.core.reads import ABSENT, UNREAD, Absent, Unread
from hooks.login.facts import LoginDeletion, LoginFacts
from hooks.tenant.facts import TenantFacts

FACTS = [AccountFacts, TenantFacts, LoginFacts, DeletionFacts, LoginDeletion]
FACTS += [SecretFacts, CredentialFacts, Probes, History]


@pytest.mark.parametrize("marker", [UNREAD, ABSENT])
def test_marker_is_neither_true_nor_false(marker):
    with pytest.raises(TypeError):
        bool(marker)


@pytest.mark.parametrize("facts", FACTS)
def test_no_fact_defaults_to_not_found(facts):
    fields = facts.__dataclass_fields__.values()
    assert [each.name for each in fields if each.default is None or each.default is ABSENT] == []


@pytest.mark.parametrize("facts", FACTS)
def test_fact_that_may_be_unread_has_no_value_that_is_false(facts):
    """Only then does mypy reject `if fact:` and `fact is None`."""
    unions = {name: get_args(hint) for name, hint in get_type_hints(facts).items()}
    ambiguous = [
        name
        for name, members in unions.items()
        if Unread in members
        for each in set(members) - {Unread, Absent}
        if {"__bool__", "__len__"} & set(dir(get_origin(each) or each))
    ]
    assert ambiguous == []
