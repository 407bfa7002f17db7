"""The reports of Hadoop tasks, which differ from those of native ones."""

from tests.support.druid.environment import HADOOP


def test_rows_are_counted(env):
    env.start(HADOOP, "index-hadoop")
    env.druid.tasks.succeed(env.task(), processed=5, unparseable=1)
    env.settle()
    rows = env.status()["task"]["rows"]
    assert rows == {"processed": 5, "withError": 0, "unparseable": 1, "thrownAway": 0}


def test_failure_on_an_unparseable_row_is_explained(env):
    env.start(HADOOP, "index-hadoop")
    env.druid.tasks.fail(env.task(), "", parse_errors=["not JSON"])
    env.settle()
    assert "maxParseExceptions" in env.message()
