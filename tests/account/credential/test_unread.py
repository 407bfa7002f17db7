"""What a Ready account reports while its credential cannot be read."""

import pytest

from hooks.account.credential.gates import credential_stored
from hooks.clients.openbao import AppRole, TokenFile
from hooks.clients.openbao.responses import ForeignResponse
from hooks.commands import why
from hooks.commands.onboard import controller_policy
from hooks.commands.why import json_output
from hooks.core.errors import Denied, Refused, Unavailable
from hooks.shared import manifests
from hooks_demo.servers.openbao import MOUNT
from metalocal.http_server import HttpServer, Response
from tests.support.accounts.controller import BASE, LOGINS
from tests.support.accounts.withdrawal import using
from tests.support.builders import facts
from tests.support.docs.pages import TROUBLESHOOTING
from tests.support.docs.quotes import assert_quoted
from tests.support.openbao import fault_proxy
from tests.support.tables import rows

EXPIRED = "Check that the controller's token has not expired, and check its policy"
SEALED = "OpenBao: the server is sealed (503). Unseal it"


def message(response, condition):
    return manifests.condition({"status": response.status}, condition).get("message", "")


@pytest.fixture
def ended_token(env, tmp_path):
    """A token that was revoked, which is what the server does when one expires."""
    token = env.openbao.token(controller_policy(MOUNT, BASE))
    env.openbao.client(env.openbao.root_token).auth.token.revoke(token)
    path = tmp_path / "ended"
    path.write_text(token)
    return TokenFile(path)


@rows(
    ("error", "warns"),
    {
        "token or policy": (Denied("OpenBao", "permission denied"), True),
        "login or certificate": (Refused("OpenBao", "login rejected"), True),
        "ingress": (ForeignResponse("OpenBao", "the response is not from its API"), True),
        "outage": (Unavailable("OpenBao", "no connection"), False),
    },
)
def test_only_a_refusal_or_a_foreign_response_is_a_warning(error, warns):
    verdict = credential_stored(facts(credential=error).account)
    assert (str(error) in verdict.note) is warns


def test_ready_objects_warn_until_the_token_is_replaced(env, ended_token):
    env.create_ready_tenant()
    env.create_ready_login()
    wrap = using(env.openbao, ended_token)
    of_tenant = env.sync(wrap=wrap)
    of_login = env.sync("reader", kind=LOGINS, wrap=wrap)
    assert env.reason() == "Ready"
    assert EXPIRED in message(of_tenant, "Warning")
    assert EXPIRED in message(of_login, "Warning")

    ended_token.path.write_text(env.openbao.token(controller_policy(MOUNT, BASE)))
    repaired = env.sync(wrap=wrap)
    assert message(repaired, "Warning") == ""


@pytest.fixture
def without_route(env):
    """A wrapper that sends a request's calls to an ingress without a route to the vault."""
    with HttpServer(lambda _: Response(404, b"404 page not found")) as ingress:
        yield using(env.openbao, TokenFile(env.directory / "token"), ingress.url)


def test_ready_objects_warn_while_the_ingress_has_no_route(env, without_route):
    env.create_ready_tenant()
    env.create_ready_login()
    of_tenant = env.sync(wrap=without_route)
    of_login = env.sync("reader", kind=LOGINS, wrap=without_route)
    for response in (of_tenant, of_login):
        assert response.ready["status"] == "True"
        warning = f"Warning: {message(response, 'Warning')}"
        assert_quoted(TROUBLESHOOTING, "The response is not from OpenBao", warning)


def test_ready_tenant_has_no_warning_while_a_gateway_has_no_backend(env):
    env.create_ready_tenant()
    with HttpServer(lambda _: Response(502, b"<html>Bad Gateway</html>")) as gateway:
        wrap = using(env.openbao, TokenFile(env.directory / "token"), gateway.url)
        response = env.sync(wrap=wrap)
    assert response.ready["status"] == "True"
    assert message(response, "Warning") == ""


def test_deletion_waits_while_the_ingress_has_no_route(env, without_route):
    env.create_ready_tenant()
    env.delete()
    before = env.snapshot()
    response = env.sync(wrap=without_route)
    assert not response.finalized
    assert "Check OPENBAO_ADDRESS" in message(response, "Ready")
    assert env.snapshot() == before


def test_new_tenant_names_the_token(env, ended_token):
    env.make_tenant()
    response = env.sync(wrap=using(env.openbao, ended_token))
    assert EXPIRED in message(response, "Ready")


def test_refusal_after_an_approle_login_warns_and_names_vault(env, vault, tmp_path):
    env.create_ready_tenant()
    login = vault.approle(env.name, policies=["default"])
    auth = AppRole(tmp_path / "role-id", tmp_path / "secret-id")
    auth.role_id_file.write_text(login.role_id)
    auth.secret_id_file.write_text(login.secret_id)
    wrap = using(vault, auth)
    response = env.sync(wrap=wrap)
    diagnosis = env.tenants.explain(env.tenant(), wrap(env.services()))
    assert "Vault: permission denied" in message(response, "Warning")
    assert diagnosis.details["warning"] == message(response, "Warning")

    env.annotate(rotate_now="leak")
    assert "Vault: permission denied" in message(env.sync(wrap=wrap), "CredentialRotated")


def test_why_notes_what_it_could_not_read(env):
    tenant = env.create_ready_tenant()
    env.openbao.seal()
    diagnosis = env.tenants.explain(tenant, env.services())
    env.openbao.unseal()
    text = " ".join(why.text(why.TENANT, tenant, diagnosis, "database-hooks").split())
    note = f"Not checked, because the credential cannot be read. {SEALED}"
    assert f"?? CredentialStored {note}" in text
    document = json_output.document(why.TENANT, tenant, diagnosis, "database-hooks")
    assert document["notes"] == [f"CredentialStored: {note}"]
    assert {each["state"] for each in document["gates"]} == {"passed"}
    assert document["message"] == "no check failed"


def test_new_password_that_the_active_node_cannot_confirm_is_a_warning(env):
    env.create_ready_tenant()
    env.put(username=env.name, password="a-new-one")
    with fault_proxy(env.openbao) as proxy:
        forward = proxy.respond
        redirect = Response.of({}, 307)
        proxy.respond = lambda sent: redirect if "version=" in sent.target else forward(sent)
        response = env.sync(wrap=using(env.openbao, TokenFile(env.directory / "token"), proxy.url))
    assert "If this lasts, check that OPENBAO_ADDRESS" in message(response, "Warning")

    env.sync()
    env.settle()
    assert env.secret()["password"] == "a-new-one"
