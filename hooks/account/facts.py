"""What is so, read live: the only input of the decisions on a Tenant or a login.

A read that failed is an EffectError in the place of its value, and what is not there is None. What
was not asked is None too: an earlier answer was missing, and the gate of that one does not open.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TypeGuard

from hooks.account import stores
from hooks.account.spec import Identity, Spec
from hooks.clients import (
    EXTERNAL_SECRETS,
    Available,
    Credential,
    Endpoint,
    Login,
    Presence,
    Row,
    Secret,
    Snapshot,
)
from hooks.clients.instances import InstanceSession, condition_is_current, endpoint_of
from hooks.clients.postgres.errors import LimitReached
from hooks.core import manifests
from hooks.core.errors import EffectError, Refused, Unavailable, read_or_error
from hooks.core.manifests import Manifest

ALLOWED_NAMESPACES = "database.ddupan.top/allowed-namespaces"
"""Annotation of an Instance: the namespaces that may have new Tenants there, by commas."""

FORCE_SYNC = "force-sync"
"""Annotation of an ExternalSecret: the stamp of the credential that it was last written for."""


_NOTHING_MADE = frozenset({"", "Pending", "Planned", "Deleting"})
"""Phases that claim nothing of what is there."""


@dataclass(frozen=True, slots=True)
class Instance:
    """The PostgreSQLInstance on which the role is.

    Attributes:
        usable: not being deleted, and Ready for its current generation.
        edited: Ready for an earlier generation, until it is checked again.
        namespaces: whose new Tenants it takes, as shell patterns; None for every namespace.
    """

    uid: str
    name: str
    endpoint: Endpoint
    deleting: bool
    usable: bool
    edited: bool = False
    namespaces: tuple[str, ...] | None = None

    @classmethod
    def of(cls, manifest: Manifest) -> Instance:
        """Read a manifest of the API server."""
        deleting = manifests.deleting(manifest)
        ready = not deleting and manifests.condition(manifest, "Ready").get("status") == "True"
        current = condition_is_current(manifest)
        allowed = manifests.annotations(manifest).get(ALLOWED_NAMESPACES)
        return cls(
            uid=manifests.uid(manifest),
            name=manifests.name(manifest),
            endpoint=endpoint_of(manifest),
            deleting=deleting,
            usable=ready and current,
            edited=ready and not current,
            namespaces=None if allowed is None else tuple(map(str.strip, allowed.split(","))),
        )


@dataclass(frozen=True, slots=True)
class Previous:
    """What the previous status claimed; a fact, never a permission."""

    phase: str
    database_oid: int | None
    ready: Manifest

    @classmethod
    def of(cls, parent: Manifest) -> Previous:
        """Read the status of the parent."""
        status = parent.get("status") or {}
        return cls(
            phase=str(status.get("phase") or ""),
            database_oid=status.get("databaseOID"),
            ready=manifests.condition(parent, "Ready"),
        )

    @property
    def provisioned(self) -> bool:
        """Say whether the status claims that something was made."""
        return self.phase not in _NOTHING_MADE or self.database_oid is not None


@dataclass(frozen=True, slots=True)
class Facts:
    """Everything that deciding needs.

    Attributes:
        now: the time of this look, for grace periods.
        login: what the role sees in its database; None when there was nothing to log in for.
        store: name of the store for the ExternalSecret, asked for once the role may log in.
        available: extensions still to be installed that the server offers.
        live: the object is still there, and not being deleted; None when the registry has it.
        owner: the registry's row of the Tenant in whose database a login is.
    """

    spec: Spec
    previous: Previous
    now: float
    instance: Instance | EffectError | None = None
    server: Snapshot | EffectError | None = None
    credential: Credential | EffectError | None = None
    external_secret: Manifest | EffectError | None = None
    secret: Secret | EffectError | None = None
    login: Presence | EffectError | None = None
    available: tuple[Available, ...] | EffectError = ()
    live: bool | EffectError | None = None
    owner: Row | EffectError | None = None
    store: str | EffectError = ""

    @property
    def the_instance(self) -> Instance:
        """Return the Instance, behind the gate that proved that there is one."""
        assert isinstance(self.instance, Instance)  # noqa: S101  the order of the gates
        return self.instance

    @property
    def the_server(self) -> Snapshot:
        """Return the server, behind the gate that proved that it was read."""
        assert isinstance(self.server, Snapshot)  # noqa: S101  the order of the gates
        return self.server

    @property
    def the_row(self) -> Row:
        """Return the registry row, behind the gate that proved that it is ours."""
        row = self.the_server.row
        assert row is not None  # noqa: S101  the order of the gates
        return row

    @property
    def the_available(self) -> tuple[Available, ...]:
        """Return the extensions to install, behind the gate that proved that they were read."""
        assert isinstance(self.available, tuple)  # noqa: S101  the order of the gates
        return self.available

    @property
    def installed(self) -> frozenset[str]:
        """Return the extensions that the registry has, and that a login found if one looked."""
        row = self.server.row if isinstance(self.server, Snapshot) else None
        recorded = row.extensions if row else frozenset()
        if self.login is None or isinstance(self.login, LimitReached):
            return recorded
        return recorded & self.login.extensions if isinstance(self.login, Presence) else frozenset()


def gather(spec: Spec, previous: Previous, access: InstanceSession) -> Facts:
    """Look at everything that a Tenant's sync needs, in the order in which the gates ask."""
    facts = Facts(spec=spec, previous=previous, now=access.services.now.timestamp())
    instance = read_or_error(lambda: named_instance(spec.instance, access))
    return look(replace(facts, instance=instance), access)


