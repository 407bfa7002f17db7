"""Parsing of task report formats that the recordings do not fully cover."""

from typing import Any

from hooks.clients.druid.reports import report
from hooks.clients.druid.values import Report, Rows
from tests.support.tables import rows


def native(**payload: object) -> dict[str, Any]:
    kind = "ingestionStatsAndErrors"
    return {"type": kind, "taskId": "t", "payload": payload}


def sql(status: dict[str, Any], **payload: object) -> dict[str, Any]:
    kind = "multiStageQuery"
    return {kind: {"type": kind, "taskId": "t", "payload": {"status": status, **payload}}}


def counts(processed: int, with_error: int = 0, thrown_away: int = 0) -> dict[str, int]:
    return {
        "processed": processed,
        "processedBytes": 1,
        "processedWithError": with_error,
        "thrownAway": thrown_away,
        "unparseable": 0,
    }


def report_with_rows(rows: int) -> dict[str, Any]:
    progress = {"rowsProcessed": rows, "rowsPersisted": rows, "rowsPushed": rows}
    return {"segmentGenerationProgress": {"type": "segmentGenerationProgress", **progress}}


TRACE = "\n\tat org.A.run(A.java:1)\n\t... 8 more\nCaused by: B: why\n\tat org.B.go(B.java:2)\n"


@rows(
    ("shown", "expected"),
    {
        "rows-of-parallel-subtasks": (
            {
                "ingestionStatsAndErrors": native(
                    rowStats={"totals": {"buildSegments": counts(7, 1)}}
                )
            },
            Report(rows=Rows(7, with_error=1)),
        ),
        "rows-of-a-task-that-never-built-segments": (
            {
                "ingestionStatsAndErrors": native(
                    ingestionState="DETERMINE_PARTITIONS",
                    rowStats={"determinePartitions": counts(4, 1), "buildSegments": counts(0)},
                )
            },
            Report(rows=Rows(4, with_error=1)),
        ),
        "compaction-of-several-intervals": (
            {
                "ingestionStatsAndErrors_0": native(rowStats={"buildSegments": counts(2, 0, 1)}),
                "ingestionStatsAndErrors_1": native(rowStats={"buildSegments": counts(3, 0, 1)}),
            },
            Report(rows=Rows(5, thrown_away=2)),
        ),
        "causes-without-stack-frames": (
            {"ingestionStatsAndErrors": native(errorMsg=f"A: first{TRACE}", rowStats={})},
            Report(error="A: first\nCaused by: B: why"),
        ),
        "the-first-five-bad-rows": (
            {
                "ingestionStatsAndErrors": native(
                    unparseableEvents={"buildSegments": list("abcdefg")}
                )
            },
            Report(parse_errors=tuple("abcde")),
        ),
        "sql-rows-of-all-workers": (
            sql(
                {"status": "SUCCESS"},
                counters={
                    "0": {"0": {"input0": {"type": "channel", "rows": [5]}}},
                    "1": {"0": report_with_rows(3), "1": report_with_rows(2)},
                },
            ),
            Report(rows=Rows(5)),
        ),
        "sql-error-without-a-message": (
            sql({"status": "FAILED", "errorReport": {"error": {"errorCode": "Canceled"}}}),
            Report(error="Canceled"),
        ),
        "sql-warnings-are-the-bad-rows": (
            sql(
                {
                    "status": "FAILED",
                    "errorReport": {
                        "error": {"errorCode": "TooManyWarnings", "errorMessage": "over 0"},
                        "exceptionStackTrace": f"X{TRACE}",
                    },
                    "warnings": [
                        {"error": {"errorCode": "CannotParseExternalData", "errorMessage": "row 4"}}
                    ],
                }
            ),
            Report("TooManyWarnings: over 0", ("CannotParseExternalData: row 4",)),
        ),
        "running-task": ({"error": "Can't find chatHandler for handler[t]"}, None),
        "malformed": ({"ingestionStatsAndErrors": []}, None),
    },
)
def test_report_is_parsed_into_rows_and_errors(
    shown: dict[str, Any], expected: Report | None
) -> None:
    assert report(shown) == expected
