"""The databases on an Instance's server, joined with their Tenants and PostgreSQLLogins."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from functools import partial

from hooks.account.rotation import status as rotation_status
from hooks.clients import LOGINS, TENANTS, Row, Services
from hooks.clients.instances import InstanceSession
from hooks.clients.kubernetes.values import Resource
from hooks.clients.postgres.databases.inventory import ReplicationSlot, Usage
from hooks.core.errors import Misconfigured
from hooks.core.options import PREFIX
from hooks.instance import leftovers
from hooks.shared import manifests
from hooks.shared.manifests import Manifest


def list_databases(services: Services, controller_namespace: str, instance: str) -> Manifest:
    """Return the output of `hooks list -o json`. The Instance does not have to be Ready."""
    with _connect(services, controller_namespace, instance) as session:
        admin = session.admin()
        databases = admin.inventory.usage()
        tenants = admin.tenants.rows.all_rows()
        missing = _without_database(tenants, databases)
        if missing:  # a database may have been created between the two reads
            missing = _without_database(missing, admin.inventory.usage())
        logins = admin.logins.rows.all_rows()
        sizes = admin.inventory.sizes([each.oid for each in databases])
        slots = admin.inventory.inactive_replication_slots() if tenants else []
        listed = partial(services.kubernetes.list, LOGINS)
        fixes = leftovers.find(manifests.uid(session.manifest or {}), session, listed)
        closed = admin.closings.closed_logins()
    rotations = _rotations(services, TENANTS, tenants) | _rotations(services, LOGINS, logins)
    rows = {row.database: row for row in tenants}
    logins_in = _login_entries(logins, rotations, fixes)

    def entry(database: Usage) -> Manifest:
        row = rows.get(database.name)
        return {
            "database": database.name,
            "owner": database.owner,
            "tenant": row and _name(row),
            "instance": row and row.instance_name,
            "state": _state(database, row),
            "sizeBytes": sizes.get(database.oid),
            "connections": database.connections,
            "roleConnectionLimit": database.role_limit,
            "databaseConnectionLimit": database.database_limit,
            "rotation": rotations[row.uid] if row else {},
            "logins": logins_in[database.name],
            "inactiveReplicationSlots": [
                _slot_entry(slot) for slot in slots if slot.database == database.name
            ],
        }

    # Scripts connect to each entry of `databases`, so the missing ones have their own list.
    return {
        "instance": instance,
        "databases": list(map(entry, databases)),
        "missingDatabases": [
            _missing_entry(row, rotations[row.uid], logins_in[row.database]) for row in missing
        ],
        # Their database can be gone, with its row.
        "closedLogins": [
            {"name": _name(row), "database": row.database, "role": row.role}
            for row in logins
            if row.uid in closed
        ],
    }


def _login_entries(
    logins: Sequence[Row], rotations: dict[str, Manifest], fixes: dict[str, str]
) -> defaultdict[str, list[Manifest]]:
    """Return the entries of the logins, by database."""
    entries = defaultdict(list)
    for login in logins:
        entries[login.database].append(
            {
                "name": _name(login),
                "role": login.role,
                "rotation": rotations[login.uid],
                "leftoverFix": fixes.get(_name(login)),
            }
        )
    return entries


def _slot_entry(slot: ReplicationSlot) -> Manifest:
    return {"name": slot.name, "retainedBytes": slot.retained_bytes, "fix": slot.drop_statement}


def _missing_entry(row: Row, rotation: Manifest, logins: list[Manifest]) -> Manifest:
    return {
        "database": row.database,
        "role": row.role,
        "tenant": _name(row),
        "instance": row.instance_name,
        "state": "retained" if row.state == "unmanaged" else "managed",
        "rotation": rotation,
        "logins": logins,
    }


def _without_database(rows: Sequence[Row], databases: Sequence[Usage]) -> list[Row]:
    """Return the rows whose database once existed, and was not dropped by the controller."""
    existing = {each.name for each in databases}
    provisioned = (row for row in rows if row.database_oid and row.state != "deleting")
    missing = (row for row in provisioned if row.database not in existing)
    return sorted(missing, key=lambda row: row.database)


def database_sizes(services: Services, controller_namespace: str, instance: str) -> dict[str, int]:
    """Return the bytes of each database whose size the admin role can read."""
    with _connect(services, controller_namespace, instance) as session:
        inventory = session.admin().inventory
        names = {each.oid: each.name for each in inventory.usage()}
        return {names[oid]: size for oid, size in inventory.sizes(list(names)).items()}


@contextmanager
def _connect(services: Services, namespace: str, instance: str) -> Iterator[InstanceSession]:
    with ExitStack() as stack:
        session = InstanceSession(services, namespace, stack, verified_before=False)
        if session.instance(instance) is None:
            raise Misconfigured("Kubernetes", f"PostgreSQLInstance {instance} does not exist")
        yield session


def _name(row: Row) -> str:
    return f"{row.namespace}/{row.name}"


def _state(database: Usage, row: Row | None) -> str:
    if row is None:
        return "not managed"
    if row.state == "unmanaged":
        return "retained"
    return "managed" if row.database_oid == database.oid else "unverified"


def _rotations(services: Services, kind: Resource, rows: Sequence[Row]) -> dict[str, Manifest]:
    """Return each row's rotation summary by UID; statuses are read only where rotation is used."""
    api = services.kubernetes
    uids = {row.uid for row in rows}
    namespaces = {row.namespace for row in rows if row.rotation.since}
    for each in api.list(kind) if rows else ():
        is_requested = any(
            key.startswith(f"{PREFIX}rotate-") for key in manifests.annotations(each)
        )
        if is_requested and manifests.uid(each) in uids:
            namespaces.add(manifests.namespace(each))
    parents = {
        manifests.uid(each): each
        for namespace in namespaces
        for each in api.labelled(kind, namespace, "").values()
    }
    summaries: dict[str, Manifest] = {}
    for row in rows:
        summary = rotation_status.summary(row.rotation, parents.get(row.uid, {}), services.now)
        if row.state == "unmanaged":  # a retained credential is not rotated
            summary.pop("nextRotation", None)
        summaries[row.uid] = summary
    return summaries
