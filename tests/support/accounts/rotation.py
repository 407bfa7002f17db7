"""A Tenant or a login whose credential rotates, as its application sees it."""

import base64

import psycopg

from hooks.shared import manifests
from hooks_demo.servers.postgres import Credentials
from metalocal.cluster.kinds import SECRET
from tests.support.accounts.controller import LOGINS, NAMESPACE, TENANTS
from tests.support.results import Status

INTERVAL = 30 * 86400


class Account:
    def __init__(self, env, login=""):
        self.env = env
        self.name, self.kind = (login, LOGINS) if login else (env.name, TENANTS)
        self.role = self.manifest()["status"]["loginRole"]

    def manifest(self):
        return self.env.get(self.kind, self.name, NAMESPACE)

    def condition(self, type_="CredentialRotated"):
        found = manifests.condition(self.manifest(), type_)
        return Status(found.get("reason"), found.get("message"))

    def credentials(self):
        """Return the username and password in the Secret."""
        name = self.manifest()["status"]["credential"]["secretRef"]["name"]
        data = self.env.get(SECRET, name, NAMESPACE)["data"]
        return Credentials(
            *(base64.b64decode(data[key]).decode() for key in ("username", "password"))
        )

    def works(self, credentials):
        try:
            return self.sql("SELECT current_user", credentials) == [(self.role,)]
        except psycopg.OperationalError:
            return False

    def sql(self, statement, credentials=None):
        login = credentials or self.credentials()
        return self.env.postgres.sql(statement, database=self.env.name, login=login)

    def reconcile(self):
        """Sync until a sync is idle or changes nothing, and return the Secret's credentials."""
        before = None
        for _ in range(8):
            response = self.env.sync(self.name, kind=self.kind)
            self.env.project()
            if response == before:
                break
            before = response
        return self.credentials()

    def annotate(self, **options):
        self.env.annotate(self.name, kind=self.kind, **options)
        return self.reconcile()

    def next_interval(self):
        self.env.wait(INTERVAL)
        return self.reconcile()

    def start(self):
        """Turn rotation on, and attempt the first rotation."""
        self.env.wait(INTERVAL + 3600)  # the age of the first credential is by OpenBao's clock
        return self.annotate(rotate_every="30d")

    def rotate_twice(self):
        """Retire the original role, and return the current credentials."""
        self.start()
        return self.next_interval()

    def attribute(self, expression, role=""):
        """Evaluate an expression on the row of the original role, or another, in pg_authid."""
        query = f"SELECT {expression} FROM pg_authid WHERE rolname = %s"  # noqa: S608
        return self.env.query_column(query, role or self.role)[0]

    def handled_token(self):
        return self.manifest()["status"].get("lastHandledRotateNow")

    def roles(self):
        query = "SELECT rolname FROM pg_roles WHERE rolname ~ %s ORDER BY 1"
        return self.env.query_column(query, f"^{self.role}(_[ab])?$")


def assert_lifecycle(account):
    """Rotate three times, revoke, turn rotation off, and turn it on again."""
    role = account.role
    history = [account.credentials(), account.start()]
    for _ in range(2):
        history.append(account.next_interval())
        assert [account.works(each) for each in history[-3:]] == [False, True, True]
    assert [each.name for each in history] == [role, f"{role}_a", f"{role}_b", f"{role}_a"]
    assert account.condition().reason == "OnSchedule"
    assert account.condition().message == "the credential is rotated every 30d"

    revoked = account.annotate(rotate_now="leak")
    assert [account.works(each) for each in (*history, revoked)] == [False] * 4 + [True]

    last = account.annotate(rotate_every=None, rotate_now=None)
    assert last.name == role
    assert account.works(last)
    assert account.works(revoked)
    published = account.next_interval()
    assert published == last
    assert account.roles() == [role]
    assert account.condition().reason is None
    assert account.condition().message is None
    published = account.start()
    assert published.name == f"{role}_a"
    assert account.condition("Ready").reason == "Ready"


def assert_lifecycle_of_both_kinds(env):
    """The login is provisioned and deleted while its owner's original role is retired."""
    owner = Account(env)
    assert_lifecycle(owner)
    owner.next_interval()
    owner.sql("CREATE TABLE public.before AS SELECT 1")
    env.create_ready_login()
    reader = Account(env, "reader")
    assert_lifecycle(reader)
    owner.sql("CREATE TABLE public.after AS SELECT 2")
    assert reader.sql("TABLE before UNION ALL TABLE after") == [(1,), (2,)]
    owners = "SELECT DISTINCT tableowner FROM pg_tables WHERE schemaname = 'public'"
    assert owner.sql(owners) == [(env.name,)]
    env.delete_login()
    env.delete()
    env.settle()
    assert env.is_deleted()
    assert owner.roles() == []
    assert reader.roles() == []


def attempt_blocked_rotation(account):
    """Attempt a first rotation that must leave the credential alone, and return its message."""
    before = account.credentials()
    published = account.start()
    assert published == before
    assert account.works(before)
    assert account.condition().reason == "RotationOverdue"
    assert account.env.reason() == "Ready"
    return account.condition().message
