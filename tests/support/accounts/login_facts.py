"""Builders for the observed state of a PostgreSQLLogin."""

from dataclasses import replace
from functools import partial

from hooks.account import sync
from hooks.account.credential.facts import CredentialFacts
from hooks.account.facts import AccountFacts
from hooks.account.secret.facts import SecretFacts
from hooks.account.server import Previous
from hooks.clients import Row, Snapshot
from hooks.clients.postgres.values import ClusterRecord
from hooks.core.reads import UNREAD
from hooks.login.facts import LoginFacts
from hooks.login.gates import PROVISIONING_GATES
from hooks.login.spec import LoginSpec, parse
from tests.support.builders import (
    CONFIG,
    CREDENTIAL,
    DATABASE,
    NOW,
    OBSERVED_INSTANCE,
    OWNER,
    ROLE,
    ROW,
    login,
    tenant,
)


def spec(**changes: object) -> LoginSpec:
    parsed = parse(login(spec=changes), CONFIG)
    assert isinstance(parsed, LoginSpec), parsed
    return parsed


OWN = Row(
    uid="login-1",
    instance_uid="instance-1",
    instance_name="shared",
    namespace="team-a",
    name="reader",
    database="orders",
    role="orders_reader",
    kv_path="postgresql/team-a/orders/reader",
    secret_name="reader-login",
    state="managed",
    role_oid=ROLE.oid,
    was_enabled=True,
    access="ReadOnly",
    rights_in=DATABASE.oid,
    cluster=ClusterRecord(seen="login-1 instance-1"),
)
MARKS = OWNER | {"tenant-uid": "login-1", "tenant-name": "reader"}
STORED = replace(
    CREDENTIAL,
    owner=MARKS,
    credentials=replace(CREDENTIAL.credentials or 1, username="orders_reader"),
)
SERVER = Snapshot(row=OWN, role=ROLE, database=DATABASE, admin_role="database_admin")
evaluate = partial(sync.evaluate, PROVISIONING_GATES)


def seen(
    row: Row | None = OWN, *, server=None, live=UNREAD, credential=STORED, **changes
) -> LoginFacts:
    """Return a login that has its privileges, and no ExternalSecret yet."""
    facts = LoginFacts(spec(), tenant(), ROW, instance=OBSERVED_INSTANCE, now=NOW.timestamp())
    facts = replace(facts, **changes)
    account = AccountFacts(
        spec=facts.spec.account(ROW),
        previous=Previous("Ready", has_data=False, ready={}),
        now=NOW.timestamp(),
        instance=OBSERVED_INSTANCE,
        server=server or replace(SERVER, row=row),
        vault=CredentialFacts(credential),
        secrets=SecretFacts(OWN.uid, None, None),
        live=live,
    )
    return replace(facts, observation=account)


def with_account(facts: LoginFacts, **changes) -> LoginFacts:
    """Return the facts with changes to the fields of their account."""
    return replace(facts, observation=replace(facts.account, **changes))
