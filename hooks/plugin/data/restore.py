"""`kubectl hooks restore`: fill a Tenant's empty database from an archive, in one transaction."""

from __future__ import annotations

import sys
from argparse import Namespace
from collections.abc import Mapping, Sequence
from io import BufferedReader
from pathlib import Path
from typing import IO

from hooks.commands import EXIT_FAILURE, kinds
from hooks.plugin import sync, sync_requests
from hooks.plugin.data import account, archive, database, plan, pod, progress, row_security
from hooks.plugin.data.workspace import Disconnected, Workspace
from hooks.plugin.kubectl import Failure, Kubectl, Usage
from hooks.plugin.objects import Reference
from hooks.plugin.report import printable, report
from hooks.plugin.waiting import Waiter
from hooks.shared.manifests import Manifest

# Only the last pg_restore writes COMMIT, so psql commits nothing if its input ends early, as it
# would with its own -1. Without -1, pg_restore commits after large objects, so those come last.
# Servers before version 17 reject transaction_timeout.
_TRANSACTION = """
sql() {
    { pg_restore --no-owner --no-tablespaces -f - "$@" archive && : >converted; } |
        LC_ALL=C sed '1,30{/^SET transaction_timeout = 0;$/d;}' && rm converted 2>/dev/null
}
{ cat before && sql -L objects && cat after && sql -1 -L last && : >sent; } |
    PGCLIENTENCODING=$1 psql -wXq -v ON_ERROR_STOP=1 -o /dev/null && test -e sent
"""
_STATEMENT_FAILED = 3
"""The exit code of psql after an error in SQL."""
_QUIET = "SET client_min_messages = error;"
_UNKNOWN = "the database is either still empty or completely restored, so repeat the command"
_BYPASS = "row security stops applying to the following, as one role will own everything:"
_GUIDE = "docs/guides/dump-restore.md"


def main(kubectl: Kubectl, arguments: Namespace) -> int:
    """Restore, analyze and sync, and return the exit code."""
    tenant = account.select(kubectl, arguments, [kinds.TENANT])
    logins = account.logins(kubectl, tenant.reference)
    references = [tenant.reference, *map(Reference.of, logins)]
    psql = account.command(kubectl, "psql", tenant.reference)
    pending: dict[str, str] = {}
    try:
        with (
            open_archive(arguments.file, psql) as file,
            pod.started(kubectl, tenant, arguments) as at,
        ):
            mapped, may_skip = dict(arguments.role), arguments.skip_unrestorable
            may_bypass = arguments.allow_row_security_bypass
            restore(at, file, _access(logins), mapped, may_skip=may_skip, may_bypass=may_bypass)
            pending["ANALYZE"] = f"{psql} -- -c ANALYZE"
            pending["the sync"] = account.command(kubectl, "sync", *references)
            progress.note(f"Restored {arguments.file} into {tenant.reference}.")
            if analyze(at):
                del pending["ANALYZE"]
        if _synchronize(kubectl, references, arguments.timeout):
            del pending["the sync"]
    finally:
        for step, command in pending.items():
            progress.note(f"The data is restored, but {step} did not succeed: run {command}")
    return EXIT_FAILURE if pending else 0


def restore(
    workspace: Workspace,
    file: IO[bytes],
    logins: Mapping[str, str],
    mapped: Mapping[str, str],
    *,
    may_skip: bool = False,
    may_bypass: bool = False,
) -> None:
    """Commit the archive, or raise Failure. The arguments are those of `plan.build`."""
    progress.stage("Checking the database")
    target = database.read(workspace)
    logins = {role: access for role, access in logins.items() if role in target.grantees}
    _check_target(target, logins, mapped)
    workspace.upload(file, "archive", "Uploading")
    progress.stage("Verifying the archive")
    contents = archive.read(workspace)
    target = database.read(workspace, contents.encoding)
    planned = plan.build(contents, target, logins, mapped)
    _check_plan(planned, target, may_skip=may_skip)
    if planned.bypasses and not may_bypass:
        heading = f"nothing was restored; pass {row_security.FLAG} to accept that {_BYPASS}"
        raise Failure("\n  ".join([heading, *map(printable, planned.bypasses)]))
    if planned.bypasses:
        progress.note(f"warning: {_BYPASS}", *(f"  {each}" for each in planned.bypasses))
    progress.note(*(f"left out: {each}" for each in planned.losses), *planned.notes)
    _commit(workspace, planned, contents)


