"""How an administrator vouches for what no proof covers.

The program takes nothing over by itself, since a name proves nothing. `hooks adopt` looks at a
Tenant under its lock, as a sync does, and says what stands between it and its database, with a word
for each step. With `--apply` it takes the steps that are named; the next sync does the rest.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from functools import partial
from typing import Literal, get_args

from hooks.account.credential import generate
from hooks.account.facts import AccountFacts, Instance, intent
from hooks.account.gates import evaluate
from hooks.account.session import connect
from hooks.account.spec import AccountSpec, Config
from hooks.clients import INSTANCES, LOGINS, TENANTS, Credential, Row, Services, Snapshot
from hooks.clients.instances import InstanceSession
from hooks.clients.postgres.admin import Accounts
from hooks.clients.postgres.rows import Rows
from hooks.core import manifests
from hooks.core.decision import Stuck
from hooks.core.errors import EffectError, Misconfigured, Unavailable
from hooks.core.manifests import Manifest
from hooks.tenant import facts, status
from hooks.tenant.facts import TenantFacts
from hooks.tenant.gates import PRESENT
from hooks.tenant.ownership import has_credential_of_another_instance, retained_row
from hooks.tenant.spec import TENANT, parse

Word = Literal["retained", "moved", "restored", "instance", "credential", "lost"]
WORDS: tuple[Word, ...] = get_args(Word)


@dataclass(frozen=True, slots=True)
class Step:
    """One thing that an administrator has to accept."""

    word: Word
    says: str


@dataclass(frozen=True, slots=True)
class Plan:
    """What an adoption would do.

    Attributes:
        problems: what has to be mended first; then nothing is done.
        steps: what has to be accepted; none when the Tenant is as it was recorded.
        row: the registry row as it will be.
        former: the row that is there now; None for none.
        logins: the roles of its PostgreSQLLogins that are not the recorded ones any more.
    """

    problems: tuple[str, ...]
    steps: tuple[Step, ...] = ()
    row: Row | None = None
    former: Row | None = None
    logins: tuple[str, ...] = ()
    slots: tuple[tuple[Accounts[Rows], Row, dict[str, int]], ...] = ()

    def takes(self, *words: Word) -> bool:
        """Say whether one of these steps is needed."""
        return any(step.word in words for step in self.steps)


def plan(tenant: TenantFacts, living: frozenset[str]) -> Plan:
    """Decide; pure.

    Args:
        tenant: what a sync sees.
        living: the UIDs of all PostgreSQLInstances that are there.
    """
    seen = tenant.observation
    credential = seen.credential if isinstance(seen, AccountFacts) else None
    for read in (tenant.instance, seen, credential):
        if isinstance(read, EffectError):
            return Plan((str(read),))
    if not isinstance(seen, AccountFacts) or seen.instance.deleting:
        name = tenant.spec.account.instance
        return Plan((f"PostgreSQLInstance {name} is not Ready: see its status",))
    instance, server = seen.instance, seen.server
    before = server.row or _earlier(seen.spec, server) or retained_row(seen)
    row, steps = _row(seen, instance, server, before)
    problems = tuple(_problems(seen, server, before, living))
    has_restored_slots = any(each.is_restored_slot for each in seen.members.values())
    verdict = None if problems or steps or has_restored_slots else evaluate(PRESENT, tenant).verdict
    if isinstance(verdict, Stuck):  # nothing to adopt is no answer while something is wrong
        problems = (verdict.message,)
    return Plan(problems) if problems else Plan((), steps, row, before)


def _earlier(spec: AccountSpec, server: Snapshot) -> Row | None:
    """Return the row of an earlier Tenant of this name, which is gone for certain."""
    name = spec.identity.namespace, spec.identity.name
    return next((row for row in server.conflicts if (row.namespace, row.name) == name), None)


def _row(
    seen: AccountFacts, instance: Instance, server: Snapshot, before: Row | None
) -> tuple[Row, tuple[Step, ...]]:
    wanted, role, database = intent(seen.spec, instance), server.role, server.database
    recorded = before or wanted
    name, moved = recorded.database, not seen.spec.identity.has_name_of(recorded)
    if database is None and _made_before(seen, before):
        row = wanted if moved else replace(wanted, kv_path=recorded.kv_path)
        return row, (Step("lost", f"database {name!r} is gone and is made anew, empty"),)
    row = replace(recorded, uid=wanted.uid, instance_uid=instance.uid, state="managed")
    steps: list[Step] = []
    if moved:
        row = replace(
            row,
            namespace=wanted.namespace,
            name=wanted.name,
            kv_path=wanted.kv_path,
            secret_name=wanted.secret_name,
        )
        whose = f"Tenant {recorded.namespace}/{recorded.name}"
        says = f"database {name!r} of {whose} becomes this one's, with a new password"
        steps.append(Step("moved", says))
    elif recorded.uid != wanted.uid:
        steps.append(Step("retained", f"database {name!r} of an earlier Tenant becomes this one's"))
    if recorded.instance_uid != instance.uid or has_credential_of_another_instance(seen):
        steps.append(Step("instance", f"it belongs to the new PostgreSQLInstance {instance.name}"))
    if role is not None and database is not None:
        row = replace(row, role_oid=role.oid, database_oid=database.oid, opened=True)
        if (role.oid, database.oid) != (recorded.role_oid, recorded.database_oid):
            says = f"database {name!r} as it is there now is this Tenant's{_left_behind(server)}"
            steps.append(Step("restored", says))
        if _password(seen, row) is None and not moved:
            steps.append(Step("credential", "it gets a new password"))
    return row, tuple(steps)


def _left_behind(server: Snapshot) -> str:
    """Say what the Tenant had until somebody gave its name to something else."""
    return "".join(
        f"; the {kind} that it had stays as it is, under the name {now!r}"
        for kind, now in (("database", server.renamed_database), ("role", server.renamed_role))
        if now is not None
    )


def _made_before(seen: AccountFacts, before: Row | None) -> bool:
    """Say whether there once was a database, by the registry or by the status."""
    recorded = before is not None and before.role_oid is not None
    return recorded or seen.previous.provisioned


def _password(seen: AccountFacts, row: Row) -> str | None:
    login = seen.credential.login if isinstance(seen.credential, Credential) else None
    return login.password if login is not None and login.username in row.usernames else None


def _problems(
    seen: AccountFacts, server: Snapshot, before: Row | None, living: frozenset[str]
) -> Iterator[str]:
    if before is not None:
        yield from _changed(seen, before, living)
    ours = {seen.spec.identity.uid, before.uid if before else ""}
    others = [row for row in server.conflicts if row.uid not in ours]
    if others:  # then role and database are not this Tenant's to repair
        for row in others:
            yield (
                f"database {row.database!r} or its role is registered for another Tenant: choose"
                " another name"
            )
        return
    yield from _renamed(seen.spec, server) or _catalog_problems(seen.spec, server, before)
    credential = seen.credential
    if isinstance(credential, Credential) and credential.owner.get("tenant-uid") not in ours:
        yield (
            f"OpenBao path {seen.spec.kv_path} holds a credential of somebody else: find out whose,"
            " then delete its metadata"
        )


def _changed(seen: AccountFacts, before: Row, living: frozenset[str]) -> Iterator[str]:
    spec = seen.spec
    for path, then, now in (
        ("spec.database", before.database, spec.database),
        ("spec.loginRole", before.role, spec.role),
        ("spec.instanceRef", before.instance_name, spec.instance),
    ):
        if then != now:
            yield f"{path} was {then!r}: set it back first"
    if before.state == "deleting":
        yield "its deletion has begun: let it end, or take its row out of the registry"
    if before.instance_uid != seen.instance.uid and before.instance_uid in living:
        yield "the PostgreSQLInstance that the registry names is still there"


def _renamed(spec: AccountSpec, server: Snapshot) -> list[str]:
    """Name what has another name, while nothing else has its own."""
    return [
        f"the recorded {kind} is still there, as {now!r}: run"
        f' ALTER {kind.upper()} "{now}" RENAME TO "{name}"'
        for kind, name, there, now in (
            ("role", spec.role, server.role, server.renamed_role),
            ("database", spec.database, server.database, server.renamed_database),
        )
        if there is None and now is not None
    ]


def _catalog_problems(spec: AccountSpec, server: Snapshot, before: Row | None) -> Iterator[str]:
    role, database = server.role, server.database
    if role is None or database is None:
        if role is not None and before is not None and role.oid == before.role_oid:
            return  # its owner dropped the database; the role goes too
        if role is not None or database is not None:
            missing, left = ("role", "database") if role is None else ("database", "role")
            yield f"the {missing} is not there: restore it, or drop the {left} as well"
        return
    if role.attributes:
        yield f"role {spec.role!r} has the disallowed attribute {min(role.attributes)}"
    if database.owner_oid != role.oid:
        yield (
            f"database {spec.database!r} is not owned by role {spec.role!r}: run"
            f' ALTER DATABASE "{spec.database}" OWNER TO "{spec.role}"'
        )


def adopt(
    services: Services, config: Config, target: tuple[str, str], accepted: frozenset[Word]
) -> Plan:
    """Look at a Tenant, and take the steps if all of them are accepted.

    Raises:
        EffectError: something cannot be read or written, or another call holds the lock.
    """
    namespace, name = target
    parent = services.kubernetes.get(TENANTS, name, namespace)
    if parent is None:
        return _logins_alone(services, config, target, accepted)
    spec = parse(parent, config)
    if isinstance(spec, list):
        return Plan(tuple(spec))
    with connect(TENANT, config, services) as session:
        session.instance(spec.account.instance)
        if not session.admin().try_lock(spec.account.identity.uid):
            raise Unavailable("PostgreSQL", "a sync of this Tenant is running: try again")
        seen = facts.gather(spec, status.previous(parent), session)
        living = {manifests.uid(each) for each in services.kubernetes.list(INSTANCES)}
        decided = _with_logins(
            plan(seen, frozenset(living)), (spec.account.database, namespace), session
        )
        if decided.steps and {step.word for step in decided.steps} <= accepted:
            _write(decided, seen.account, session)
        return decided


def _with_logins(decided: Plan, place: tuple[str, str], session: InstanceSession) -> Plan:
    """Return the plan with the roles of its PostgreSQLLogins that came with the database.

    Args:
        decided: the plan for the Tenant.
        place: the database, and the namespace whose logins are meant.
        session: to the server.
    """
    decided = decided if decided.problems else _with_slots(decided, place, session)
    roles = () if decided.problems else session.admin().logins.rows.restored_logins(*place)
    if not roles:
        return decided
    says = (
        f"the roles of its PostgreSQLLogins are as they are there now: {', '.join(roles)}; one that"
        " is missing is created again"
    )
    return replace(decided, steps=(*decided.steps, Step("restored", says)), logins=roles)


def _with_slots(decided: Plan, place: tuple[str, str], session: InstanceSession) -> Plan:
    """Add the rotation slots that a restore has given other OIDs."""
    admin, (database, namespace) = session.admin(), place
    rows: list[tuple[Accounts[Rows], Row]] = [(admin.tenants, decided.row)] if decided.row else []
    logins = admin.logins.rows.in_database(database)
    rows += [(admin.logins, row) for row in logins if row.namespace == namespace]
    slots = tuple((kind, row, found) for kind, row in rows if (found := kind.slots.unrecorded(row)))
    if not slots:
        return decided
    names = ", ".join(sorted(name for _, _, found in slots for name in found))
    step = Step("restored", f"credential rotation takes over the roles {names}")
    return replace(decided, steps=(*decided.steps, step), slots=slots)


def _logins_alone(
    services: Services, config: Config, target: tuple[str, str], accepted: frozenset[Word]
) -> Plan:
    """Do the same for the PostgreSQLLogins of a Tenant that is gone: they can be deleted then."""
    namespace, tenant = target
    for login in _logins(services, namespace):
        reported = login.get("status") or {}
        if login["spec"].get("tenantRef") == tenant and reported.get("database"):
            with connect(TENANT, config, services) as session:
                session.instance(str(reported.get("instance")))
                decided = _with_logins(Plan(()), (str(reported["database"]), namespace), session)
                if decided.steps and "restored" in accepted:
                    _record_slots(decided)
                    session.admin().logins.rows.adopt_logins(decided.logins)
                return decided
    raise Misconfigured("Kubernetes", f"PostgreSQLTenant {namespace}/{tenant} is not there")


def _logins(services: Services, namespace: str) -> Iterable[Manifest]:
    try:
        return services.kubernetes.labelled(LOGINS, namespace, "").values()
    except EffectError as error:
        if error.code != "404":  # the kind is not installed
            raise
        return ()


def _write(decided: Plan, seen: AccountFacts, session: InstanceSession) -> None:
    """Write OpenBao first: a row that changed hands must find its credential."""
    row, former = decided.row, decided.former
    assert row is not None  # noqa: S101  there are steps
    store, credential = session.services.credentials, seen.credential
    owner = seen.spec.identity.owner(row.instance_name, row.instance_uid)
    if isinstance(credential, Credential) and dict(credential.owner) != owner:
        store.reassign(row.kv_path, owner, was=credential.owner.get("tenant-uid", ""))
    if decided.takes("credential", "moved"):
        found = credential or store.reserve(row.kv_path, owner)
        assert isinstance(found, Credential)  # noqa: S101  a failed read is a problem, not a step
        store.store(row.kv_path, generate(row.role), after=found.version)
    if former is not None and former.kv_path != row.kv_path:
        old = store.read(former.kv_path)
        if old is not None and old.owner.get("tenant-uid") == former.uid:
            store.destroy(former.kv_path)
    if decided.takes("lost") and former is not None and former.role_oid is not None:
        # Who is a member of it could enter the new database while it is prepared.
        session.admin().tenants.roles.drop_role(row.role, oid=former.role_oid)
    if decided.logins:
        session.admin().logins.rows.adopt_logins(decided.logins)
    session.admin().logins.roles.forbid_logins_elsewhere(row.database, row.namespace)
    if former is not None and decided.takes("moved"):
        row = _without_old_passwords(row, former, session)
    session.admin().tenants.rows.adopt(row, former=former.uid if former else "")
    _record_slots(decided)


def _without_old_passwords(row: Row, former: Row, session: InstanceSession) -> Row:
    """Retire the slots, whose passwords the previous namespace knows."""
    slots = session.admin().tenants.slots
    found = {name: each for name, each in slots.members(row).items() if each.is_member}
    found = {name: each for name, each in found.items() if name in former.rotation.slots}
    for name, member in found.items():
        slots.retire(former, name, member)
    return replace(row, rotation=replace(row.rotation, retired=row.rotation.retired.union(found)))


def _record_slots(decided: Plan) -> None:
    for accounts, row, found in decided.slots:
        accounts.slots.record(row, partial(replace, slots={**row.rotation.slots, **found}))
