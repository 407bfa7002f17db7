"""An Instance with the annotation ca-from, on real servers. The states are in test_trust.py."""

from contextlib import ExitStack
from datetime import timedelta

import pytest
import trustme

from hooks.clients import Endpoint
from hooks.clients.postgres.connecting import ca
from hooks.commands.check import server_ca
from hooks.core.deadline import Deadline
from hooks.core.messages import sentences
from hooks.shared import manifests
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.postgres import PostgresServer
from metalocal.http_server import Fault
from tests.support import history
from tests.support.accounts.adoption import adopt, run_cli
from tests.support.accounts.controller import INSTANCES, LOGINS
from tests.support.accounts.environment import TenantEnvironment
from tests.support.accounts.own_ca import (
    Reconnecting,
    ca_of,
    connects,
    name_source,
    propagate,
    published,
    put_source,
    reported,
    set_ca_file,
    use_own_ca,
)
from tests.support.accounts.releases import hooks_of
from tests.support.accounts.rotation import Account
from tests.support.builders import merged
from tests.support.certificates import (
    copy_of_ca,
    issue_local,
    issue_through_intermediate,
    relabelled,
    with_damaged_date,
    without_key_ids,
)
from tests.support.kubernetes import DirectReads
from tests.support.postgres.replication import REPLICATION_HBA, Copy
from tests.support.tables import rows

DAY = timedelta(days=1)


@pytest.fixture(scope="module")
def issuer(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("issuer"))


@pytest.fixture
def successor(tmp_path):
    return Authority(tmp_path / "successor")


@pytest.fixture(scope="module")
def server(issuer, tmp_path_factory):
    with PostgresServer.start(tmp_path_factory.mktemp("server"), issuer) as started:
        yield started


@pytest.fixture
def bare(server, issuer, openbao, authority, tmp_path):
    """A Ready Tenant whose server's CA is in the file, beside another."""
    server.present(issue_local(issuer))
    schema = f"registry_{abs(hash(tmp_path))}"
    with TenantEnvironment(server, openbao, authority, tmp_path, schema=schema) as env:
        set_ca_file(env, ca_of(authority) + ca_of(issuer))
        env.make_instance(hostaddr="0.0.0.0")  # noqa: S104  resolve the host
        env.create_ready_tenant()
        yield env


@pytest.fixture
def env(bare, issuer):
    """The Instance has its own CA, and the controller no file."""
    use_own_ca(bare, ca_of(issuer))
    set_ca_file(bare, None)
    propagate(bare)
    return bare


def edit_endpoint(env, **endpoint):
    env.cluster.replace(merged(env.get(INSTANCES, "shared"), {"spec": {"endpoint": endpoint}}))


def prune(env):
    """Remove the field as an older CRD does."""
    env.cluster.replace_status(merged(env.get(INSTANCES, "shared"), {"status": {"ca": None}}))


def check(env, bundle=None):
    results = server_ca.check(bundle, lambda _: env.services(), Deadline())
    return [(each.name, each.subject, each.state) for each in results]


def test_secrets_and_placeholders_have_only_the_own_ca(env, issuer):
    env.annotate(secret_keys="root: $(ca.crt)")
    env.settle()
    env.create_ready_login()
    assert env.secret()["ca.crt"] == env.secret()["root"] == ca_of(issuer)
    assert env.secret_of("reader")["ca.crt"] == ca_of(issuer)
    assert connects(env, env.secret_of("reader"))
    assert reported(env, "CAPublished").endswith("from default/pg-ca/ca.crt")
    assert reported(env, "Warning") == ""


@pytest.mark.exhaustive
def test_each_server_has_its_own_ca_and_a_further_one_changes_no_secret(env, tmp_path):
    def add(name):
        own = Authority(tmp_path / name)
        env.postgres = stack.enter_context(PostgresServer.start(tmp_path / name, own))
        env.make_instance(name=name)
        use_own_ca(env, ca_of(own), name)
        env.make_tenant(name, instanceRef=name, deletionPolicy="Delete")
        env.settle(name)
        return own

    def secret(name):
        return env.secret_named(f"{name}-{name}-postgresql")

    def all_secrets():
        for name in ("shared", "second", "third"):
            env.sync_instance(name)
            env.settle("" if name == "shared" else name)
        return [env.secret(), secret("second"), secret("third")]

    with ExitStack() as stack:
        second, third = add("second"), add("third")
        before = all_secrets()
        add("fourth")

        assert all_secrets() == before
        assert [each["ca.crt"] for each in before] == [published(env), ca_of(second), ca_of(third)]
        assert all(connects(env, each) for each in (*before, secret("fourth")))
        assert not connects(env, secret("second") | {"ca.crt": ca_of(third)})
        env.postgres.present(issue_local(second))
        env.sync_instance("fourth")
        assert reported(env, field="reason", instance="fourth") == "AuthenticationFailed"


