"""Error responses of Druid."""

from tests.support.druid.recordings import recording


def uncaught(exception: str) -> str:
    """Return the error page for an uncaught exception, based on the recording 33/k-type-change."""
    known = recording("33/k-type-change").body
    before = "java.lang.IllegalArgumentException: No dataSources found to perform authorization"
    assert f"{before} checks" in known
    return known.replace(f"{before} checks", exception)


FULL = "java.lang.IllegalStateException: Too many tasks (max = %,d) [1]"
"""From TaskQueue.add up to Druid 28, where OverlordResource.taskPost catches only duplicate IDs
(apache/druid issue 15380)."""
TRANSIENT = {
    "a full queue": (500, uncaught(FULL)),
    # TaskQueue.add, between two leaders.
    "an inactive queue": (500, uncaught("java.lang.IllegalStateException: Queue is not active!")),
    # SupervisorManager.createOrUpdateAndStartSupervisor
    "a supervisor manager that has not started": (
        500,
        uncaught("java.lang.IllegalStateException: SupervisorManager not started"),
    ),
    # SQLMetadataSupervisorManager.insert
    "an unavailable metadata store": (
        500,
        uncaught(
            "org.skife.jdbi.v2.exceptions.UnableToObtainConnectionException:"
            " java.sql.SQLTransientConnectionException: Connection is not available"
        ),
    ),
    # An ID that is too long gets the same error.
    "an insert that failed": (500, recording("33/longid33").body),
    "a table that does not exist yet": (400, recording("27/sql-unknown-table").body),
    "a Broker that cannot plan": (400, recording("33/scheduled-nods").body),
    "an empty response": (400, ""),
}

EXPIRED_OFFSET = (
    "org.apache.druid.java.util.common.ISE: Previous sequenceNumber [1] is no longer available for"
    " partition [0]."
)
"""The beginning of a supervisor's error."""
