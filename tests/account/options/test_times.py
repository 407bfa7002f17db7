"""The value of expires-at."""

from datetime import UTC, datetime, timedelta, timezone

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from hooks.account.options.times import parse_expiry
from hooks.clients import Expiry
from hooks.core.options import PREFIX
from hooks.login.spec import LoginOptions
from tests.support.builders import login
from tests.support.tables import rows

EXAMPLE = "2030-01-31T17:00:00Z"
FORMAT = "use a date, a time and a zone as in RFC 3339"
EXISTS = "use a date and a time that exist"
RANGE = "use a year from 1970 to 9999"


def options(annotations):
    return LoginOptions.of(login(metadata={"annotations": annotations}))


@rows(
    ("text", "expected"),
    {
        "UTC": (EXAMPLE, "2030-01-31T17:00:00"),
        "an offset": ("2030-01-31T18:30:00+01:30", "2030-01-31T17:00:00"),
        "an offset into the next day": ("2030-01-31T17:00:00-08:00", "2030-02-01T01:00:00"),
        "an unknown offset": ("2030-01-31T17:00:00-00:00", "2030-01-31T17:00:00"),
        "lowercase": ("2030-01-31t17:00:00z", "2030-01-31T17:00:00"),
        "date --rfc-3339": ("2030-01-31 17:00:00+00:00", "2030-01-31T17:00:00"),
        "nanoseconds": ("2030-01-31T17:00:00.999999999Z", "2030-01-31T17:00:00"),
        "a block scalar": (f"{EXAMPLE}\r\n", "2030-01-31T17:00:00"),
        "a leap day": ("2028-02-29T00:00:00Z", "2028-02-29T00:00:00"),
        "the first": ("1970-01-01T00:00:00Z", "1970-01-01T00:00:00"),
        "the last": ("9999-12-31T23:59:59.9Z", "9999-12-31T23:59:59"),
    },
)
def test_time_becomes_a_marked_valid_until_in_utc(text, expected):
    parsed = options({f"{PREFIX}expires-at": text})
    assert parsed.expiry.text == f"{expected}.000127+00"
    assert parsed.expiry.seconds == datetime.fromisoformat(f"{expected}Z").timestamp()
    assert parsed.warnings == ()


@rows(
    ("text", "fix"),
    {
        "empty": ("", FORMAT),
        "a duration": ("30d", FORMAT),
        "never": ("infinity", FORMAT),
        "a date": ("2030-01-31", FORMAT),
        "no zone": ("2030-01-31T17:00:00", FORMAT),
        "no seconds": ("2030-01-31T17:00Z", FORMAT),
        "a zone's name": ("2030-01-31T17:00:00 CET", FORMAT),
        "an offset without a colon": ("2030-01-31T17:00:00+0100", FORMAT),
        "too many minutes in the offset": ("2030-01-31T17:00:00+01:75", FORMAT),
        "Go's default format": ("2030-01-31 17:00:00 +0000 UTC", FORMAT),
        "a week date": ("2030-W05-4T17:00:00Z", FORMAT),
        "seconds since the epoch": ("1896109200", FORMAT),
        "other digits": ("\uff12030-01-31T17:00:00Z", FORMAT),
        "the hour 24": ("2030-01-31T24:00:00Z", FORMAT),
        "SQL": (f"{EXAMPLE}' SUPERUSER --", FORMAT),
        "no such day": ("2030-02-30T17:00:00Z", EXISTS),
        "a leap second": ("2030-06-30T23:59:60Z", EXISTS),
        "Go's zero time": ("0001-01-01T00:00:00Z", RANGE),
        "before the year 1 in UTC": ("0001-01-01T00:00:00+01:00", RANGE),
        "after the year 9999 in UTC": ("9999-12-31T23:59:59-01:00", RANGE),
    },
)
def test_other_spellings_are_refused_with_an_example(text, fix):
    parsed = options({f"{PREFIX}expires-at": text})
    assert parsed.invalid == {"expires_at"}
    assert parsed.problems == (
        f"annotation {PREFIX}expires-at is invalid. U{fix[1:]}, such as {EXAMPLE}",
    )


@pytest.mark.parametrize(
    "key",
    [
        *(PREFIX + name for name in ("expire-at", "expiresAt", "expiry", "valid-until", "ttl")),
        "database.dupan.top/expires-at",
        "expires-at",
    ],
)
def test_misspelt_key_counts_as_invalid(key):
    parsed = options({key: EXAMPLE})
    assert parsed.invalid == {"expires_at"}
    assert parsed.warnings == (f"annotation {key} is unknown. Rename it to {PREFIX}expires-at",)


@pytest.mark.parametrize("key", ["janitor/expires", "janitor/ttl", "example.com/expires-at"])
def test_key_of_another_tool_is_ignored(key):
    parsed = options({key: EXAMPLE})
    assert parsed.expiry == Expiry()
    assert parsed.warnings == ()


ZONES = st.integers(-1439, 1439).map(lambda minutes: timezone(timedelta(minutes=minutes)))
TIMES = st.datetimes(datetime(1970, 1, 2), datetime(9999, 12, 30), timezones=ZONES)  # noqa: DTZ001  the bounds have no zone


@settings(max_examples=200)
@given(TIMES)
def test_any_time_expires_at_its_whole_second_in_any_zone(time):
    expiry = parse_expiry(time.isoformat())
    stored = datetime.fromisoformat(expiry.text)
    assert stored == time.replace(microsecond=127)
    assert expiry.is_same(Expiry(stored.timestamp(), stored.isoformat()))
    assert expiry == parse_expiry(time.astimezone(UTC).isoformat())


@settings(max_examples=200)
@given(TIMES, st.integers(0, 32), st.integers(0, 3), st.text("0129-+:.TZ '\n\uff12", max_size=3))
def test_damaged_time_is_refused_with_an_example_or_keeps_its_meaning(time, at, removed, inserted):
    whole = time.isoformat()
    text = whole[:at] + inserted + whole[at + removed :]
    parsed = options({f"{PREFIX}expires-at": text})
    if parsed.invalid:
        assert parsed.problems[0].endswith(f"such as {EXAMPLE}")
    else:
        meant = datetime.fromisoformat(text.strip())
        assert datetime.fromisoformat(parsed.expiry.text) == meant.replace(microsecond=127)
