"""Every remediation in a condition message or the manual resolves its problem.

Each case causes a problem on real servers, waits for its message, and runs the advice verbatim.
"""

import json
import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from types import MappingProxyType

import psycopg
import pytest
from psycopg.conninfo import make_conninfo

from hooks.shared import manifests
from hooks.tenant.adopt import adopt
from hooks_demo.external_secrets import EXTERNAL_SECRET
from hooks_demo.servers.postgres import HBA, Credentials
from metalocal.cluster.kinds import SECRET, ApiKind
from tests.support.accounts.adoption import (
    recreate_database_and_role,
    recreate_instance,
    swap_database,
)
from tests.support.accounts.controller import BASE, INSTANCES, NAMESPACE, TENANTS
from tests.support.accounts.environment import TenantEnvironment
from tests.support.builders import merged
from tests.support.docs.advice import advised, commands_in, follow, psql
from tests.support.docs.examples import metadata_commands
from tests.support.docs.manual import Manual
from tests.support.docs.pages import (
    DOCS,
    SHARED_SERVERS,
    commands,
    page_with_heading,
    section,
    sql_blocks,
)
from tests.support.postgres.sqlstates import (
    DENIED,
    DEPENDENT_OBJECTS_STILL_EXIST,
    INVALID_AUTHORIZATION,
    TOO_MANY_CONNECTIONS,
    UNDEFINED_FILE,
)
from tests.support.server.process import until

_STATEMENT = re.compile(
    r"(?:[Ii]n database '(\w+)', as role '\w+', )?[Rr]un ((?:ALTER|CREATE|DROP|GRANT|REVOKE) .*)"
)


class Administrator(Manual):
    """An administrator who runs the advice in messages; SQL runs as the superuser."""

    env: TenantEnvironment

    def follow_advice(self) -> None:
        """Follow the advice of up to three consecutive messages."""
        for _ in range(3):
            if self.env.is_deleted() or self.env.reason() == "Ready":
                return
            self.run_advice(self.env.ready()["message"])
            self.env.settle()

    def run_advice(self, message: str) -> None:
        """Run a message's command and statement; "..." stands for the name that it quotes."""
        for command in re.findall(r"kubectl .*? --apply [\w,]+", message):
            self.follow(command)
        if advised(message):
            follow(self.env.postgres, message)
        elif found := _STATEMENT.search(message):
            named = re.search(r"(?:role|database) '(\w+)'", message)
            inside = found[1]
            statement = found[2].replace("...", f'"{named[1]}"' if named else "")
            self.env.postgres.sql(statement.encode(), database=inside or "postgres")

    def approve_adoption(self) -> None:
        """Run `hooks adopt`, and approve the steps that it lists."""
        preview, do = commands("Adopt a database")
        self.follow(preview)
        words = ",".join(line.split(": ")[1] for line in self.output)
        self.follow(do.replace("--apply retained", f"--apply {words}"))

    def follow_runbook(
        self, title: str, placeholders: Mapping[str, str] = MappingProxyType({})
    ) -> None:
        """Run the statements in the text of a section of Troubleshooting."""
        remedy = section(page_with_heading(title), title)
        self.placeholders = {"hooks_admin": "sandbox_tenants", **placeholders}
        for statement in re.findall(r"`((?:ALTER|GRANT) .*?)`", remedy):
            self.env.postgres.sql(self._substitute(statement).encode())

    def next_commands(self, kind: str, target: str) -> list[str]:
        """Return the next commands that `hooks why` suggests."""
        return list(json.loads(self._hooks(["why", kind, target, "-o", "json"]))["next"])

    def restore_ownership(self) -> None:
        """Restore the credential's ownership metadata, as documented."""
        self.placeholders = {
            "TENANT_UID": manifests.uid(self.env.tenant()),
            "INSTANCE_UID": manifests.uid(self.env.get(INSTANCES, "shared")),
        }
        self.follow(*commands("Ownership metadata"))

    def run_in_database(self, block: str) -> None:
        """Run SQL in psql, as the superuser in the Tenant's database."""
        psql(self.env.postgres, block, self.env.name)


