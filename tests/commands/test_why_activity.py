"""`hooks why` shows what the application of a Tenant or login meets on the server."""

import re
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest

from hooks.account.activity import PAGE
from hooks.clients.postgres import activity
from hooks.commands import why
from tests.support.accounts.environment import set_policy
from tests.support.accounts.rotation import Account
from tests.support.docs.output import assert_shown
from tests.support.docs.pages import ROOT
from tests.support.postgres.lock_chain import is_waiting, lock_chain
from tests.support.postgres.slots import active_slot
from tests.support.server.process import until
from tests.support.tables import rows

READ_ONLY = "default_transaction_read_only"


def explained(env):
    return env.tenants.explain(env.tenant(), env.services())


def details(env):
    return explained(env).details


def printed(env):
    return why.text(why.TENANT, env.tenant(), explained(env), "database-hooks")


def test_healthy_object_has_only_its_connections_and_the_link(env):
    set_policy(env, database_defaults="statement_timeout=5min")
    env.create_ready_tenant()
    env.annotate(role_settings="{search_path: 'app, \"B c\"', jit: off, TimeZone: UTC}")
    env.settle()
    *_, checks, evidence = printed(env).split("\n\n")
    connections, link = (line for line in evidence.splitlines() if not line.startswith(" "))
    assert checks.splitlines()[-1].startswith("ok ")
    assert connections.startswith("Connections: role ")
    assert link == f"If the application fails: {PAGE}"


def test_connections_stand_beside_their_limits(env):
    set_policy(env, connection_limit="20")
    env.create_ready_tenant()
    env.create_ready_login()
    env.as_superuser("ALTER DATABASE {me} CONNECTION LIMIT 30")
    (maximum,) = env.query_column("SELECT current_setting('max_connections')::int")
    expected = re.compile(rf"role 1 of 20, database 2 of 30, server \d+ of {maximum - 3}\. Most .*")
    with env.session(env.owner_credentials()), env.session(env.credentials_of("reader")):
        # The session of the test login may not have ended yet.
        until(lambda: bool(expected.fullmatch(details(env)["connections"])))
        assert explained(env).ready.status == "True"


@pytest.mark.matrix
@pytest.mark.parametrize("is_rotated", [False, pytest.param(True, marks=pytest.mark.exhaustive)])
def test_lock_chain_read_only_default_and_slot_are_shown(env, is_rotated):
    env.create_ready_tenant()
    role = Account(env).rotate_twice().name if is_rotated else env.name
    with active_slot(env), lock_chain(env, env.postgres.superuser) as chain:
        env.as_superuser(f'ALTER ROLE "{role}" IN DATABASE {{me}} SET {READ_ONLY} = on')
        diagnosis = explained(env)
    shown = diagnosis.details
    waiting, _, root = shown["lockWaits"].partition(". At the root: ")
    assert re.findall(r"pid (\d+) \(role '(\w+)', application '(\w+)', active", waiting) == [
        (str(chain.migrate), role, "migrate"),
        (str(chain.web), role, "web"),
    ]
    assert root == f"pid {chain.report} (role 'postgres', application 'report')"
    assert shown["settings"] == f"{READ_ONLY}='on' (role '{role}' in the database)"
    assert re.fullmatch(
        rf"'{env.name}' is read by pid \d+ \(role 'postgres', application 'pg_recvlogical'\)",
        shown["replicationSlots"],
    )
    assert (f"role '{role}' " in shown["connections"]) is is_rotated
    assert shown.get("currentUsername") == (role if is_rotated else None)
    assert "classified" not in str(diagnosis)


@pytest.mark.matrix
def test_largest_holders_exclude_replication_and_the_admin_role(env):
    env.create_ready_tenant()
    owner = env.owner_credentials()
    clients = [(owner, "worker"), (owner, "worker"), (env.postgres.superuser, "report")]
    with active_slot(env), ExitStack() as stack:
        for login, application in [*clients, (env.postgres.admin, "admin")]:
            session = stack.enter_context(env.session(login))
            session.execute("SELECT set_config('application_name', %s, false)", [application])
        # The session of the test login may not have ended yet.
        readings = (details(env)["connections"] for _ in range(100))
        shown = next(each for each in readings if each.startswith("role 2 "))
    assert ", database 4 (no limit), " in shown
    assert shown.endswith(
        f". Most in the database: 2 idle (role '{env.name}', application 'worker');"
        " 1 (role 'postgres', application 'report')"
    )