@pytest.mark.exhaustive
def test_ca_in_the_file_does_not_vouch_for_the_server(env, authority, server):
    set_ca_file(env, ca_of(authority))
    server.present(issue_local(authority))
    env.sync_instance()
    assert reported(env, field="reason") == "AuthenticationFailed"
    assert reported(env).endswith("Check the Secret of ca-from")


def test_renewals_fail_no_login(env, issuer, successor, server):
    renewed = copy_of_ca(issuer, env.now - DAY, env.now + 90 * DAY)
    seen = []

    def step(action):
        action()
        client.await_attempt()
        propagate(env)
        client.await_attempt()
        seen.append((env.secret()["ca.crt"], bool(reported(env, "Warning"))))

    with Reconnecting(env) as client:
        step(lambda: put_source(env, renewed))
        step(lambda: put_source(env, ca_of(successor)))
        step(lambda: server.present(issue_local(successor)))
        step(lambda: env.wait(3599))
        step(lambda: env.wait(1))

    both = ca_of(successor) + renewed
    assert client.failures == []
    assert seen == [
        (renewed, False),
        (both, True),
        (both, False),
        (both, False),
        (ca_of(successor), False),
    ]


@pytest.mark.exhaustive
def test_new_ca_changes_the_tenants_status_which_syncs_its_logins(env, issuer, successor):
    before = env.tenant()["status"]
    put_source(env, ca_of(issuer) + ca_of(successor))
    env.sync_instance()
    env.sync()
    assert env.tenant()["status"] != before
    assert "does not hold the Instance's current CAs" in env.status().message


@pytest.mark.exhaustive
def test_server_that_switches_first_is_followed_by_one_sync(env, successor, server):
    server.present(issue_local(successor))
    put_source(env, ca_of(successor))
    assert not connects(env)
    propagate(env)
    assert connects(env)
    assert env.reason() == "Ready"


@pytest.mark.exhaustive
def test_ca_that_would_hide_the_servers_is_not_published(env, server, tmp_path):
    (old, certificate), (new, next_certificate) = (without_key_ids(tmp_path / n) for n in "ab")
    server.present(certificate)
    put_source(env, old)
    env.sync_instance()
    env.wait(3600)
    env.sync_instance()
    put_source(env, new)
    propagate(env)
    assert published(env) == old
    assert "are not used, because the server's certificate" in reported(env, "Warning")
    assert connects(env)

    server.present(next_certificate)
    propagate(env)
    assert connects(env)


@pytest.mark.exhaustive
def test_silent_pooler_delays_no_new_ca_and_keeps_the_old(env, issuer, successor, server):
    env.annotate("shared", kind=INSTANCES, client_endpoint="localhost:1")
    server.present(issue_local(successor))
    put_source(env, ca_of(successor))
    env.sync_instance()
    env.wait(7200)
    env.sync_instance()
    assert published(env) == ca_of(successor) + ca_of(issuer)
    assert "pooler at localhost:1 does not respond" in reported(env, "Warning")


def test_pooler_is_unknown_while_its_annotation_is_invalid(bare, issuer):
    bare.annotate("shared", kind=INSTANCES, client_endpoint="no such host")
    use_own_ca(bare, ca_of(issuer))
    assert published(bare) is None
    assert "client-endpoint is invalid" in reported(bare)


UNUSABLE = {
    "missing": (
        lambda env: name_source(env, "absent"),
        "default/absent of annotation ca-from does not exist",
    ),
    "invalid": (lambda env: name_source(env, "Not A Name"), "ca-from is invalid"),
    "another key": (lambda env: put_source(env, "x", key="tls.crt"), "has no key 'ca.crt'"),
    "empty": (lambda env: put_source(env, ""), "has no PEM certificate"),
    "UTF-16": (
        lambda env: put_source(env, env.secret()["ca.crt"].encode("utf-16")),
        "not as UTF-16",
    ),
    "only trust settings": (
        lambda env: put_source(env, relabelled(env.secret()["ca.crt"], "TRUSTED")),
        "has a TRUSTED CERTIFICATE",
    ),
    "cut": (lambda env: put_source(env, env.secret()["ca.crt"][:200]), "a damaged certificate"),
    "too large": (
        lambda env: put_source(env, b"".join(trustme.CA().cert_pem.bytes() for _ in range(50))),
        "has over 32 KiB",
    ),
    "forbidden": (lambda env: forbid(env, 403), "may not read Secret default/pg-ca"),
    "an outage": (lambda env: forbid(env, 503), "pg-ca of annotation ca-from cannot be read"),
}