@dataclass(frozen=True)
class Case:
    """A problem and its remediation.

    Attributes:
        message: part of the message.
        cause: causes the problem for a Ready Tenant.
        remediation: by default, the advice in the message.
    """

    message: str
    cause: Callable[[TenantEnvironment], object]
    remediation: Callable[[Administrator], object] = Administrator.follow_advice


def case_id(case: object) -> str:
    return case.message if isinstance(case, Case) else ""


def sync_until_reported(env: TenantEnvironment, words: str) -> bool:
    """Sync until the message contains this text; a blocked DROP DATABASE takes 5 s per sync."""
    for _ in range(8):
        env.sync()
        env.project()
        if words in env.ready()["message"]:
            return True
    return False


@pytest.fixture
def administrator(env: TenantEnvironment) -> Iterator[Administrator]:
    (env.directory / ".vault-token").write_text(env.openbao.root_token)
    yield Administrator(env, env.directory)
    env.make_instance()


# Causes and remediations


def creates(name: str = "{}", **spec: object) -> Callable[[TenantEnvironment], None]:
    """Return a step that replaces the Tenant with one that has this spec."""

    def create(env: TenantEnvironment) -> None:
        env.delete()
        env.settle()
        env.name = name.format(env.name)
        env.make_tenant(**{"deletionPolicy": "Delete", **spec})

    return create


def edits(**spec: object) -> Callable[[Administrator | TenantEnvironment], None]:
    """Return a step that edits the spec; {} is the Tenant's name as a PostgreSQL identifier."""

    def edit(who: Administrator | TenantEnvironment) -> None:
        env = who.env if isinstance(who, Administrator) else who
        name = env.name.replace("-", "_")
        filled = {
            key: value.format(name) if isinstance(value, str) else value
            for key, value in spec.items()
        }
        env.edit(**filled)

    return edit


def runs(*statements: str) -> Callable[[Administrator | TenantEnvironment], None]:
    """Return a step that runs statements as the superuser."""

    def run(who: Administrator | TenantEnvironment) -> None:
        (who.env if isinstance(who, Administrator) else who).as_superuser(*statements)

    return run


def reads(title: str, block: int = 0) -> Callable[[Administrator], object]:
    """Return a step that runs a command block of a documentation section."""
    return lambda administrator: administrator.follow(commands(title)[block])


def retain(env: TenantEnvironment, **spec: object) -> None:
    """Delete the Tenant and keep its database, then create one."""
    env.edit(deletionPolicy="Retain")
    env.delete()
    env.settle()
    env.project()
    env.make_tenant(**spec)


def retain_and_drop(env: TenantEnvironment) -> None:
    retain(env)
    env.as_superuser("DROP DATABASE {me}")


def move(env: TenantEnvironment) -> None:
    """Replace the Tenant with one of another name, for the same database and role."""
    before = env.name
    env.edit(deletionPolicy="Retain")
    env.delete()
    env.settle()
    env.name = f"moved_{before}".replace("_", "-")
    env.make_tenant(database=before, loginRole=before)


def close_the_instance(env: TenantEnvironment) -> None:
    note = {"database.ddupan.top/allowed-namespaces": "nobody"}
    shared = env.get(INSTANCES, "shared")
    env.cluster.replace(merged(shared, {"metadata": {"annotations": note}}))
    creates()(env)


def recreate_without_finalizing(env: TenantEnvironment) -> None:
    """Delete the Tenant without finalizing it, and recreate it."""
    env.remove(TENANTS, env.tenant())
    env.project()
    env.make_tenant()


def upgrade_past_an_extension(env: TenantEnvironment) -> None:
    """Simulate pg_upgrade to 17, which has no adminpack: only the spec and the row name it."""
    env.query_column(
        "UPDATE tenant_registry.tenant SET extensions = '{adminpack}' WHERE name = %s RETURNING 1",
        env.name,
    )
    env.edit(extensions=["adminpack"])


def lock_everybody_out(env: TenantEnvironment) -> None:
    env.as_owner("ALTER DATABASE {me} SET local_preload_libraries = 'nonesuch'")


