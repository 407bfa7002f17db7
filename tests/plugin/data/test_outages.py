"""The commands when their stream is cut, and the cluster is then unreachable for a while."""

from pathlib import Path

import pytest

pytestmark = pytest.mark.exhaustive

RUNTIMES = {
    "containerd 1": ('setsid "$@" 1<>unread 2>&1 &', ""),  # a writer blocks for ever
    "containerd 2": ('setsid "$@" >/dev/null 2>&1 &', "kill -9 $!"),
}
each_runtime = pytest.mark.parametrize("runtime", RUNTIMES)


@pytest.fixture
def cut(team, tmp_path):
    """Cuts the stream once a program has begun. It goes on when the plugin is back."""

    def arrange(runtime, program, word, seconds=60):
        start, at_cut = RUNTIMES[runtime]
        runs, down, back = (tmp_path / name for name in ("runs", "down", "back"))
        hold = f"echo run >>{runs}; while [ -e $SECRET -a ! -e {back} ]; do sleep 0.02; done"
        team.pods.wrap(program, f'case $* in *"{word}"*) {hold}; esac; real "$@"')
        team.pods.transport = f"""
            [ ! -e {down} ] || {{ echo no route to host >&2; exit 1; }}
            [ ! -e {runs} ] || {{ touch {back}; exec "$@"; }}
            case $* in *{program}*"{word}"*) ;; *) exec "$@"; esac
            mkfifo unread; {start}
            until [ -e {runs} ]; do sleep 0.02; done; touch {down}; {at_cut}
        """
        sync, end = team.kubectl.between_polls, team.kubectl.seconds + seconds

        def wait():
            if team.kubectl.seconds >= end:
                down.unlink()
                team.kubectl.between_polls = sync

        team.kubectl.between_polls = wait

    return arrange


@pytest.fixture
def psql(team):
    team.create(team.source)
    team.env.as_owner("CREATE TABLE t AS SELECT 1 AS id")
    return lambda words="", stdin=b"": team.run(f"psql pgtenant/{team.source} -- {words}", stdin)


@each_runtime
@pytest.mark.usefixtures("psql")
def test_dump_outlasts_a_minute(team, cut, runtime):
    cut(runtime, "pg_dump", "custom")
    ended = team.dump()
    assert ended.returncode == 0, ended.stderr
    assert Path("runs").read_text() == "run\n"
    assert Path("a.dump").stat().st_mode & 0o777 == 0o600


@each_runtime
def test_restore_outlasts_a_minute(team, cut, runtime):
    team.prepare("CREATE TABLE t AS SELECT 1")
    cut(runtime, "psql", "-o /dev/null")
    ended = team.restore()
    assert ended.returncode == 0, ended.stderr
    assert Path("runs").read_text() == "run\n"
    assert team.rows("TABLE t") == [(1,)]


@pytest.mark.usefixtures("psql")
def test_longer_outage_ends_a_dump_and_leaves_no_file(team, cut):
    cut("containerd 2", "pg_dump", "custom", seconds=600)
    ended = team.dump()
    assert "incomplete: no route to host" in ended.stderr
    assert "cancellation was not confirmed" in ended.stderr
    assert list(Path().glob("*dump*")) == []


@each_runtime
def test_psql_without_output_outlasts_a_cut(team, psql, cut, runtime):
    cut(runtime, "psql", "INSERT")
    ended = psql("-q -c 'DROP TABLE IF EXISTS absent' -c 'INSERT INTO t VALUES (2)'")
    assert ended.returncode == 0
    assert "does not exist, skipping" in ended.stderr
    assert team.rows("TABLE t") == [(1,), (2,)]


@each_runtime
def test_psql_stops_when_its_output_is_lost(team, psql, cut, runtime):
    cut(runtime, "psql", "COPY")
    ended = psql("-c 'COPY (SELECT generate_series(1, 1e12)) TO STDOUT' -c 'DELETE FROM t'")
    assert "output was lost" in ended.stderr
    assert ended.returncode == 1
    assert team.rows("TABLE t") == [(1,)]


def test_output_that_was_cut_unnoticed_fails(team, psql):
    team.pods.transport = '"$@" | { head -c 200; cat >/dev/null; }'
    ended = psql("-c 'SELECT generate_series(1, 500)'")
    assert "exited with 0, but output was lost" in ended.stderr
    assert ended.returncode == 1


def test_input_that_was_cut_is_not_run(team, psql):
    team.pods.transport = 'head -c 13 | "$@"'
    ended = psql(stdin=b"DELETE FROM t WHERE id = 2")
    assert "incomplete" in ended.stderr
    assert team.rows("TABLE t") == [(1,)]