def forbid(env, status):
    env.api.faults.append(Fault(path="/secrets/pg-ca", times=99, status=status))


@pytest.mark.exhaustive
@pytest.mark.variants("release")
@rows(("damage", "cause"), UNUSABLE)
def test_unusable_source_changes_no_secret_and_is_named(bare, issuer, damage, cause):
    env = bare
    before = env.secret()
    name_source(env)
    damage(env)
    propagate(env)
    assert reported(env, field="status") == "False"
    assert env.secret() == before
    assert cause in reported(env)

    env.api.faults.clear()
    use_own_ca(env, ca_of(issuer))
    damage(env)
    propagate(env)
    assert reported(env, field="status") == "True"
    assert env.secret()["ca.crt"] == ca_of(issuer)
    assert cause in reported(env, "Warning")


@pytest.mark.exhaustive
@pytest.mark.variants("release")
@rows(
    "rewrite",
    {
        "pasted": lambda text: text.replace("\n", "\xa0\n"),
        "relabelled": lambda text: relabelled(text, "X509"),
    },
)
def test_successor_that_was_handed_out_early_is_not_dropped(
    env, issuer, successor, server, rewrite
):
    put_source(env, ca_of(issuer) + rewrite(ca_of(successor)))
    propagate(env)

    server.present(issue_local(successor))

    assert connects(env)
    assert env.secret()["ca.crt"] == ca_of(issuer) + ca_of(successor)
    assert reported(env, "Warning") == ""


@pytest.mark.exhaustive
@pytest.mark.variants("release")
@rows(
    ("rewrite", "cause"),
    {
        "trust settings": (lambda text: relabelled(text, "TRUSTED"), "a TRUSTED CERTIFICATE"),
        "cut": (lambda text: text[:200], "a damaged certificate"),
    },
)
def test_block_that_is_left_out_is_a_warning_and_renewals_go_on(
    env, issuer, successor, rewrite, cause
):
    renewed = copy_of_ca(issuer, env.now - DAY, env.now + 90 * DAY)
    seen = []

    for certificate in (ca_of(issuer), renewed):
        put_source(env, rewrite(ca_of(successor)) + certificate)
        propagate(env)
        seen.append((env.secret()["ca.crt"], cause in reported(env, "Warning")))

    assert seen == [(ca_of(issuer), True), (renewed, True)]


@pytest.mark.exhaustive
def test_damaged_date_beside_an_expired_ca_fails_no_sync(env, issuer, successor):
    expired = copy_of_ca(issuer, env.now - 9 * DAY, env.now - DAY)
    put_source(env, expired + with_damaged_date(ca_of(successor)))

    propagate(env)

    assert reported(env, field="status") == "True"
    assert connects(env)


@pytest.mark.exhaustive
def test_missed_renewal_with_an_intermediate_names_what_to_renew(env, issuer, successor, server):
    fix = "renew any intermediate CA, and then the server's certificate"
    server.present(issue_through_intermediate(issuer))
    put_source(env, ca_of(successor))
    env.sync_instance()
    warning = reported(env, "Warning")
    ended = ca_of(successor) + copy_of_ca(issuer, env.now - 9 * DAY, env.now - DAY)
    instance = env.get(INSTANCES, "shared")
    env.cluster.replace_status(merged(instance, {"status": {"ca": {"certificates": ended}}}))
    env.sync_instance()
    failure = reported(env)

    server.present(issue_through_intermediate(successor))
    propagate(env)

    assert warning.endswith(f"no longer has: {fix}")
    assert failure.endswith(sentences("that CA or a certificate from it has expired", fix))
    assert reported(env, "Warning") == ""
    assert connects(env)


@pytest.mark.exhaustive
def test_key_beside_the_certificate_stays_in_its_secret(env, issuer):
    files = issue_local(issuer)
    put_source(env, ca_of(issuer)[:200] + files.key.read_text() + ca_of(issuer))
    propagate(env)
    assert published(env) == env.secret()["ca.crt"] == ca_of(issuer)


