"""What an idle DruidIngestion asks of Druid each minute: `python -m bench.druid_idle`.

The hooks and their client are real. Druid is the simulator, whose responses are somewhat shorter.
"""

from collections.abc import Callable
from functools import partial

from hooks_demo.druid.supervisors import Reading
from metalocal.http_server import Request, Response
from tests.support.druid.environment import KAFKA, IngestionEnvironment

HOURS = 26
"""How long a supervisor has been running, with tasks that last an hour each."""
POLICIES = {"compaction": {"skipOffsetFromLatest": "P1D"}, "rules": [{"type": "loadForever"}]}


def run_stream(env: IngestionEnvironment, tasks: int, **spec: object) -> None:
    """Run a supervisor whose tasks have been replaced every hour."""
    env.start(KAFKA, "kafka", **spec)
    (supervisor,) = env.druid.supervisors.values()
    supervisor.partitions = ["0"]
    start = {"stream": supervisor.spec["ioConfig"]["stream"]}
    payload = {
        "groupId": f"index_kafka_{supervisor.id}",
        "ioConfig": {"startSequenceNumbers": start},
    }
    for hour in range(HOURS):
        for id_ in supervisor.active:
            env.druid.tasks.succeed(id_, processed=1)
        ids = [f"index_kafka_{supervisor.id}_{hour:015}_{number:08}" for number in range(tasks)]
        for id_ in ids:
            env.druid.tasks.add(id_, "index_kafka", supervisor.id, payload)
        supervisor.active = {id_: Reading({"processed": 1}) for id_ in ids}
        env.wait(3600)


def suspend_stream(env: IngestionEnvironment) -> None:
    """Run a supervisor with 40 tasks, and suspend it."""
    run_stream(env, 40)
    for id_ in env.running:
        env.druid.tasks.succeed(id_, processed=1)
    env.edit(suspend=True)


def finish_batch(env: IngestionEnvironment) -> None:
    """Run a batch until it has succeeded."""
    env.start()
    env.succeed()


CASES: dict[str, Callable[[IngestionEnvironment], None]] = {
    "A supervisor with 2 tasks": partial(run_stream, tasks=2),
    "The same, with compaction and rules": partial(run_stream, tasks=2, ingestion=POLICIES),
    "A supervisor with 40 tasks": partial(run_stream, tasks=40),
    "The same, suspended": suspend_stream,
    "A finished batch": finish_batch,
}


def response_sizes(env: IngestionEnvironment) -> list[int]:
    """Sync once, and return the bytes of each of Druid's responses."""
    sizes: list[int] = []
    respond = env.druid.respond

    def metered(request: Request) -> Response:
        response = respond(request)
        assert isinstance(response, Response)
        sizes.append(len(response.body))
        return response

    env.druid.respond = metered
    env.sync()
    return sizes


def main() -> None:
    """Print the cost of one resync of each case."""
    print("| Idle object | Requests | kB |\n|---|---|---|")
    for name, prepare in CASES.items():
        with IngestionEnvironment() as env:
            prepare(env)
            env.settle()
            env.wait(60)
            sizes = response_sizes(env)
        print(f"| {name} | {len(sizes)} | {sum(sizes) / 1000:.0f} |")


if __name__ == "__main__":
    main()