def change_the_admin(env: TenantEnvironment) -> None:
    """Switch to another admin role, which has privileges on the registry."""
    login = Credentials(f"successor_{env.name}", "a-password")
    env.as_superuser(
        f"CREATE ROLE {login.name} LOGIN CREATEDB CREATEROLE PASSWORD '{login.password}'",
        f"GRANT USAGE, CREATE ON SCHEMA tenant_registry TO {login.name}",
        f"GRANT ALL ON ALL TABLES IN SCHEMA tenant_registry TO {login.name}",
    )
    env.make_instance(login=login)


def hand_over(admin: Administrator) -> None:
    """Run the statement that the Instance shows."""
    admin.env.sync_instance()
    ready = manifests.condition(admin.env.get(INSTANCES, "shared"), "Ready")
    statement = ready["message"].partition(" run ")[2]
    new = f"successor_{admin.env.name}"
    admin.env.postgres.sql(statement.replace("<admin role>", new).encode())


def interrupt_a_drop(env: TenantEnvironment) -> None:
    mark = "UPDATE pg_database SET datconnlimit = -2 WHERE datname = %s RETURNING 1"
    assert env.query_column(mark, env.name) == [1]


def lose_the_row(env: TenantEnvironment) -> None:
    env.query_column("DELETE FROM tenant_registry.tenant WHERE name = %s RETURNING 1", env.name)


def lose_row_and_status(env: TenantEnvironment) -> None:
    lose_the_row(env)
    env.lose_status()


def occupy_the_path(env: TenantEnvironment) -> None:
    creates()(env)
    env.put(username="theirs", password="theirs")


def mark_as_anothers(env: TenantEnvironment, mark: str = "tenant-uid") -> None:
    credential = env.credential()
    assert credential is not None
    env.set_ownership(**{**credential.owner, mark: "somebody-else"})


def occupy(kind: ApiKind) -> Callable[[TenantEnvironment], None]:
    """Return a step that creates an unmanaged object with the name that the Tenant needs."""

    def create(env: TenantEnvironment) -> None:
        creates()(env)
        env.cluster.create(
            {
                "apiVersion": kind.api_version,
                "kind": kind.kind,
                "metadata": {"name": env.target, "namespace": NAMESPACE},
                **({} if kind == SECRET else {"spec": {"secretStoreRef": {"name": "theirs"}}}),
            }
        )

    return create


def removes(kind: ApiKind) -> Callable[[Administrator], None]:
    return lambda admin: admin.env.cluster.delete(kind, NAMESPACE, admin.env.target)


def give_secret_another_owner(env: TenantEnvironment) -> None:
    """Give the Secret another controller."""
    other = env.get(INSTANCES, "shared")
    named = {"name": "shared", "uid": manifests.uid(other), "controller": True}
    owner = {"apiVersion": other["apiVersion"], "kind": other["kind"], **named}
    taken = {"metadata": {"ownerReferences": [owner]}}
    env.cluster.replace(merged(env.get(SECRET, env.target, NAMESPACE), taken))


DROPPED = section(DOCS / "reference" / "extensions.md", "Remove an extension")