@pytest.mark.exhaustive
@pytest.mark.parametrize("mode", ["require", "verify-full"])
def test_accounts_wait_and_the_instance_says_so_if_the_field_is_pruned(
    bare, issuer, authority, mode
):
    env = bare
    edit_endpoint(env, sslMode=mode)
    propagate(env)
    before = env.secret()
    use_own_ca(env, ca_of(issuer))
    prune(env)
    set_ca_file(env, ca_of(authority))
    env.settle()
    assert env.secret() == before
    assert "has not published the CAs" in run_cli(env, "list").output

    env.sync_instance()
    assert reported(env).endswith("Upgrade the CRDs")
    env.sync_instance()
    assert reported(env, field="status") == "True"


@pytest.mark.exhaustive
def test_require_notices_a_server_with_another_ca(env, successor, server):
    edit_endpoint(env, sslMode="require")
    propagate(env)
    assert check(env) == [
        ("ServerCA", "shared", "passed"),
        ("ServerCertificate", "shared", "passed"),
    ]
    server.present(issue_local(successor))
    env.sync_instance()
    assert reported(env, field="reason") == "AuthenticationFailed"
    assert ("ServerCertificate", "shared", "warning") in check(env)


@pytest.mark.exhaustive
@pytest.mark.variants("release")
@pytest.mark.parametrize("mode", ["require", "verify-full", "verify-ca", "disable"])
def test_adding_and_removing_the_annotation_fails_no_login(
    bare, issuer, authority, successor, mode
):
    env = bare
    edit_endpoint(env, sslMode=mode)
    propagate(env)
    file = ca_of(authority) + ca_of(issuer)
    in_secret = []

    def step(action):
        action()
        env.settle()  # before the Instance's sync
        propagate(env)
        client.await_attempt()
        in_secret.append(env.secret()["ca.crt"])

    with Reconnecting(env) as client:
        if mode != "disable":
            step(lambda: use_own_ca(env, ca_of(successor)))
            assert in_secret.pop() == file
        step(lambda: use_own_ca(env, ca_of(issuer)))
        set_ca_file(env, None if mode == "disable" else ca_of(authority))
        step(lambda: name_source(env, None))
        assert "stay until POSTGRES_CA_FILE replaces them" in reported(env, "Warning")
        step(lambda: set_ca_file(env, file))

    assert client.failures == []
    assert in_secret == [ca_of(issuer), ca_of(issuer), file]
    assert published(env) is None
    assert reported(env, "CAPublished") == ""
    assert reported(env, "Warning") == ""


@pytest.mark.exhaustive
def test_admin_password_is_not_sent_in_cleartext(openbao, authority, tmp_path):
    hba = ["hostssl all all 127.0.0.1/32 password"]
    with (
        PostgresServer.start(tmp_path, authority, hba=hba) as server,
        TenantEnvironment(server, openbao, authority, tmp_path) as env,
    ):
        env.make_instance()
        assert reported(env, field="status") == "True"
        use_own_ca(env, ca_of(authority))
        assert reported(env, field="reason") == "AuthenticationFailed"
        assert "use POSTGRES_CA_FILE instead of annotation ca-from" in reported(env)


@pytest.mark.exhaustive
def test_instance_in_deletion_follows_the_source(env, successor, server):
    env.cluster.delete(INSTANCES, None, "shared")
    server.present(issue_local(successor))
    put_source(env, ca_of(successor))
    propagate(env)
    assert connects(env)


def test_ca_file_has_no_name_and_is_closed_after_the_connection(issuer):
    endpoint = Endpoint("db", "::", 5432, "postgres", "verify-full", ca_of(issuer))
    with ca.file_for(endpoint, None) as path:
        assert path.read_text() == ca_of(issuer)
        assert path.stat().st_nlink == 0
        target = path.readlink()
    assert not path.exists() or path.readlink() != target


@pytest.mark.exhaustive
def test_expiry_is_reported_by_the_instance_why_and_check(env, issuer):
    put_source(env, copy_of_ca(issuer, env.now - DAY, env.now + 89 * DAY))
    env.sync_instance()
    assert reported(env, "Warning") == ""
    assert check(env) == [("ServerCA", "shared", "passed")]
    env.wait(84 * 86400)
    env.sync_instance()
    why = env.instances.explain(env.get(INSTANCES, "shared"), env.services())
    assert (
        "in the Secret of ca-from expires at" in reported(env, "Warning") == why.details["warning"]
    )
    assert check(env) == [("ServerCA", "shared", "warning")]


