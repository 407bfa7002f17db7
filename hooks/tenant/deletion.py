"""When is a Tenant with policy Delete gone, and what is the next step towards it?"""

from __future__ import annotations

from hooks.account.deletion import FAILURES, FIRST, LAST, Remaining, ours_by_oid
from hooks.account.reasons import CONFLICT, PROVISIONING_FAILED
from hooks.account.writes import Removal
from hooks.clients import Snapshot
from hooks.core.decision import Act, Decision, Gate, Met, Stuck, Verdict, decide
from hooks.tenant.writes import DropDatabase


def database_gone(remaining: Remaining) -> Verdict[Removal]:
    """The database is dropped; one that was created but not yet recorded, too."""
    row = remaining.row
    database = remaining.server.database if isinstance(remaining.server, Snapshot) else None
    if row is None or database is None:
        return Met()
    if row.database_oid is None and database.owner_oid != row.role_oid:
        return Met()
    name, recorded = row.database, database.oid if row.database_oid is None else row.database_oid
    foreign = ours_by_oid(remaining, "database", name, database.oid, recorded)
    if foreign is None and database.owner_oid != row.role_oid:
        return Stuck(
            CONFLICT,
            f"database {name!r} has another owner, and is not dropped: to keep it, run"
            f' ALTER DATABASE "{name}" RENAME TO "{name}_kept"; if nobody needs it, run'
            f' DROP DATABASE "{name}"',
        )
    return foreign or Act(
        DropDatabase(name, database.oid),
        PROVISIONING_FAILED,
        f"dropping database {row.database!r}",
    )


ABSENT: tuple[Gate[Remaining, Removal], ...] = (
    *FIRST,
    Gate("DatabaseGone", database_gone, reasons=FAILURES),
    *LAST,
)


def evaluate_removal(remaining: Remaining) -> Decision[Removal]:
    """Judge what a Tenant with policy Delete still needs to be gone."""
    row = remaining.row
    if row is not None and row.state == "unmanaged":
        return Decision("", "", Met())  # an earlier call was told to retain the database
    return decide(ABSENT, remaining)