PROVISIONING_CASES = [
    # The spec
    Case(
        "create it, or correct spec.instanceRef",
        creates(instanceRef="shraed"),
        edits(instanceRef="shared"),
    ),
    Case(
        "is reserved by PostgreSQL. Choose another name",
        creates(database="postgres"),
        edits(database="{}"),
    ),
    Case(
        "this name is reserved here: choose another",
        creates(loginRole="sandbox_tenants"),
        edits(loginRole="{}"),
    ),
    Case(
        "is not a valid name for a database or role",
        creates("a-{}"),
        edits(database="{}", loginRole="{}"),
    ),
    Case(
        "cannot be installed on this server: remove it",
        creates(extensions=["postgiss"]),
        edits(extensions=[]),
    ),
    Case(
        "cannot be installed on this server: remove it",
        upgrade_past_an_extension,
        edits(extensions=[]),
    ),
    Case(
        "PG_TRGM is called pg_trgm on this server: correct it",
        creates(extensions=["PG_TRGM"]),
        edits(extensions=["pg_trgm"]),
    ),
    Case(
        "does not accept new Tenants from namespace",
        close_the_instance,
        lambda admin: admin.follow(metadata_commands("Set limits", SHARED_SERVERS)[0]),
    ),
    Case(
        "cannot change: set it back",
        lambda env: env.force_spec(database="another"),
        lambda admin: admin.env.force_spec(database=admin.env.name),
    ),
    Case(
        "cannot be removed",
        lambda env: (
            edits(extensions=["pg_trgm"])(env),
            env.settle(),
            edits(extensions=[])(env),
        ),
        lambda admin: admin.env.as_owner(*re.findall(r"`(DROP EXTENSION .*?)`", DROPPED)),
    ),
    # Changes by an administrator
    Case("is set to NOLOGIN", runs("ALTER ROLE {me} NOLOGIN")),
    Case("has expired", runs("ALTER ROLE {me} VALID UNTIL '2001-01-01'")),
    Case("CONNECTION LIMIT 0", runs("ALTER ROLE {me} CONNECTION LIMIT 0")),
    Case("has the disallowed attribute", runs("ALTER ROLE {me} CREATEDB BYPASSRLS")),
    Case("is a member of", runs("GRANT pg_read_server_files, pg_write_server_files TO {me}")),
    Case(
        "ALLOW_CONNECTIONS false",
        runs("ALTER DATABASE {me} ALLOW_CONNECTIONS false"),
        runs("ALTER DATABASE {me} ALLOW_CONNECTIONS true"),
    ),
    Case(
        "IS_TEMPLATE true",
        runs("ALTER DATABASE {me} IS_TEMPLATE true"),
        runs("ALTER DATABASE {me} IS_TEMPLATE false"),
    ),
    Case("was renamed to", runs("ALTER ROLE {me} RENAME TO {aside}")),
    Case("was renamed to", runs("ALTER DATABASE {me} RENAME TO {aside}")),
    Case("has another owner", runs("ALTER DATABASE {me} OWNER TO postgres")),
    Case("was dropped", runs("DROP DATABASE {me}")),
    Case("was dropped", runs("DROP DATABASE {me}", "DROP ROLE {me}")),
    Case("is not the one that was created", recreate_database_and_role),
    Case("is not the one that was created", swap_database),
    Case(
        "is invalid after an interrupted DROP DATABASE",
        interrupt_a_drop,
    ),
    Case("needs a superuser", edits(extensions=["dblink"])),
    Case(
        DENIED,
        creates(extensions=["dblink"]),
        lambda admin: admin.env.as_superuser("CREATE EXTENSION dblink", database=admin.env.name),
    ),
    Case("may not act as role", change_the_admin, hand_over),
    Case(
        UNDEFINED_FILE,
        lock_everybody_out,
        lambda admin: admin.follow_runbook("A parameter makes every connection fail"),
    ),
    # Ownership
    Case("was retained by a previous Tenant of this name", retain),
    Case("was retained by a previous Tenant of this name, and dropped since", retain_and_drop),
    Case(
        "is registered for a previous Tenant of this name",
        recreate_without_finalizing,
        Administrator.approve_adoption,
    ),
    Case("is registered for", move),
    Case("belongs to a previous PostgreSQLInstance", recreate_instance),
    Case(
        "was created for another PostgreSQLInstance (another UID). If",
        lambda env: mark_as_anothers(env, "instance-uid"),
    ),
    Case("has no row", lose_the_row, Administrator.approve_adoption),
    Case("The server was restored or lost", lose_row_and_status, Administrator.approve_adoption),
    Case(
        "a database of this name exists",
        lambda env: (creates()(env), env.as_superuser("CREATE DATABASE {me}")),
        runs("DROP DATABASE {me}"),
    ),
    Case(
        "a role of this name exists",
        lambda env: (creates()(env), env.as_superuser("CREATE ROLE {me}")),
        runs("DROP ROLE {me}"),
    ),
    # The credential
    Case(
        "was not found. If you can, restore it in OpenBao",
        lambda env: env.services().credentials.destroy(env.path),
    ),
    Case(
        "was deleted or destroyed",
        lambda env: env.kv.delete_latest_version_of_secret(env.path, mount_point="secret"),
        reads("Restore a credential", 1),
    ),
    Case("was overwritten", lambda env: env.put(a="b"), reads("Restore a credential", 2)),
    Case("has another owner", mark_as_anothers, Administrator.restore_ownership),
    Case("has another owner", occupy_the_path, reads("Free a path")),
    Case(
        "restore the previous OPENBAO_BASE_PATH",
        lambda env: env.set_base_path("elsewhere"),
        lambda admin: admin.env.set_base_path(BASE),
    ),
    # Kubernetes objects
    Case(
        "exists and is not controlled by",
        occupy(EXTERNAL_SECRET),
        removes(EXTERNAL_SECRET),
    ),
    Case("exists and was not projected for", occupy(SECRET), removes(SECRET)),
    Case("is not controlled by", give_secret_another_owner, removes(SECRET)),
]


