"""InFlightLimiter: concurrency limits per resource and per namespace."""

from collections.abc import Sequence
from contextlib import ExitStack

from hooks.serving.in_flight import InFlightLimiter, Overloaded
from tests.support.tables import rows


class Requests:
    """An InFlightLimiter with a manual clock, and requests that the test ends."""

    def __init__(self) -> None:
        self.now = 1000.0
        self.limiter = InFlightLimiter(4, clock=lambda: self.now)

    def begin(self, *calls: str, resource: str = "tenant") -> ExitStack:
        with ExitStack() as held:
            for namespace in calls:
                held.enter_context(self.limiter.acquire(resource, namespace))
            return held.pop_all()

    def refused(self, namespace: str, resource: str = "tenant") -> int | None:
        try:
            self.begin(namespace, resource=resource).close()
        except Overloaded as error:
            return error.retry_after
        return None


def test_saturated_resource_does_not_block_other_resources() -> None:
    requests = Requests()
    with requests.begin(*"abcd"):
        assert requests.refused("e") == 2
        assert requests.refused("e", "ingestion") is None
    assert requests.refused("e") is None


@rows(
    ("in_flight", "seconds", "refused"),
    {
        "many fast calls": ("aaa", 1.0, None),
        "one slow call": ("a", 9.0, None),
        "two slow calls": ("aa", 9.0, 5),
        "one slow call of each": ("ab", 9.0, None),
        "objects without a namespace": (("", ""), 9.0, None),
    },
)
def test_slow_namespace_is_limited_to_two_requests(
    in_flight: Sequence[str], seconds: float, refused: int | None
) -> None:
    requests = Requests()
    with requests.begin(*in_flight):
        requests.now += seconds
        other_retry_after = requests.refused("other")
        assert other_retry_after is None
        assert requests.refused(in_flight[0]) == refused


def test_slow_namespace_stays_limited_until_requests_are_fast() -> None:
    requests = Requests()
    with requests.begin(*"aaaa"):
        requests.now += 20
    retry_after = requests.refused("b")
    assert retry_after is None
    with requests.begin(*"aa"):
        assert requests.refused("a") == 5
        assert requests.refused("b") is None
        requests.now += 1  # and both end in time
    requests.now += 600
    with requests.begin(*"baa"):
        assert requests.refused("a") is None


def test_sole_active_namespace_may_use_the_whole_limit() -> None:
    requests = Requests()
    retry_after = requests.refused("other")
    assert retry_after is None
    requests.now += 601
    with requests.begin(*"aaa"):
        requests.now += 20
        assert requests.refused("a") is None
