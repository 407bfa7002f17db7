"""A Tenant's status warns before it advises taking a database that another cluster may use."""

from dataclasses import replace

from tests.support.builders import FRESH, OBSERVED_SERVER, READY, ROW, evaluate, facts
from tests.support.tables import rows

IN_USE = replace(ROW, uid="theirs", instance_uid="their-instance")
RETAINED = replace(IN_USE, state="unmanaged")


def unregistered(*conflicts, tenant=FRESH, **server):
    return facts(tenant, server=replace(OBSERVED_SERVER, row=None, conflicts=conflicts, **server))


@rows(
    ("tenant", "has_caution"),
    {
        "in use on another Instance": (unregistered(IN_USE), True),
        "taken over by another Instance": (unregistered(IN_USE, tenant=READY), True),
        "retained": (unregistered(RETAINED), False),
        "retained under another base path": (
            unregistered(replace(RETAINED, kv_path="theirs/team-a/orders")),
            True,
        ),
        "retained on an Instance of another name": (
            unregistered(replace(RETAINED, instance_name="theirs")),
            True,
        ),
        "retained here with another role": (
            unregistered(replace(RETAINED, instance_uid=ROW.instance_uid, role="other")),
            False,
        ),
        "in another registry": (unregistered(has_our_comment=True), True),
        "created manually": (unregistered(), False),
    },
)
def test_status_warns_only_if_another_cluster_may_use_the_database(tenant, has_caution):
    message = evaluate(tenant).verdict.message
    assert ("Another cluster may be using" in message) is has_caution
