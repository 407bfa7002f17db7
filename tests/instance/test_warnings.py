"""The Warning condition of a Ready object, in its status and in `hooks why`."""

import socket

import psycopg
import pytest
from psycopg.conninfo import make_conninfo

from hooks.commands import why
from hooks.shared import manifests
from hooks_demo.servers import postgres as servers
from hooks_demo.servers.openbao import MOUNT
from tests.support.accounts.controller import INSTANCES, LOGINS
from tests.support.accounts.environment import set_policy
from tests.support.dns import Names
from tests.support.docs.manual import Manual
from tests.support.docs.pages import commands
from tests.support.postgres.relay import ELSEWHERE, HOST, Elsewhere


def warning_of(env, found):
    """Return the warning of a Ready object, which all outputs must agree on."""
    hooks = {INSTANCES.kind: env.instances, LOGINS.kind: env.logins}.get(found["kind"], env.tenants)
    ready, warning = (manifests.condition(found, each) for each in ("Ready", "Warning"))
    message = warning.get("message", "")
    assert ready["status"] == "True"
    assert warning.get("status") == ("True" if message else None)
    assert ready["message"].endswith(message)
    for diagnosis in (hooks.explain(found, env.services()), hooks.kind.by_status(found)):
        printed = " ".join(why.text(hooks.kind, found, diagnosis, "database-hooks").split())
        assert diagnosis.ready.status == "True"
        before_activity, _, _ = printed.partition(" Connections: ")
        _, _, printed_warning = before_activity.partition("Warning: ")
        assert printed_warning == message
    return message


def instance_warning(env, name="shared"):
    return warning_of(env, env.get(INSTANCES, name))


def test_warning_is_set_only_while_misconfigured_and_ready(env):
    created = env.create_ready_tenant()
    assert warning_of(env, created) == ""
    env.annotate(secret_keys="password: mine")
    env.settle()
    assert "Rename password, which is a standard key" in warning_of(env, env.tenant())
    first = env.sync()
    second = env.sync()
    assert first == second
    env.as_superuser("ALTER ROLE {me} NOLOGIN")
    env.settle()
    assert manifests.condition(env.tenant(), "Warning") == {}
    env.as_superuser("ALTER ROLE {me} LOGIN")
    env.annotate(secret_keys=None)
    env.settle()
    assert warning_of(env, env.tenant()) == ""


@pytest.mark.exhaustive
@pytest.mark.variants("release")
@pytest.mark.parametrize(
    ("text", "is_reported"),
    [
        ("${password}", True),
        ("u:{{.Password}}@h", True),
        ("{{ .password | quote }}", True),
        ("${HOST:-db}", True),
        ("$(password:url)", False),
        ("${DB_PASSWORD} ${portal} {{ .Release.Name }}", False),
    ],
)
def test_placeholder_in_another_syntax_is_reported_and_stays_text(env, text, is_reported):
    env.create_ready_tenant()
    env.create_ready_login()
    env.annotate("reader", kind=LOGINS, secret_keys=f"dsn: '{text}'")
    env.settle_login()
    env.settle_login()
    assert ("secret-keys: in dsn," in warning_of(env, env.login_manifest())) is is_reported
    assert (env.secret_of("reader")["dsn"] == text) is ("$(" not in text)


def test_failed_move_to_the_client_endpoint_is_a_warning(env):
    env.create_ready_tenant()
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        set_policy(env, client_endpoint=f"localhost:{closed.getsockname()[1]}")
        env.settle()
        assert warning_of(env, env.tenant()).endswith(
            "the Secret keeps its previous address. Check the pooler's address and log, and"
            " network policies"
        )


@pytest.mark.exhaustive
def test_limit_exception_without_a_tenant_is_a_warning(env):
    env.create_ready_tenant()
    env.make_tenant("pending")
    env.make_tenant("elsewhere", instanceRef="another")
    valid = f"team-a/{env.name}=7, team-a/pending=7"
    set_policy(env, connection_limit_exceptions=f"{valid}, team-a/typo=7, team-a/elsewhere=7")
    env.sync_instance()
    assert "lists team-a/elsewhere, team-a/typo, but" in instance_warning(env)
    set_policy(env, connection_limit_exceptions=valid)
    env.sync_instance()
    assert instance_warning(env) == ""


@pytest.mark.exhaustive
def test_host_that_also_resolves_to_a_standby_is_a_warning(env, tmp_path, authority, monkeypatch):
    names = Names({HOST: ("127.0.0.1",)})
    primary = env.postgres
    names.replace_dns(monkeypatch)
    monkeypatch.setattr(servers, "free_port", lambda: primary.port)
    with Elsewhere.start(tmp_path, authority, settings={"listen_addresses": ELSEWHERE}) as standby:
        standby.sql(f"ALTER ROLE {primary.admin.name} PASSWORD '{primary.admin.password}'")
        [(directory,)] = standby.sql("SHOW data_directory")
        (tmp_path / directory / "standby.signal").touch()
        standby.restart()
        env.make_instance(name="named", host=HOST, hostaddr="::", sslMode="require")
        env.sync_instance("named")
        assert instance_warning(env, "named") == ""
        for addresses in (("127.0.0.1", ELSEWHERE), (ELSEWHERE, "127.0.0.1")):
            names[HOST] = addresses
            env.sync_instance("named")
            warning = instance_warning(env, "named")
            assert warning.startswith("spec.endpoint.host also resolves to a standby")

        target = make_conninfo(**primary.parameters(primary.admin) | {"host": HOST, "hostaddr": ""})
        for advice, is_standby in (("", True), (warning.split()[-1], False)):
            with psycopg.connect(f"{target} sslmode=verify-ca {advice}") as session:
                assert session.execute("SELECT pg_is_in_recovery()").fetchone() == (is_standby,)


@pytest.mark.exhaustive
@pytest.mark.variants("release")
@pytest.mark.parametrize("scope", ["mount", "path"])
def test_scheduled_deletion_of_the_credential_is_a_warning(env, tmp_path, scope):
    env.create_ready_tenant()
    before = env.secret()
    where = f"{MOUNT}/config" if scope == "mount" else f"{MOUNT}/metadata/{env.path}"
    env.openbao.run("write", where, "delete_version_after=720h")
    try:
        env.put(username=env.name, password=before["password"])
        env.settle()
        assert "will be deleted by delete_version_after" in warning_of(env, env.tenant())
        (tmp_path / ".vault-token").write_text(env.openbao.root_token)
        Manual(env, tmp_path).follow(*commands("Automatic deletion"))
    finally:
        env.openbao.run("write", f"{MOUNT}/config", "delete_version_after=0s")
    env.settle()
    assert warning_of(env, env.tenant()) == ""
    assert env.secret() == before