@pytest.mark.exhaustive
def test_connections_are_counted_without_access_to_pg_stat_replication(env, request):
    env.create_ready_tenant()
    env.as_superuser("REVOKE SELECT ON pg_stat_replication FROM PUBLIC")
    request.addfinalizer(lambda: env.as_superuser("GRANT SELECT ON pg_stat_replication TO PUBLIC"))
    assert details(env)["connections"].startswith("role ")


@pytest.mark.matrix
def test_chain_is_followed_beyond_the_waits_that_are_listed(env, monkeypatch):
    env.create_ready_tenant()
    monkeypatch.setattr(activity, "MAX_WAITERS", 1)
    with env.session(env.owner_credentials()) as oldest, ThreadPoolExecutor() as pool:
        pid = oldest.info.backend_pid
        oldest.execute("BEGIN")
        with lock_chain(env, env.postgres.superuser) as chain:
            pool.submit(oldest.execute, "SELECT FROM public.busy")
            until(lambda: is_waiting(env, pid))
            shown = details(env)["lockWaits"]
    assert re.findall(r"pid (\d+)", shown) == [str(pid), str(chain.report)]


@pytest.mark.exhaustive
def test_output_is_as_the_manual_shows(env):
    env.create_ready_tenant()
    env.create_ready_login()
    with lock_chain(env, env.credentials_of("reader")) as chain:
        env.as_superuser(f"ALTER DATABASE {{me}} SET {READ_ONLY} = on")
        text = " ".join(printed(env).replace(env.name, "orders").split())
    for pid, shown in zip(chain, (4711, 4712, 4713), strict=True):
        text = text.replace(f"pid {pid} ", f"pid {shown} ")
    ages = iter(("40s", "2s", "12m"))
    text = re.sub(r"(?<=open for )\w+", lambda _: next(ages), text)
    counts = "\nConnections: role 2 (no limit), database 3 (no limit), server 4 of 97"
    text = re.sub(r"Connections: .*? server \d+ of \d+", counts, text)
    assert_shown(ROOT / PAGE, "See what the application meets", text)


def test_login_has_its_own_settings_and_values_only_of_allowed_parameters(env):
    env.create_ready_tenant()
    env.create_ready_login()
    env.as_superuser(
        "ALTER ROLE {me} SET jit = off",
        "ALTER DATABASE {me} SET app.api_key = 'classified'",
        f'ALTER ROLE "{env.name}_reader" SET work_mem = 100',
    )
    diagnosis = env.logins.explain(env.login_manifest(), env.services())
    expected = f"work_mem='100' (role '{env.name}_reader'); app.api_key (database)"
    assert diagnosis.details["settings"] == expected


def test_setting_in_another_encoding_is_shown_without_control_characters(env):
    env.make_tenant()
    env.annotate(encoding="LATIN1", locale="C")
    env.settle()
    env.as_owner("ALTER ROLE {me} SET search_path = 'é\x1b'")
    assert details(env)["settings"] == f"""search_path='"\ufffd\\x1b"' (role '{env.name}')"""


def test_failed_read_changes_only_its_own_line(env, monkeypatch):
    env.create_ready_tenant()
    monkeypatch.setattr(activity, "_SLOT_READERS", "SELECT %s FROM pg_authid")
    diagnosis = explained(env)
    assert diagnosis.ready.status == "True"
    assert diagnosis.details["replicationSlots"].startswith("not checked: cannot read the repl")
    assert diagnosis.details["connections"].startswith("role ")


def test_database_that_is_not_the_recorded_one_is_not_described(env):
    env.create_ready_tenant()
    env.as_superuser("DROP DATABASE {me} WITH (FORCE)", "CREATE DATABASE {me}")
    assert details(env) == {
        "server": "not checked: the role or the database is not the recorded one",
        "ifTheApplicationFails": PAGE,
    }


def test_deletion_that_a_slot_blocks_names_the_slot_and_its_reader(env):
    env.create_ready_tenant()
    with active_slot(env):
        env.delete()
        env.settle()
        shown = details(env)
    assert "its replication slot 'NAME' is being read" in env.status().message
    assert "application 'pg_recvlogical'" in shown["replicationSlots"]


@rows(
    ("blockers", "roots"),
    {
        "chain": ({1: [2], 2: [3]}, {3}),
        "several holders": ({1: [2, 3], 2: [3, 4]}, {3, 4}),
        "prepared transaction": ({1: [0]}, {0}),
        "deadlock": ({1: [2], 2: [1]}, set()),
        "unrelated advisory wait": ({1: [2], 8: [9]}, {2}),
    },
)
def test_root_waits_for_nothing(blockers, roots):
    assert activity.roots_of({1}, blockers) == roots