@pytest.mark.exhaustive
@pytest.mark.parametrize("case", PROVISIONING_CASES, ids=case_id)
def test_remediation_makes_tenant_ready(
    env: TenantEnvironment, administrator: Administrator, case: Case
) -> None:
    env.create_ready_tenant()
    case.cause(env)
    is_reported = sync_until_reported(env, case.message)
    assert is_reported
    if env.reason() == "Conflict":  # `hooks why` leads to this command
        shown = adopt(env.services(), env.config, (NAMESPACE, env.name), frozenset())
        assert shown.steps or shown.problems
    case.remediation(administrator)
    env.settle()
    assert env.status().reason == "Ready"


# The server


HBA_ERRORS = {"reject": INVALID_AUTHORIZATION, "trust": "does not ask for a SCRAM password"}


@pytest.mark.exhaustive
@pytest.mark.parametrize(("method", "expected"), HBA_ERRORS.items())
def test_documented_hba_lines_admit_tenant(
    env: TenantEnvironment, method: str, expected: str
) -> None:
    env.create_ready_tenant()
    admin, *others = env.documented_hba_rules()[0]
    try:
        env.set_hba_rules(admin, f"host all all 127.0.0.1/32 {method}")
        is_reported = sync_until_reported(env, expected)
        assert is_reported
        env.set_hba_rules(admin, *others)
        env.settle()
        assert env.status().reason == "Ready"
        env.reset()
        env.create_ready_tenant()
    finally:
        env.set_hba_rules(*HBA)


def connect(env: TenantEnvironment, sessions: ExitStack) -> None:
    """Open connections as an application until the server refuses one."""
    with suppress(psycopg.OperationalError):
        while True:
            sessions.enter_context(env.session(env.owner_credentials()))


@pytest.mark.exhaustive
def test_remediation_for_full_server_restores_controller_access(
    env: TenantEnvironment, administrator: Administrator
) -> None:
    env.create_ready_tenant()
    try:
        env.as_superuser("ALTER SYSTEM SET max_connections = 12")
        env.postgres.restart()
        with ExitStack() as application:
            connect(env, application)
            is_reported = sync_until_reported(env, TOO_MANY_CONNECTIONS)
            assert is_reported
            env.sync_instance()
            # Another admin Secret would be of no use.
            entry = "docs/reference/reasons.md#dependencyunavailable"
            describe = "kubectl describe pginstance shared"
            suggested = administrator.next_commands("pginstance", "shared")
            assert suggested == [describe, entry]
        env.as_superuser("ALTER SYSTEM SET reserved_connections = 3")
        env.postgres.restart()
        administrator.follow_runbook("Reserve connections for the controller")
        env.as_superuser("ALTER ROLE {me} CONNECTION LIMIT 4")
        with ExitStack() as application:
            connect(env, application)
            env.sync_instance()
            env.settle()
            assert env.status().reason == "Ready"
    finally:
        env.as_superuser("ALTER SYSTEM RESET ALL")
        env.postgres.restart()


# Deletion


def superuser_session(env: TenantEnvironment) -> psycopg.Connection:
    """Open a superuser session in the Tenant's database."""
    parameters = env.postgres.parameters(env.postgres.superuser, database=env.name)
    return psycopg.connect(make_conninfo(**parameters))


