"""The privileges that the catalog shows, beside those that the login should have."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from string.templatelib import Template
from typing import Literal, NamedTuple

from hooks.clients.postgres.privileges.access import Access
from hooks.core.errors import EffectError
from hooks.core.text import hide_admin, quote, statement

FIRST_USER_OID = 16384


def quote_grantee(role: str | None) -> str:
    """Return a role name as an SQL identifier; None is PUBLIC."""
    return "PUBLIC" if role is None else quote(role)


@dataclass(frozen=True, slots=True)
class Grant:
    """An ACL entry that the login can use.

    Attributes:
        grantee: the login, a role that it is a member of, or None for PUBLIC.
        is_inherited: the login can use it without SET ROLE.
    """

    privilege: str
    grantee: str | None
    grantor: str
    is_grantable: bool = False
    is_inherited: bool = True

    def for_messages(self, admin_role: str) -> Grant:
        """Return a copy with a placeholder for the admin role."""
        grantee = self.grantee and hide_admin(self.grantee, admin_role)
        return replace(self, grantee=grantee, grantor=hide_admin(self.grantor, admin_role))


GRANTS = """ARRAY(
    SELECT json_build_array(privilege_type, pg_get_userbyid(nullif(grantee, 0::oid)),
        pg_get_userbyid(grantor), is_grantable,
        grantee = 0::oid OR pg_has_role(login, grantee, 'USAGE'))
    FROM aclexplode(CASE WHEN cardinality(acl) > 0 THEN acl END)
    WHERE grantee = 0::oid OR pg_has_role(login, grantee, 'MEMBER'))"""
"""The SQL for the fields of each Grant, given the columns `acl` and `login`."""


@dataclass(frozen=True, slots=True)
class ObjectGroup:
    """Objects of one kind that have the same owner and ACL, and should have the same privileges.

    Attributes:
        kind: the keyword that GRANT uses, such as TABLE.
        oids: the OIDs of the first few objects, by their quoted and qualified names. For default
            privileges, these objects are their schemas.
        included: what the login's access allows on them; None for a kind that no level covers.
        scope: whether the ACL is that of existing objects, or a default for future ones.
        column: the quoted and comma-separated names, if the ACL is that of columns.
        relation: what existing objects of the kind TABLE are, such as "table" or "view".
        is_expected: `included` is also required. Not so on unlisted columns, on another role's
            extension objects, on an operator's views, and in default privileges that the
            controller does not set.
        is_definer: they are SECURITY DEFINER routines that can be called.
        is_visible: the login has USAGE on their schema.
        is_managed: the database owner can act as their owner.
        is_owned: the login can act as their owner.
        closed_schema: their schema, quoted, if they are only unmanaged because the database owner
            has revoked its own USAGE on it.
    """

    kind: str
    oids: Mapping[str, int] = field(hash=False)
    owner: str
    included: frozenset[str] | None
    grants: tuple[Grant, ...] = ()
    scope: Literal["object", "default", "schema default"] = "object"
    column: str = ""
    relation: str = ""
    is_expected: bool = True
    is_definer: bool = False
    is_visible: bool = True
    is_managed: bool = True
    is_owned: bool = False
    closed_schema: str | None = None

    @property
    def names(self) -> tuple[str, ...]:
        """The names of those objects, sorted."""
        return tuple(self.oids)

    @property
    def is_lockable(self) -> bool:
        """Whether LOCK TABLE locks these relations and no others."""
        return self.relation == "table"

    def grant(self, privileges: Iterable[str], name: str, role: str) -> str:
        """Return the GRANT statement for the named objects of this group."""
        return statement(t"{self._beginning('GRANT', privileges, name):q} TO {role:i}")

    def revoke(
        self, privileges: Iterable[str], name: str, role: str | None, *, option_only: bool = False
    ) -> str:
        """Return the REVOKE statement. It cascades, or passing a privilege on would prevent it."""
        verb = "REVOKE GRANT OPTION FOR" if option_only else "REVOKE"
        beginning = self._beginning(verb, privileges, name)
        return statement(t"{beginning:q} FROM {quote_grantee(role):q} CASCADE")

    def listed(self, privileges: Iterable[str]) -> str:
        """Return privileges as GRANT lists them."""
        column = f" ({self.column})" if self.column else ""
        return ", ".join(each + column for each in sorted(set(privileges)))

    def for_messages(self, admin_role: str) -> ObjectGroup:
        """Return a copy with a placeholder for the admin role."""
        grants = tuple(grant.for_messages(admin_role) for grant in self.grants)
        return replace(self, owner=hide_admin(self.owner, admin_role), grants=grants)

    def _beginning(self, verb: str, privileges: Iterable[str], name: str) -> Template:
        """Return a statement up to its grantee. The server has quoted `name`."""
        action = t"{verb:q} {self.listed(privileges):q} ON {self.kind:q}"
        if self.scope == "object":
            return t"{action:q} {name:q}"
        schema = t" IN SCHEMA {name:q}" if self.scope == "schema default" else t""
        return t"ALTER DEFAULT PRIVILEGES FOR ROLE {self.owner:i}{schema:q} {action:q}S"


class FunctionName(NamedTuple):
    """The name of a routine and its overloads, not quoted."""

    schema: str
    name: str


@dataclass(frozen=True, slots=True)
class Need:
    """An object that a listed table, view or function uses with the login's privileges.

    Attributes:
        kind: the type of the object, such as `table`, `view` or `routine`.
        identity: its name in SQL, quoted and qualified; `schema` and `name` are not quoted.
        privileges: what the login lacks on it. This is empty only for a SECURITY DEFINER routine.
        needed_by: one of the objects that use it directly, such as `view app.v`.
        origin: the kind of listed objects that need it, directly or not.
        is_system: it is part of PostgreSQL.
        routine: a group of only this routine; None for a relation.
        columns: the relation's columns that are read and that the login lacks, not quoted. It is
            empty if any one column is enough, and None if the login needs and lacks them all.
    """

    kind: str
    identity: str
    schema: str
    name: str
    privileges: tuple[str, ...]
    needed_by: str
    origin: Literal["tables", "views", "functions"]
    is_system: bool
    routine: ObjectGroup | None
    columns: tuple[str, ...] | None

    def for_messages(self, admin_role: str) -> Need:
        """Return a copy with a placeholder for the admin role."""
        return replace(self, routine=self.routine and self.routine.for_messages(admin_role))


@dataclass(frozen=True, slots=True)
class Privileges:
    """What a login's role can do in one database, from one catalog snapshot.

    Attributes:
        owner: the role that owns the database.
        access: what the groups were compared with.
        predefined_roles: the predefined roles that the role is a member of, directly or not.
        absent: the objects that `access` names and that do not exist, such as `schema "app"`.
        type_schemas: the unlisted schemas, not quoted, that the role cannot use although listed
            relations have columns of their extension types.
        needs: the first objects that keep the role from using its tables and views, then the
            SECURITY DEFINER routines that those call.
        granted_functions: the routines that spec.functionGrants could list, and whose ACL names
            the role. It has one more than `catalog.MAX_GRANTED_FUNCTIONS` if it is incomplete.
        large_object_owners: the login's roles, including its slots, that own a large object.
        is_owner_locked_out: a revocation has closed the owner. Only messages depend on it.
    """

    role: str
    database: str
    owner: str
    access: Access
    groups: tuple[ObjectGroup, ...]
    predefined_roles: tuple[str, ...] = ()
    absent: tuple[str, ...] = ()
    type_schemas: tuple[str, ...] = ()
    needs: tuple[Need, ...] | EffectError = ()
    granted_functions: tuple[FunctionName, ...] = ()
    large_object_owners: tuple[str, ...] = ()
    is_owner_locked_out: bool = False

    def for_messages(self, admin_role: str) -> Privileges:
        """Return a copy with a placeholder for the admin role. Its statements cannot be run."""
        groups = tuple(group.for_messages(admin_role) for group in self.groups)
        needs = self.needs
        if isinstance(needs, tuple):
            needs = tuple(need.for_messages(admin_role) for need in needs)
        return replace(self, groups=groups, needs=needs)

    def direct(self, group: ObjectGroup) -> list[Grant]:
        """Return the grants that name the role itself."""
        return [grant for grant in group.grants if grant.grantee == self.role]

    def reopen(self, group: ObjectGroup) -> str:
        """Return the statement with which the database owner regains the group's closed schema."""
        return statement(t"GRANT USAGE ON SCHEMA {group.closed_schema:q} TO {self.owner:i}")

    def revoker(self, group: ObjectGroup, grant: Grant) -> str:
        """Return the role whose REVOKE removes a grant: only its grantor's has an effect."""
        return self.owner if group.is_managed and grant.grantor == group.owner else grant.grantor
