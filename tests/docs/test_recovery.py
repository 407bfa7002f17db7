"""The recovery procedures; tests/e2e/apiserver follows the main ones on a real API server."""

import base64
import json
import re

import pytest

from hooks.account.secret import external_secret
from hooks.core.errors import read_or_error
from hooks.shared import manifests
from hooks_demo.external_secrets import EXTERNAL_SECRET
from hooks_demo.servers.openbao import MOUNT, OpenBaoServer
from metalocal.cluster.kinds import SECRET
from tests.support.accounts.adoption import run_cli
from tests.support.accounts.controller import BASE, LOGINS, NAMESPACE, TENANTS
from tests.support.accounts.drill import Drill, adopt_all, rebuild, steps_of
from tests.support.accounts.environment import TenantEnvironment, instance_message
from tests.support.accounts.rotation import Account
from tests.support.docs.manual import Manual
from tests.support.docs.pages import commands, sql_blocks
from tests.support.docs.procedure import follow_steps
from tests.support.server.process import until


@pytest.fixture
def manual(env):
    (env.directory / ".vault-token").write_text(env.openbao.root_token)
    return Manual(env, env.directory)


def secrets(env):
    def read(name):
        data = env.get(SECRET, name, NAMESPACE)["data"]
        return {key: base64.b64decode(text).decode() for key, text in data.items()}

    return read


def messages(env):
    """Sync every Tenant and login, and return the reasons and messages of Ready."""
    found = []
    for kind in (TENANTS, LOGINS):
        for name in map(manifests.name, env.cluster.list(kind)):
            env.settle(name, kind=kind)
            found.append(manifests.condition(env.get(kind, name, NAMESPACE), "Ready"))
    return [(each["reason"], each["message"]) for each in found]


def advised_steps(env):
    return [(reason, message.partition(" --apply ")[2]) for reason, message in messages(env)]


@pytest.mark.exhaustive
def test_rebuilt_cluster_keeps_roles_passwords_and_policies(env, manual):
    drill = Drill(env)
    with drill.undisturbed():
        rebuild(env)
        assert advised_steps(env)[:2] == [("Conflict", "retained,instance")] * 2
        assert "adopt pginstance/shared" in instance_message(env)
        table = adopt_all(manual.follow)
    assert steps_of(table) == ["retained,instance", "retained"] * 2
    assert [bool(re.fullmatch(r"\d+\.\dMiB", row[3])) for row in table] == [True, False] * 2
    drill.assert_secrets(secrets(env))


@pytest.mark.exhaustive
def test_lost_vault_is_refilled_from_the_secrets(env, manual):
    drill = Drill(env)
    with drill.undisturbed():
        for database, login in zip(drill.databases, drill.logins, strict=True):
            for path in (database, f"{database}/{login}"):
                env.services().credentials.destroy(f"{BASE}/{NAMESPACE}/{path}")
        assert advised_steps(env) == [("Conflict", "refill")] * 4
        assert steps_of(adopt_all(manual.follow)) == ["refill"] * 4
        for secret in env.cluster.list(SECRET, NAMESPACE):
            env.remove(SECRET, secret)
        env.project()
    drill.assert_secrets(secrets(env))


@pytest.mark.exhaustive
def test_restored_vault_does_not_overwrite_the_secrets(postgres, authority, tmp_path):
    with (
        OpenBaoServer.start(tmp_path / "openbao", authority, clustered=True) as openbao,
        TenantEnvironment(postgres, openbao, authority, tmp_path) as env,
    ):
        env.make_instance()
        env.create_ready_tenant()
        env.create_ready_login()
        root = openbao.client(openbao.root_token)
        accounts = (Account(env), Account(env, "reader"))
        stored = env.credential()
        backup = root.sys.take_raft_snapshot().content
        current = [each.annotate(rotate_now="leak") for each in accounts]
        until(lambda: root.list(f"sys/leases/lookup/{MOUNT}/") is None)  # see the page
        root.sys.restore_raft_snapshot(backup)
        until(lambda: read_or_error(env.credential) == stored)

        assert advised_steps(env) == [("Conflict", "refill")] * 2
        assert "is older than the last one, so OpenBao was restored" in env.status().message
        env.wait(3600)
        env.project()
        assert [each.credentials() for each in accounts] == current

        assert steps_of(adopt_all(Manual(env, tmp_path).follow)) == ["refill"] * 2
        assert not any(map(external_secret.is_pinned, env.cluster.list(EXTERNAL_SECRET)))
        assert [each.reconcile() for each in accounts] == current
        assert all(each.works(each.credentials()) for each in accounts)


@pytest.mark.exhaustive
def test_secrets_name_the_old_server_until_a_dump_is_adopted(env, manual, restore):
    drill = Drill(env)
    old = str(env.postgres.port)
    roles, _ = drill.state()
    restore()
    assert advised_steps(env)[:2] == [("Conflict", "restored")] * 2
    assert env.secret()["port"] == old
    _, dry_run, _ = follow_steps("Dump and restore a server", manual.follow)
    assert re.findall(r" (\S+) +not done", dry_run) == ["restored"] * 4
    assert (env.secret()["port"], drill.failures()) == (str(env.postgres.port), [])
    assert drill.state()[0] == roles
    drill.assert_secrets(secrets(env))


@pytest.mark.exhaustive
def test_login_that_a_restore_brought_back_is_reported_and_removed(env, manual):
    drill = Drill(env)
    (login, _), (_, leftover, *others) = drill.logins, drill.clients
    assert login not in instance_message(env)
    # Simulate point-in-time recovery: the row and roles exist, the object and credential do not.
    env.remove(LOGINS, env.get(LOGINS, login, NAMESPACE))
    env.services().credentials.destroy(f"{env.path}/{login}")

    listed = manual.follow(*commands("Logins that were deleted since the backup"))
    (fix,) = re.findall(rf"team-a/{login} +{env.name} +(ALTER .*)", listed)
    assert fix in instance_message(env)
    manual.run_sql(fix)
    assert len(drill.failures([leftover])) == 1
    assert drill.failures(others) == []
    assert login not in instance_message(env)
    databases = json.loads(run_cli(env, "list", "-o", "json").output)["databases"]
    (entry,) = (each for each in databases if each["database"] == env.name)
    assert [each["leftoverFix"] for each in entry["logins"]] == [None]

    manual.placeholders = {"'reader'": f"'{login}'"}
    manual.run_sql(*sql_blocks("Remove a leftover login"))
    env.create_ready_login(login)
    env.delete_login(login)
    assert (
        env.query_column("SELECT rolname FROM pg_roles WHERE rolname ~ %s", f"^{env.name}_reader")
        == []
    )
