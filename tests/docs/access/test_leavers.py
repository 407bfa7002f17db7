"""After the procedures for a leaver, no earlier password or session works."""

import re
from dataclasses import dataclass, field

import psycopg
import pytest

from hooks_demo.servers.postgres import Credentials
from tests.support.accounts.adoption import adopt, create_role, recreate_instance
from tests.support.accounts.controller import LOGINS, TENANTS
from tests.support.accounts.environment import TenantEnvironment, try_sql
from tests.support.accounts.rotation import Account
from tests.support.docs import access, advice
from tests.support.docs.access import (
    can_log_in,
    create_retained,
    read_as_applications,
    run_sql,
    secret_of_tenant,
    set_password,
)
from tests.support.docs.manual import Manual
from tests.support.docs.procedure import follow_steps, steps
from tests.support.postgres.replication import Copy
from tests.support.postgres.sqlstates import SUCCEEDED

pytestmark = [pytest.mark.matrix, pytest.mark.exhaustive]

LOCKS = {"expired": "VALID UNTIL '2000-01-01'", "disabled": "NOLOGIN"}


@dataclass
class Operator:
    """Follows the procedures.

    Attributes:
        in_use: the Tenants without an object that an application still uses.
        revoked_at: the time of the last revocation.
    """

    env: TenantEnvironment
    manual: Manual
    in_use: tuple[str, ...] = ()
    revoked_at: str = ""
    databases: set[str] = field(default_factory=set)

    def follow_team_leaver(self):
        actions = {
            "rows without an object": self._handle_rows,
            "Check who can connect": self._disable_unknown_roles,
            "If you use a pooler": self._note_time,  # the step after the revocation
            "sessions that began before": lambda: self._end_sessions(self.databases),
        }
        follow_steps("Someone leaves a team", self.manual.follow, actions=actions)

    def follow_administrator_leaver(self):
        actions = {
            "Rotate the admin password": self._rotate_admin_password,
            "Check who can connect": self._disable_unknown_roles,
            "Someone leaves a team": self.follow_team_leaver,
            "sessions that began before": lambda: self._end_sessions(None),
        }
        follow_steps("An administrator leaves", self.manual.follow, actions=actions)

    def _handle_rows(self):
        for row in access.compare_rows(self.env, self.manual):
            self.databases.add(row.database)
            if row.name in self.in_use:
                access.adopt_retained(self.env, self.manual, row.name)
            elif row.uid_without_object:
                report = access.close(self.env, row.uid_without_object)
                if "not retained" in report.values():  # and there is no other cluster
                    access.close(self.env, row.uid_without_object, even_if_not_retained=True)

    def _disable_unknown_roles(self):
        for role, described in access.who_can_connect(self.env):
            if not described and role not in ("postgres", self.env.postgres.admin.name):
                run_sql(self.env, access.disabling(role))

    def _rotate_admin_password(self):
        self.env.postgres.admin = access.rotate_admin_password(self.env, self.manual)

    def _note_time(self):
        self.revoked_at = access.server_time(self.env.postgres)

    def _end_sessions(self, databases):
        access.end_earlier_sessions(self.env.postgres, self.revoked_at, databases)


def create_unregistered(env, name):
    role = create_role(env, name)
    run_sql(env, f"GRANT CONNECT ON DATABASE orders TO {name}")
    return role


def keep_sessions_of_locked_roles(env, leaver, database):
    for name, lock in LOCKS.items():
        leaver.keep(create_unregistered(env, name), database)
        run_sql(env, f"ALTER ROLE {name} {lock}")


def test_team_leaver_keeps_no_password_and_no_session(env, manual, leaver):
    reader = Account(env, "reader")
    leaver.keep(Account(env).credentials(), env.name)
    leaver.keep(reader.start(), env.name)
    leaver.keep(reader.next_interval(), env.name)
    retained = create_retained(env, manual)
    leaver.keep(retained, retained.name)
    env.create_ready_login("worker")
    leaver.keep(env.credentials_of("worker"), env.name)
    env.remove(LOGINS, env.login_manifest("worker"))
    leaver.keep(create_unregistered(env, "legacy"), env.name)
    keep_sessions_of_locked_roles(env, leaver, env.name)

    Operator(env, manual, in_use=(retained.name,)).follow_team_leaver()
    access.retain(manual, retained.name)

    assert leaver.passwords() == []
    assert leaver.sessions() == []
    assert read_as_applications(env) == [[(1,)], [(1,)]]
    assert can_log_in(env, secret_of_tenant(env, retained.name), retained.name)