def prepare(env: TenantEnvironment) -> None:
    with env.session(env.owner_credentials()) as session:
        for statement in ("BEGIN", "CREATE TABLE held ()", "PREPARE TRANSACTION 'held'"):
            session.execute(statement.encode())


def subscribe(env: TenantEnvironment) -> None:
    options = "CONNECTION 'host=nowhere.invalid' PUBLICATION news WITH (connect = false)"
    env.as_superuser(f"CREATE SUBSCRIPTION feed {options}", database=env.name)


def read_a_slot(env: TenantEnvironment) -> None:
    """Subscribe another database to a publication of the Tenant's database."""
    env.as_superuser("CREATE PUBLICATION news", database=env.name)
    slot = "SELECT pg_create_logical_replication_slot(%s, 'pgoutput')"
    env.query_column(slot, env.name, database=env.name)
    superuser = env.postgres.superuser
    options = (
        f"host=127.0.0.1 port={env.postgres.port} user={superuser.name}"
        f" password={superuser.password} dbname={env.name}"
    )
    with_slot = f"WITH (create_slot = false, copy_data = false, slot_name = {env.name})"
    env.as_superuser(
        f"CREATE SUBSCRIPTION reader CONNECTION '{options}' PUBLICATION news {with_slot}"
    )
    read = "SELECT 1 FROM pg_replication_slots WHERE slot_name = %s AND active"
    until(lambda: bool(env.query_column(read, env.name)))


def stop_reading(admin: Administrator) -> None:
    admin.env.as_superuser("ALTER SUBSCRIPTION reader DISABLE")
    read = "SELECT 1 FROM pg_replication_slots WHERE slot_name = %s AND active"
    until(lambda: not admin.env.query_column(read, admin.env.name))
    # The next test may have a subscription of this name.
    admin.env.as_superuser("ALTER SUBSCRIPTION reader SET (slot_name = NONE)")
    admin.env.as_superuser("DROP SUBSCRIPTION reader")


def make_again(env: TenantEnvironment) -> None:
    env.as_superuser("DROP DATABASE {me}", "CREATE DATABASE {me}")


def swap_and_adopt(env: TenantEnvironment) -> None:
    """Adopt the copy; the role still owns the previous database."""
    swap_database(env)
    adopt(env.services(), env.config, (NAMESPACE, env.name), frozenset({"restored"}))
    env.settle()


def give_away(env: TenantEnvironment) -> None:
    """Give the database to the superuser, with a table that the Tenant still owns."""
    env.as_owner("CREATE TABLE kept ()")
    env.as_superuser("ALTER DATABASE {me} OWNER TO postgres")


def chooses(*wishes: str) -> Callable[[Administrator], None]:
    """Return a step that runs, from each message in turn, the statements with this prefix."""

    def choose(admin: Administrator) -> None:
        for wish in wishes:
            message = admin.env.ready()["message"]
            (statements,) = (each for each in commands_in(message) if re.match(wish, each))
            psql(admin.env.postgres, statements, *(name for name, _ in advised(message)))
            admin.env.settle()

    return choose


def create_the_instance(admin: Administrator) -> None:
    admin.env.make_instance()
    admin.env.settle()
    admin.follow_advice()


def keep_the_external_secret(env: TenantEnvironment) -> None:
    kept = {"metadata": {"finalizers": ["example.com/kept"]}}
    env.cluster.replace(merged(env.child(), kept))


def take_the_finalizer_away(admin: Administrator) -> None:
    admin.env.cluster.replace(merged(admin.env.child(), {"metadata": {"finalizers": []}}))


