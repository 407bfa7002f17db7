"""A response with a field of a newer Metacontroller is refused with the release that added it."""

import json

import pytest

from metalocal.metacontroller.response import parse_composite, parse_customize, parse_decorator
from metalocal.metacontroller.state import SyncError


@pytest.mark.parametrize("parse", [parse_composite, parse_decorator])
@pytest.mark.parametrize(
    ("field", "release"), [("gracePeriodSeconds", "4.20.0"), ("deleteParent", "4.22.0")]
)
def test_newer_field_is_refused_with_its_release(parse, field, release):
    body = json.dumps({field: None}).encode()
    with pytest.raises(SyncError, match=rf'"{field}" \(added in Metacontroller {release};'):
        parse("sync", body, strict=True)


def test_no_release_is_named_for_a_hook_that_never_gets_the_field():
    with pytest.raises(SyncError, match=r'unknown field "deleteParent"$'):
        parse_customize(b'{"deleteParent": true}', strict=True)
