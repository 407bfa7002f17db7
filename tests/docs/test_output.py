"""The rule by which the manual's output is compared."""

import pytest

from tests.support.docs.output import matches

UID = "0b1f6c52-7a3e-4d19-9c55-3e8f2a6d41b7"


@pytest.mark.parametrize(
    ("shown", "printed"),
    [
        ("orders   True   2s\n", "orders     True    1m5s"),
        (f"uid {UID}\n", f"uid {UID.replace('5', '6')}\n"),
        ("at 2026-01-02T03:04:05Z\n", "at 2027-11-12T13:14:15Z\n"),
        ("a long\nmessage\n", "a long message"),
        ("a\n...\nd\n", "a\nb\nc\n  d\n"),
        ("...\nb\n  ...\n", "a\nb\nc"),
    ],
)
def test_ages_times_uids_and_omitted_lines_may_differ(shown, printed):
    assert matches(shown, printed)


@pytest.mark.parametrize(
    ("shown", "printed"),
    [
        ("orders   True   2s\n", "orders   False   2s\n"),
        ("timeout 30s\n", "timeout 40s\n"),
        ("a\n", "a\nb\n"),
        ("a b\n", "ab\n"),
        ("a.c\n", "abc\n"),
        ("...\nReady\n", "a\nnot Ready\n"),
        ("Ready\n...\n", "Ready never\nb\n"),
        ("b\n...\na\n", "a\nb\n"),
    ],
)
def test_any_other_difference_is_detected(shown, printed):
    assert not matches(shown, printed)