def _commit(workspace: Workspace, planned: plan.Plan, contents: archive.Archive) -> None:
    progress.stage("Restoring")
    workspace.save("before", [database.BEGIN, *planned.before])
    workspace.save("objects", archive.as_list(planned.objects))
    workspace.save("after", [*planned.after, _QUIET])  # the last part repeats BEGIN
    workspace.save("last", archive.as_list(planned.last))
    try:
        result = workspace.run(_TRANSACTION, contents.encoding)
    except Disconnected as error:
        raise Failure(f"{error}; {_UNKNOWN}") from error
    result.check("nothing was restored" if result.code == _STATEMENT_FAILED else _UNKNOWN)
    progress.note(*result.errors.splitlines())


def analyze(workspace: Workspace) -> bool:
    """Collect the planner's statistics, and return whether that has succeeded."""
    progress.stage("Analyzing")
    script = 'psql -wXq -v ON_ERROR_STOP=1 -c "$1" -c ANALYZE'
    try:
        workspace.run(script, f"{database.SESSION} RESET search_path; {_QUIET}").check("ANALYZE")
    except Failure as error:
        progress.note(*str(error).splitlines())
        return False
    return True


def open_archive(path: Path, psql: str) -> BufferedReader:
    """Open an archive, and refuse any other kind of file before a Pod is created."""
    try:
        file = path.open("rb")
    except OSError as error:
        raise Usage(f"{path}: {error.strerror}: name an archive of pg_dump -Fc") from error
    start = file.peek(16)
    if start.startswith(b"PGDMP"):
        return file
    file.close()
    if start.startswith((b"\x1f\x8b", b"\x28\xb5\x2f\xfd", b"\xfd7zXZ", b"BZh", b"PK\x03")):
        raise Usage(f"{path} is compressed: decompress it first")
    if b"PGDMP" in start[:16].replace(b"\0", b""):
        raise Usage(f"{path} was converted as text, as by > in PowerShell: use pg_dump -Fc -f FILE")
    if not start or start.startswith(b"toc.dat"):
        raise Usage(f"{path} is {'a tar file' if start else 'empty'}: dump again with pg_dump -Fc")
    raise Usage(
        f"{path} is not an archive of pg_dump -Fc. Pipe plain SQL into {psql}, but that does not"
        " check that the database is empty, maps no roles, and can stop halfway"
    )


def _access(logins: Sequence[Manifest]) -> dict[str, str]:
    """A login without status.access may name a role that belongs to someone else."""
    granted = (each for each in logins if "access" in (each.get("status") or {}))
    return {each["status"]["loginRole"]: each["spec"].get("access", "") for each in granted}


def _check_target(
    target: database.Database, logins: Mapping[str, str], mapped: Mapping[str, str]
) -> None:
    if target.role != target.owner:
        raise Failure(f"role {target.role!r} does not own the database: see the Tenant's status")
    if target.contents:
        found = printable(", ".join(target.contents))
        raise Failure(f"the database is not empty ({found}): restore into a new Tenant")
    if not set(mapped.values()) <= {target.role, *logins}:
        raise Usage(f"--role: NEW must be one of {', '.join([target.role, *logins])}")


def _check_plan(planned: plan.Plan, target: database.Database, *, may_skip: bool) -> None:
    if planned.locks > target.locks:
        raise Failure(
            f"the restore could take {planned.locks} locks, and all databases of the server share"
            f" {target.locks}: have max_locks_per_transaction raised, or see {_GUIDE}#many-tables"
        )
    if planned.losses and not may_skip:
        heading = "nothing was restored; pass --skip-unrestorable to restore without the following:"
        raise Failure("\n  ".join([heading, *map(printable, planned.losses)]))


def _synchronize(kubectl: Kubectl, references: Sequence[Reference], seconds: float) -> bool:
    with Waiter(seconds) as waiter:
        results = sync_requests.synchronize(kubectl, references, waiter)
    problems = {each: sync.problem(result) for each, result in results.items()}
    ready = [each for each, result in results.items() if not result.problem]
    report(problems, sys.stdout, ready)
    # Any other login lacks a privilege because the archive has kept a manual revoke.
    custom = (each for each in ready if results[each].found["spec"].get("access") == "Custom")
    return len(ready) == len(results) and not any(problems[each] for each in custom)