def reachable(instance: object) -> TypeGuard[Instance]:
    """Say whether there is an Instance whose server can be asked."""
    return isinstance(instance, Instance) and (instance.usable or instance.deleting)


def look(facts: Facts, access: InstanceSession) -> Facts:
    """Look at the server of an Instance that was read, and at what is around."""
    spec, instance = facts.spec, facts.instance
    if not reachable(instance):
        return facts
    server = read_or_error(lambda: _holdings(spec, instance, access))
    facts = replace(facts, server=server)
    if not isinstance(server, Snapshot):
        return facts
    facts = replace(
        facts,
        credential=read_or_error(lambda: access.services.credentials.read(spec.kv_path)),
        live=None if _managed(server) else read_or_error(lambda: _live(spec.identity, access)),
    )
    return _around(facts, access)


def look_again(facts: Facts, access: InstanceSession) -> Facts:
    """Look after the last write at what was made, and at names that somebody may have taken."""
    server = read_or_error(lambda: _holdings(facts.spec, facts.the_instance, access))
    facts = replace(facts, server=server)
    return _around(facts, access) if isinstance(server, Snapshot) else facts


def _around(facts: Facts, access: InstanceSession) -> Facts:
    """Look at the ExternalSecret, the Secret, and the inside of the database."""
    spec = facts.spec
    facts = replace(
        facts,
        external_secret=read_or_error(lambda: external_secret(spec, access)),
        secret=read_or_error(
            lambda: access.services.kubernetes.secret(spec.identity.namespace, spec.secret_name)
        ),
    )
    facts = replace(facts, credential=_not_older(facts))
    facts = replace(facts, login=_login(facts, access))
    if isinstance(facts.login, Refused) and isinstance(facts.credential, Credential):
        # The role gets the stored password next, so it must be the current one for certain.
        read = read_or_error(lambda: access.services.credentials.read(spec.kv_path, confirmed=True))
        if read != facts.credential:
            facts = replace(facts, credential=read)
            facts = replace(facts, credential=_not_older(facts))
            facts = replace(facts, login=_login(facts, access))
    external = facts.external_secret
    if isinstance(external, dict) or (external is None and _opened(facts)):
        facts = replace(facts, store=read_or_error(lambda: stores.chosen(spec, external, access)))
    return replace(facts, available=read_or_error(lambda: _available(facts, access)))


def _opened(facts: Facts) -> bool:
    row = facts.server.row if isinstance(facts.server, Snapshot) else None
    return row is not None and row.opened