@pytest.mark.exhaustive
def test_check_names_the_file_only_if_an_instance_needs_it(env):
    env.make_instance(name="second")
    assert check(env) == [("ServerCA", "", "not checked"), ("ServerCA", "shared", "passed")]
    name_source(env, "absent", "second")
    assert check(env) == [("ServerCA", "second", "not checked"), ("ServerCA", "shared", "passed")]


@pytest.mark.exhaustive
def test_idle_syncs_change_nothing_and_an_account_makes_no_further_request(
    bare, issuer, monkeypatch
):
    env = bare

    def requests_of_tenant():
        propagate(env)
        env.sync()
        requests = []
        get = DirectReads.get
        with monkeypatch.context() as patch:
            patch.setattr(DirectReads, "get", lambda *args: requests.append(args[1]) or get(*args))
            env.sync()
        return requests

    with_file = requests_of_tenant()
    use_own_ca(env, ca_of(issuer))
    assert with_file
    assert requests_of_tenant() == with_file
    first = env.sync_instance()
    env.wait(60)
    assert env.sync_instance() == first


@pytest.mark.exhaustive
def test_rotation_revocation_and_deletion(env):
    env.create_ready_login()
    account = Account(env)
    leaked = account.rotate_twice()
    account.annotate(rotate_now="leak")
    assert connects(env)
    assert not account.works(leaked)
    login = env.secret_of("reader")
    env.delete_login()
    assert not connects(env, login)
    env.delete()
    env.settle()
    assert env.is_deleted()


@pytest.mark.exhaustive
def test_rebuilt_cluster_adopts_without_a_file(env, issuer, server, openbao, authority, tmp_path):
    env.create_ready_login()
    before = env.secret()
    (tmp_path / "rebuilt").mkdir()
    schema = env._servers.schema  # noqa: SLF001
    with TenantEnvironment(server, openbao, authority, tmp_path / "rebuilt", schema=schema) as new:
        new.name = env.name
        set_ca_file(new, None)
        new.make_instance(hostaddr="0.0.0.0")  # noqa: S104  resolve the host
        use_own_ca(new, ca_of(issuer))
        new.make_tenant(deletionPolicy="Delete")
        new.make_login()
        code, output = adopt(new, "--apply", "retained,instance")
        new.settle()
        new.settle("reader", kind=LOGINS)
        assert code == 0, output
        assert new.secret() == before
        assert connects(new, new.secret_of("reader"))


@pytest.fixture
def separate(openbao, authority, tmp_path):
    """A Ready Tenant on a server of its own, with ca-from and without a file."""
    with (
        PostgresServer.start(tmp_path, authority, hba=REPLICATION_HBA) as server,
        TenantEnvironment(server, openbao, authority, tmp_path) as env,
    ):
        set_ca_file(env, None)
        env.make_instance(sslMode="require")
        use_own_ca(env, ca_of(authority))
        env.create_ready_tenant()
        yield env


@pytest.mark.exhaustive
@pytest.mark.parametrize("order", [1, -1], ids=["annotation first", "endpoint first"])
def test_move_changes_address_and_ca_together(separate, successor, order):
    env = separate
    before = env.secret()
    with Copy(env.postgres, env.directory / "copy.log") as copy:
        copy.catch_up()
        copy.promote()
        copy.present(issue_local(successor))
        put_source(env, ca_of(successor), "next-ca")
        steps = [lambda: name_source(env, "next-ca"), lambda: edit_endpoint(env, port=copy.port)]
        first, second = steps[::order]

        first()
        propagate(env)
        assert env.secret() == before
        second()
        propagate(env)

        assert env.secret()["port"] == str(copy.port)
        assert env.secret()["ca.crt"] == ca_of(successor)
        assert connects(env)


@pytest.mark.exhaustive
def test_rollback_by_the_changelogs_step_changes_no_secret(separate, authority):
    env = separate
    call = hooks_of(env, history.V0_11_2, env.directory)
    set_ca_file(env, ca_of(authority))
    name_source(env, None)
    propagate(env)
    assert published(env) is None

    instance = call("sync", "instance", env.get(INSTANCES, "shared"), None, children={})
    tenant = call("sync", "tenant", env.tenant(), env.child())

    assert [(each["type"], each["status"]) for each in instance["status"]["conditions"]] == [
        ("Ready", "True")
    ]
    assert manifests.condition(tenant, "Ready")["status"] == "True"
    assert tenant["children"][0]["spec"]["target"] == env.child()["spec"]["target"]
