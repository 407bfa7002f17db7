"""Keep the functions that a role could call when it becomes a login, or name them."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace

from hooks.plugin.data import privileges
from hooks.plugin.data.entries import DATABASE_OWNER, PUBLIC, ROUTINES, Entry, plain
from hooks.plugin.data.privileges import Grant


def with_implied(acl: Entry, database_owner: str, to_logins: Collection[str]) -> Iterator[Grant]:
    """Yield the grants of an ACL, and those that the roles which become logins did not need.

    An archive has no grant for a function's owner, or for the member of pg_database_owner.
    """
    grants = list(privileges.grants_of(acl))
    if acl.kind != "ACL" or not any(each.is_on_routines for each in grants):
        yield from grants
        return
    of_owner = replace(grants[0], verb="GRANT", privileges="ALL", role=acl.owner, option="")
    if acl.owner in to_logins:
        yield of_owner
    yield from grants
    last_verb = {each.role: each.verb for each in (of_owner, *grants)}
    if database_owner in to_logins and last_verb.get(DATABASE_OWNER) == "GRANT":
        yield replace(of_owner, role=database_owner)


def of_other_owners(
    entries: Sequence[Entry], kept: Sequence[Entry], to_logins: Mapping[str, str]
) -> Iterator[str]:
    """Name the grants on functions that the Tenant's role will not own, such as an extension's."""
    restored = {each.id for each in kept}
    omitted = (each for each in entries if each.kind == "ACL" and each.id not in restored)
    grants = [grant for each in omitted for grant in privileges.grants_of(each)]
    executable = [each for each in grants if each.is_on_routines and each.verb == "GRANT"]
    for old, new in to_logins.items():
        if lost := [plain(each.on) for each in executable if each.role == old]:
            yield f"left out: EXECUTE for {new} on {', '.join(lost)}; their owner can grant it"


def closed_by_default(kept: Sequence[Entry]) -> Iterator[str]:
    """Name the functions that any role could call, for a target whose defaults close them."""
    closed = {
        acl.part_of
        for acl in kept
        if acl.kind == "ACL" and any(each.role == PUBLIC for each in privileges.grants_of(acl))
    }
    if lost := [str(each) for each in kept if each.kind in ROUTINES and each.id not in closed]:
        yield (
            f"left out: EXECUTE for PUBLIC on {', '.join(lost)}, as this database's default"
            " privileges revoke it; if a login needs that, grant it as the Tenant's role"
        )