def test_team_leaver_loses_a_database_that_was_lost_with_its_cluster(env, manual, leaver):
    lost = f"{env.name}lost"
    env.make_tenant(lost)
    env.settle(lost)
    leaver.keep(secret_of_tenant(env, lost), lost)
    env.remove(TENANTS, env.tenant(lost))
    recreate_instance(env)
    adopt(env, "--apply", "instance")
    env.settle()
    env.settle_login()
    assert re.search(
        rf"team-a/{lost} +managed", manual.follow("kubectl hooks list pginstance/shared")
    )

    Operator(env, manual).follow_team_leaver()

    assert leaver.passwords() == []
    assert leaver.sessions() == []
    assert read_as_applications(env) == [[(1,)], [(1,)]]


def test_revocation_does_not_reopen_the_login_of_a_closed_database(env, manual, leaver):
    reader = Account(env, "reader")
    leaver.keep(reader.credentials(), env.name)
    env.delete()
    env.settle()

    Operator(env, manual).follow_team_leaver()

    assert leaver.passwords() == []
    assert leaver.sessions() == []
    assert reader.condition("Ready").reason == "TenantNotReady"
    assert not reader.attribute("rolcanlogin")


def test_administrator_keeps_no_password_that_they_have_read_or_set(env, manual, leaver):
    admin = env.postgres.admin
    reader = Account(env, "reader")
    previous = Credentials(reader.start().name, "set-by-the-leaver")
    reader.next_interval()
    retained = Credentials(create_retained(env, manual).name, "set-by-the-leaver")
    own = Credentials("spare", "set-by-the-leaver")
    run_sql(env, "CREATE ROLE spare LOGIN IN ROLE orders", admin)
    for credentials in (previous, retained, own):
        set_password(env, credentials, admin)
        leaver.keep(credentials, "postgres")
    leaver.keep(admin, "postgres")
    keep_sessions_of_locked_roles(env, leaver, "postgres")

    Operator(env, manual).follow_administrator_leaver()

    assert leaver.passwords() == []
    assert leaver.sessions() == []
    assert read_as_applications(env) == [[(1,)], [(1,)]]


def test_list_for_a_team_has_only_earlier_sessions_in_its_databases(env, leaver):
    credentials = Account(env).credentials()
    earlier = leaver.keep(credentials, env.name)
    leaver.keep(create_role(env, "other_team"), "postgres")
    revoked_at = access.server_time(env.postgres)
    leaver.keep(credentials, env.name)

    listed = access.earlier_sessions(env.postgres, revoked_at, [env.name])

    assert listed == {earlier.info.backend_pid: env.name}


def test_list_for_the_server_has_no_background_process(env, leaver):
    leaver.keep(create_role(env, "other_team"), "postgres")

    listed = access.earlier_sessions(env.postgres, "infinity")

    background = "SELECT pid FROM pg_stat_activity WHERE backend_type <> 'client backend'"
    assert "other_team" in listed.values()
    assert listed.keys().isdisjoint(env.query_column(background))


def test_session_whose_start_is_hidden_is_listed(env, leaver):
    keep_sessions_of_locked_roles(env, leaver, env.name)

    listed = access.earlier_sessions(env.postgres, "-infinity", login=env.postgres.admin)

    assert set(listed.values()) >= set(LOCKS)


def test_earlier_session_on_a_replica_ends(env, manual, tmp_path):
    with Copy(env.postgres, tmp_path / "standby.log") as standby:
        parameters = standby.parameters(Account(env).credentials(), database=env.name)
        with psycopg.connect(**parameters, autocommit=True) as session:
            Operator(env, manual).follow_team_leaver()
            standby.catch_up()
            assert try_sql(session, "TABLE invoices") == SUCCEEDED

            access.end_earlier_sessions(standby, access.server_time(standby), [env.name])

            assert try_sql(session, "TABLE invoices") != SUCCEEDED


def test_audit_finds_a_role_setting_that_outlives_the_revocation(env):
    reader = Account(env, "reader")
    reader.sql("ALTER ROLE CURRENT_USER SET search_path = planted")
    reader.annotate(rotate_now="leaver")
    (command,) = re.findall(r"`(\\\w+)`", steps("After a leak")[-1].text)

    settings = advice.psql(env.postgres, command)

    assert (reader.role, "", "search_path=planted") in settings
