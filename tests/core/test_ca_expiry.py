"""Which CAs of a bundle count, and from when they need a successor."""

import random
from datetime import UTC, datetime, timedelta

import pytest

from hooks.core import ca_expiry
from hooks_demo.servers.certificates import Authority
from tests.support.certificates import copy_of_ca, with_damaged_date
from tests.support.tables import rows

NOW = datetime(2030, 6, 1, tzinfo=UTC)
TEN_YEARS = 3650


@pytest.fixture(scope="module")
def pem(tmp_path_factory):
    """Return a CA of the subject "a" or "b", given its lifetime and the days that are left."""
    authorities = {name: Authority(tmp_path_factory.mktemp(name)) for name in "ab"}

    def issue(subject, lifetime, left):
        end = NOW + timedelta(days=left)
        return copy_of_ca(authorities[subject], end - timedelta(days=lifetime), end)

    return issue


def days_left_of_due(bundle):
    due = [each for each in ca_expiry.in_use(bundle, NOW) if each.is_due(NOW)]
    return [(each.end - NOW) / timedelta(days=1) for each in due]


@pytest.mark.parametrize("line_end", ["\n", "\r\n"], ids=["LF", "CRLF"])
@rows(
    ("certificates", "due"),
    {
        "long, 31 days left": ([("a", TEN_YEARS, 31)], []),
        "long, 29 days left": ([("a", TEN_YEARS, 29)], [29]),
        "180 days are long": ([("a", 180, 29)], [29]),
        "179 days are short": ([("a", 179, 29)], []),
        "short, 6.9 days left": ([("a", 90, 6.9)], []),
        "short, 6 days left": ([("a", 90, 6)], [6]),
        "beside a later one of its subject": ([("a", 90, 88), ("a", 90, 5)], [5]),
        "beside one of another subject": ([("a", 90, 5), ("b", 90, 88)], [5]),
        "two are due": ([("a", 90, 5), ("b", 90, 2)], [2, 5]),
        "ended beside a good one": ([("a", 90, -1), ("b", 90, 88)], []),
        "ended beside a due one": ([("a", 90, -1), ("b", 90, 5)], [5]),
        "only ended ones": ([("a", 90, -1), ("b", 90, -9)], [-9, -1]),
        "none": ([], []),
    },
)
def test_due_authorities(pem, certificates, due, line_end):
    bundle = "".join(pem(*each) for each in certificates)
    assert days_left_of_due(bundle.replace("\n", line_end)) == due


@rows(
    ("left", "ending"),
    {
        "valid": (5, "in POSTGRES_CA_FILE expires at 2030-06-06T00:00:00Z"),
        "ended": (-1, "in POSTGRES_CA_FILE expired at 2030-05-31T00:00:00Z"),
    },
)
def test_description_has_the_subject_and_the_date(pem, left, ending):
    (found,) = ca_expiry.in_use(pem("a", 90, left), NOW)
    assert "Testing CA #" in found.subject
    assert found.expiry(NOW) == f"the CA {found.subject!r} {ending}"


def test_certificate_that_is_no_ca_is_omitted(authority):
    certificate = authority.issue("leaf", dns=["localhost"])
    assert ca_expiry.in_use(certificate.cert.read_text(), NOW) == []


@rows(
    "damage",
    {
        "date": with_damaged_date,
        "cut block": lambda certificate: certificate[:200] + "\n",
        "comment that is not ASCII": lambda certificate: f"# Tanúsítvány\n{certificate}",
    },
)
def test_damaged_neighbour_hides_no_expiry(pem, damage):
    neighbour = damage(pem("b", TEN_YEARS, 1000))
    assert days_left_of_due(neighbour + pem("a", 90, 5)) == [5]


def test_repeated_authority_counts_once(pem):
    assert days_left_of_due(pem("a", 90, 5) * 2) == [5]


def test_damaged_bundle_raises_no_error(pem):
    bundle = pem("a", 90, 5)
    generator = random.Random(0)  # noqa: S311  a reproducible test
    counts = set()
    for _ in range(500):
        position = generator.randrange(len(bundle))
        damaged = bundle[:position] + generator.choice("A0/-\n\0é") + bundle[position + 1 :]
        counts.add(len(ca_expiry.in_use(damaged, NOW)))
    assert counts == {0, 1}
