"""Run statements at chosen moments of `kubectl hooks dump`, and check its archive."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

from tests.support.server.process import until

GATE = "CREATE TABLE gate ()"
"""pg_dump locks the tables in the order of their creation, and a test can stop it at this one."""
REPEATED = "Starting pg_dump again"
_WAITING = """
    SELECT application_name FROM pg_stat_activity WHERE datname = %s AND wait_event_type = 'Lock'
"""
_TABLES = "SELECT oid::regclass::text FROM pg_class WHERE oid >= 16384 AND relkind = 'r'"


def waiting(team):
    """Return the application_name of each session in the Tenant's database that awaits a lock."""
    return team.env.query_column(_WAITING, team.env.name)


def counts(team):
    """Return the number of rows in each table of the Tenant's database."""
    tables = team.env.query_column(_TABLES, database=team.env.name)
    return {each: len(team.rows(f"TABLE ONLY {each}")) for each in tables}


def restored_counts(team, **spec):
    """Restore the archive into a new Tenant, and return the number of rows in each table."""
    team.create(team.target, **spec)
    ended = team.restore()
    assert ended.returncode == 0, ended.stderr
    return counts(team)


class Stages:
    """Holds up the programs of a dump, through files that their wrappers look at."""

    def __init__(self, team):
        self._team = team
        self._directory = Path("stages").absolute()
        self._directory.mkdir()
        self._checks = self._directory / "checks"
        self._checks.touch()
        self.hold("pg_dump")
        self._wrap_pg_dump('exec "$PROGRAMS/pg_dump" "$@"')
        team.pods.wrap("psql", f'{self._pass("psql")}; exec "$PROGRAMS/psql" "$@"')
        # Only the pause between two checks has three decimals.
        after_check = f"{self._pass('check')}; echo >>{self._checks}; {self._pass('pause')}"
        team.pods.wrap("sleep", f'case $1 in *.???) {after_check}; esac; exec /bin/sleep "$1"')

    def _wrap_pg_dump(self, script):
        record = f"echo $$ >{self._directory}/pid"
        self._team.pods.wrap("pg_dump", f"{record}; {self._pass('pg_dump')}; {script}")

    def _pass(self, stage):
        path = self._directory / stage
        return f"while [ -e {path} ]; do : >{path}.reached; /bin/sleep 0.02; done"

    def hold(self, stage):
        """Stop the next pg_dump or psql as it starts, or the watch after its next check."""
        (self._directory / f"{stage}.reached").unlink(missing_ok=True)
        (self._directory / stage).touch()

    def await_held(self, stage):
        until((self._directory / f"{stage}.reached").exists)

    def release(self, *stages):
        for stage in stages:
            (self._directory / stage).unlink(missing_ok=True)

    def hold_after_pg_dump(self):
        """Let pg_dump seem to run, after it has disconnected, until `end` is released."""
        self.hold("end")
        self._wrap_pg_dump(f'real "$@" && {self._pass("end")}')

    def has_pg_dump_exited(self):
        process = Path("/proc", (self._directory / "pid").read_text().strip())
        try:
            return "zombie" in (process / "status").read_text()
        except OSError:
            return True

    def await_check(self):
        """Wait for the end of a check that begins after this call."""
        wanted = self._checks.stat().st_size + 2
        until(lambda: self._checks.stat().st_size >= wanted)

    def step(self):
        """Let a watch that is held at `check` make exactly one more check."""
        self.hold("pause")
        self.release("check")
        self.await_held("pause")
        self.hold("check")
        self.release("pause")
        self.await_held("check")

    @contextmanager
    def at_gate(self):
        """Keep pg_dump waiting for the table `gate`, after it has got its snapshot."""
        env = self._team.env
        with env.session(env.postgres.superuser) as keeper:
            keeper.execute("BEGIN; LOCK gate")
            self.release("pg_dump")
            until(lambda: waiting(self._team))
            yield

    def dump(self, interfere):
        """Dump, and call a function once pg_dump is about to start."""

        def run():
            try:
                self.await_held("pg_dump")
                interfere()
            finally:
                self.release("pg_dump", "psql", "check", "pause", "end")

        with ThreadPoolExecutor(1) as pool:
            interfering = pool.submit(run)
            ended = self._team.dump()
        interfering.result()
        return ended


def dump_beside(team, *statements):
    """Dump, while these statements commit after pg_dump has stopped at the table `gate`."""
    stages = Stages(team)

    def interfere():
        with stages.at_gate():
            stages.hold("psql")  # a further attempt begins after the last statement
            team.env.as_superuser(f"SET ROLE {team.source}", *statements, database=team.source)

    return stages.dump(interfere)