DELETION_CASES = [
    Case("may not act as role", change_the_admin, hand_over),
    Case("has a session there", superuser_session),
    Case(
        "a transaction is prepared in it",
        prepare,
        lambda admin: admin.run_in_database(sql_blocks("What keeps a database")[0]),
    ),
    Case(
        "it has a subscription",
        subscribe,
        lambda admin: admin.run_in_database(sql_blocks("What keeps a database")[1]),
    ),
    Case("is being read (55006). Stop the reader", read_a_slot, stop_reading),
    Case(
        DEPENDENT_OBJECTS_STILL_EXIST,
        lambda env: env.as_superuser("CREATE TABLE theirs ()", "ALTER TABLE theirs OWNER TO {me}"),
    ),
    Case(
        "was renamed to",
        runs("ALTER DATABASE {me} RENAME TO {aside}"),
        runs("ALTER DATABASE {aside} RENAME TO {me}"),
    ),
    Case(
        "was renamed to",
        runs("ALTER DATABASE {me} RENAME TO {aside}"),
        runs("DROP DATABASE {aside}"),
    ),
    Case(
        "was renamed to",
        swap_database,
        lambda admin: (
            admin.env.as_superuser("DROP DATABASE {aside}"),
            sync_until_reported(admin.env, "is not the one that was created"),
            admin.env.as_superuser("DROP DATABASE {me}"),
        ),
    ),
    Case("it owns database", swap_and_adopt, chooses("DROP DATABASE")),
    Case("it owns database", swap_and_adopt, chooses("CREATE ROLE")),
    Case("has another owner", give_away, chooses("DROP DATABASE")),
    Case("is not the one that was created", make_again, runs("DROP DATABASE {me}")),
    Case(
        "does not exist, so nothing can be dropped",
        TenantEnvironment.remove_instance,
        edits(deletionPolicy="Retain"),
    ),
    Case(
        "does not exist, so nothing can be dropped",
        TenantEnvironment.remove_instance,
        create_the_instance,
    ),
    Case("belongs to a previous PostgreSQLInstance", recreate_instance),
    Case(
        "has another owner: nothing was deleted", mark_as_anothers, Administrator.restore_ownership
    ),
    Case(
        "has another owner: nothing was deleted",
        mark_as_anothers,
        reads("Free a path"),
    ),
    Case("has no row for it. Its database cannot be verified", lose_the_row, reads("Free a path")),
    Case("waiting for ExternalSecret", keep_the_external_secret, take_the_finalizer_away),
]


@pytest.mark.exhaustive
@pytest.mark.parametrize("case", DELETION_CASES, ids=case_id)
def test_remediation_completes_deletion(
    env: TenantEnvironment, administrator: Administrator, case: Case
) -> None:
    env.create_ready_tenant()
    left = case.cause(env)
    env.delete()
    is_reported = sync_until_reported(env, case.message)
    assert is_reported
    case.remediation(administrator)
    env.settle()
    assert env.is_deleted()
    if isinstance(left, psycopg.Connection):
        left.close()


def test_reassigned_database_survives_deletion_with_its_tables(
    env: TenantEnvironment, administrator: Administrator
) -> None:
    env.create_ready_tenant()
    give_away(env)
    env.delete()
    is_reported = sync_until_reported(env, "has another owner, and is not dropped")
    assert is_reported
    target = f"{NAMESPACE}/{env.name}"
    show = f"kubectl -n {NAMESPACE} describe pgtenant {env.name}"
    suggested = administrator.next_commands("pgtenant", target)
    assert suggested[0] == show
    chooses('ALTER DATABASE "\\w+" RENAME TO', "BEGIN")(administrator)
    tables = "SELECT tablename FROM pg_tables WHERE schemaname = 'public'"
    assert env.is_deleted()
    assert env.query_column(tables, database=f"{env.name}_kept") == ["kept"]


@pytest.mark.exhaustive
def test_reassigned_database_with_the_longest_name_can_be_kept(env, administrator):
    database = env.name.ljust(63, "x")
    env.create_ready_tenant(database=database)
    env.as_superuser(f"ALTER DATABASE {database} OWNER TO postgres")
    oid = env.query_column("SELECT oid FROM pg_database WHERE datname = %s", database)
    env.delete()
    sync_until_reported(env, "has another owner, and is not dropped")

    chooses('ALTER DATABASE "\\w+" RENAME TO')(administrator)

    (renamed,) = env.query_column("SELECT datname FROM pg_database WHERE oid = %s", *oid)
    assert renamed.endswith("_kept")