def _not_older(facts: Facts) -> Credential | EffectError | None:
    """Return the credential, or an error in the place of one that is older than the last.

    The last one is in an annotation. Who removes it says that the earlier one is to count.
    """
    spec, credential, external = facts.spec, facts.credential, facts.external_secret
    if not isinstance(credential, Credential) or not spec.identity.owns(credential):
        return credential
    if not isinstance(external, dict) or manifests.controller_uid(external) != spec.identity.uid:
        return credential
    if not credential.precedes(manifests.annotations(external).get(FORCE_SYNC, "")):
        return credential
    return Unavailable(
        "OpenBao",
        f"it gave version {credential.version} of the credential, which is older than the last one:"
        " a standby is late, or it was restored from a backup, and then run kubectl -n"
        f" {spec.identity.namespace} annotate externalsecret {spec.external_secret_name}"
        f" {FORCE_SYNC}-",
    )


def named_instance(name: str, access: InstanceSession) -> Instance | None:
    """Read an Instance; None when there is none, or no name."""
    manifest = access.instance(name) if name else None
    return None if manifest is None else Instance.of(manifest)


def _holdings(spec: Spec, instance: Instance, access: InstanceSession) -> Snapshot:
    return access.accounts().snapshot(spec.identity.uid, intent=intent(spec, instance))


def intent(spec: Spec, instance: Instance) -> Row:
    """Return the registry row that a spec asks for."""
    return Row(
        uid=spec.identity.uid,
        instance_uid=instance.uid,
        instance_name=instance.name,
        namespace=spec.identity.namespace,
        name=spec.identity.name,
        database=spec.database,
        role=spec.role,
        kv_path=spec.kv_path,
        secret_name=spec.secret_name,
    )


def external_secret(spec: Spec, access: InstanceSession) -> Manifest | None:
    """Read the ExternalSecret by name, live: a child may be missing from a cache."""
    return access.services.kubernetes.get(
        EXTERNAL_SECRETS, spec.external_secret_name, spec.identity.namespace
    )


def _managed(server: Snapshot) -> bool:
    """Say whether the registry has the object, so that no late call can bring it back."""
    return server.row is not None and server.row.state != "unmanaged"


def _live(identity: Identity, access: InstanceSession) -> bool:
    found = access.services.kubernetes.get(identity.resource, identity.name, identity.namespace)
    return (
        found is not None and manifests.uid(found) == identity.uid and not manifests.deleting(found)
    )


def _login(facts: Facts, access: InstanceSession) -> Presence | EffectError | None:
    server = facts.the_server
    row, role, database = server.row, server.role, server.database
    if row is None or role is None or database is None or database.oid != row.connects_to:
        return None
    if facts.secret is None and facts.spec.extensions == row.extensions:
        return None  # nobody has the login yet, and there is no extension to look for
    connectable = database.allows_connections and database.connection_limit not in (0, -2)
    login = presented(facts)
    if login is None or not role.can_login or role.expired or not connectable:
        return None
    endpoint = replace(facts.the_instance.endpoint, database=row.database)
    return read_or_error(lambda: access.services.postgres.log_in(endpoint, login))


def presented(facts: Facts) -> Login | None:
    """Return the role's login: OpenBao's, or while that cannot be read the Secret's."""
    if isinstance(facts.credential, Credential):
        login = facts.credential.login
    elif isinstance(facts.credential, EffectError) and isinstance(facts.secret, Secret):
        login = secret_login(facts.secret)
    else:
        login = None
    return None if login is None else replace(login, salt=facts.spec.identity.uid.encode())


def secret_login(secret: Secret) -> Login | None:
    """Read username and password of a projected Secret, None when they are no text."""
    try:
        login = Login(secret.data["username"].decode(), secret.data["password"].decode())
    except (KeyError, UnicodeDecodeError):
        return None
    return login if login.username and login.password else None


def _available(facts: Facts, access: InstanceSession) -> tuple[Available, ...]:
    missing = facts.spec.extensions - facts.installed
    return tuple(access.admin().databases.available(missing)) if missing else ()
