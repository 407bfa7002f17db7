"""The demo and `hooks serve --local` keep working for a week."""

from datetime import UTC, datetime, timedelta

import pytest
from cryptography import x509

from hooks_demo import sandbox
from hooks_demo.local.servers import Servers

pytestmark = pytest.mark.servers

WEEK = timedelta(weeks=1)


@pytest.fixture(
    scope="module", params=["local", pytest.param("demo", marks=pytest.mark.exhaustive)]
)
def running(request, tmp_path_factory):
    if request.param == "demo":
        with sandbox.started(tmp_path_factory.mktemp("demo"), live=False) as demo:
            yield demo
    else:
        with Servers() as servers:
            servers.prepare(with_openbao=True)
            yield servers


def test_tokens_outlast_a_week(running):
    api = running.openbao.client(running.openbao.root_token).auth.token
    tokens = [api.lookup_accessor(each)["data"] for each in api.list_accessors()["data"]["keys"]]
    shortest = min(each["ttl"] for each in tokens if each["expire_time"])
    assert timedelta(seconds=shortest) > WEEK


def test_certificates_outlast_a_week(running):
    files = running.authority.directory.glob("*.pem")
    certificates = [x509.load_pem_x509_certificate(each.read_bytes()) for each in files]
    first_expiry = min(each.not_valid_after_utc for each in certificates)
    assert first_expiry > datetime.now(UTC) + WEEK  # noqa: TID251  the clock that TLS uses
