"""A delayed action cannot reverse the recorded decision to retain or to delete a database."""

import pytest

from hooks.account.deletion import MarkDeleting
from hooks.account.ownership.registration import ReviveRow
from hooks.account.session import connect
from hooks.core.errors import Taken
from hooks.shared import manifests
from hooks.tenant.spec import TENANT
from tests.support.builders import ACCOUNT
from tests.support.tables import rows


@rows(
    ("state", "reverse"),
    {
        "retained": ("unmanaged", lambda uid, session: MarkDeleting(uid)(session)),
        "being deleted": ("deleting", lambda uid, session: ReviveRow(uid)(ACCOUNT, session)),
    },
)
def test_recorded_deletion_policy_is_not_reversed(env, state, reverse):
    uid = manifests.uid(env.create_ready_tenant())
    env.query_column("UPDATE tenant_registry.tenant SET state = %s WHERE uid = %s", state, uid)
    with connect(TENANT, env.config, env.services()) as session:
        session.instance("shared")
        with pytest.raises(Taken):
            reverse(uid, session)
    assert f"row {state}" in env.resources()
