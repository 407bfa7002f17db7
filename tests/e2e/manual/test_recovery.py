"""The recovery of a cluster shows what its commands print."""

import re

import yaml

from tests.support.accounts.drill import as_in_git
from tests.support.cluster.tenants import tenant
from tests.support.docs.output import assert_shown
from tests.support.docs.pages import DOCS, commands
from tests.support.docs.procedure import follow_steps
from tests.support.server.process import until

PAGE = DOCS / "operate" / "recover-cluster.md"
LOST = "The cluster is lost"
LOGIN = """
apiVersion: database.ddupan.top/v1alpha1
kind: PostgreSQLLogin
metadata: {name: reports, namespace: team-a}
spec: {tenantRef: orders}
"""


def provision(reader):
    orders = tenant()
    orders["metadata"]["name"] = "orders"
    reader.operation.administrator.apply(orders, yaml.safe_load(LOGIN))
    reader.operation.await_ready("pglogin", "reports", "team-a")
    statement = "CREATE TABLE invoices AS SELECT generate_series(1, 1200)"
    reader.run(f"kubectl hooks psql pgtenant/orders -n team-a -- -c '{statement}'")


def lose(operation, objects):
    """Remove objects without letting the controller finalize them."""
    admin = operation.administrator
    stdin = yaml.safe_dump_all(objects)
    patch = ("--type=merge", "-p", '{"metadata":{"finalizers":null}}')
    with operation.rollouts():
        operation.follow("kubectl hooks pause")
        admin.kubectl("delete", "-f", "-", "--wait=false", stdin=stdin)
        admin.kubectl("patch", "-f", "-", *patch, stdin=stdin)
        until(lambda: not admin.get("externalsecret,secret", "-n", "team-a")["items"])
        operation.follow("kubectl hooks resume")


def with_shown_size(printed):
    """The size of a database varies with the server's build, and with autovacuum."""
    return re.sub(r"[\d.]+MiB", "7.5MiB", printed)


def test_lost_cluster_is_adopted_and_verified(reader):
    admin = reader.operation.administrator
    provision(reader)
    in_git = [as_in_git(each) for each in admin.get("pginstance,pgtenant,pglogin", "-A")["items"]]
    lose(reader.operation, in_git)

    actions = {"Apply your manifests": lambda: admin.apply(*in_git)}
    *_, dry_run, approval = follow_steps(LOST, reader.run, actions=actions)
    objects, invoices = map(reader.run, commands("Verify the recovery"))

    assert_shown(PAGE, LOST, with_shown_size(dry_run))
    assert "another cluster may be using database 'orders' (connections now: 0)" in dry_run
    assert re.findall(r"(team-a/\w+) .*  done$", approval, re.M) == [
        "team-a/orders",
        "team-a/reports",
    ]
    assert approval.endswith("2 of 2 objects are Ready.\n")
    assert re.findall(r"/(\w+) .* Ready .* True ", objects) == ["orders", "reports"]
    assert "1200" in invoices.split()
