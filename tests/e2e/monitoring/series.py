"""Made-up series of the controller and kube-state-metrics, with one sample per minute."""

from itertools import groupby

READY = {"ready": "True", "reason": "Ready"}
RECONCILING = {"ready": "Unknown", "reason": "Reconciling"}
CONFLICT = {"ready": "False", "reason": "Conflict"}
UNAVAILABLE = {"ready": "False", "reason": "DependencyUnavailable"}
INSTANCE_NOT_READY = {"ready": "False", "reason": "InstanceNotReady"}
TENANT_NOT_READY = {"ready": "False", "reason": "TenantNotReady"}
WARNING = READY | {"warning": "True"}
NO_STATUS = {}
ABSENT = None

END = 180
"""The length of a scenario in minutes, unless it gives its own."""


def labelled(**labels):
    return "{" + ",".join(f'{name}="{value}"' for name, value in labels.items()) + "}"


def during(start, end, sample="1"):
    """Return the samples of a series that exists from one minute until before another."""
    return "_ " * start + f"{sample}x{end - start - 1} stale"


def requests(resource, minutes, *, result="OK", hook="sync", pod="a", end=END):
    """Return a Pod's counter of requests at these minutes, which exists from the first of them."""
    labels = labelled(resource=resource, hook=hook, result=result, pod=pod)
    counts = (sum(each <= minute for each in minutes) for minute in range(end))
    samples = " ".join(str(count or "_") for count in counts)
    return {f"hooks_duration_seconds_count{labels}": f"{samples} stale"}


def controller(start=0, end=END, pod="a", called=("instance", "tenant", "login", "ingestion")):
    """Return the series of a Pod that is called for these resources every minute."""
    target = {"namespace": "database-hooks", "pod": pod}
    series = {
        "hooks_build_info" + labelled(**target): during(start, end),
        "hooks_paused" + labelled(**target): during(start, end, "0"),
    }
    for resource in called:
        calls = labelled(resource=resource, hook="sync", result="OK", **target)
        series["hooks_duration_seconds_count" + calls] = during(start + 1, end, "1+1")
    return series


def info(resource, name, **labels):
    """Return an object's series, with the labels that the stack adds unless it has them."""
    target = {"job": "kube-state-metrics", "namespace": "monitoring", "pod": "a"}
    return "hooks_object_info" + labelled(resource=resource, name=name, **(target | labels))


def history(resource, name, changes, end=END, **labels):
    """Return an object's series; `changes` has its new state by the minute of each change."""
    names = []
    current = None
    for minute in range(end):
        if minute in changes:
            state = changes[minute]
            current = None if state is ABSENT else info(resource, name, **labels, **state)
        names.append(current)
    return {each: _samples(other == each for other in names) for each in set(names) - {None}}


def tenant(changes, name="orders", namespace="team-a", end=END):
    return history("tenant", name, changes, end, namespace=namespace)


def login(changes, name="reader", namespace="team-a"):
    return history("login", name, changes, namespace=namespace)


def instance(changes, name="shared", end=END):
    return history("instance", name, changes, end)


def _samples(is_present):
    """Return 1 for each minute in which a series exists, and mark each of its ends."""
    parts = []
    for exists, minutes in groupby(is_present):
        length = len(list(minutes))
        if exists:
            parts += ["1"] * length
        else:
            parts += ["stale"] + ["_"] * (length - 1)
    return " ".join([*parts, "stale"])
