"""Pure planning: the statements with which the database owner changes a login's privileges.

Each planner returns those for one object of a group, and none once that object is as it should be.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

from hooks.clients.postgres.privileges.model import (
    INCLUDED,
    Grant,
    LoginAccess,
    ObjectGroup,
    Privileges,
)

Planner = Callable[[Privileges, ObjectGroup, str], Iterator[str]]
Selection = frozenset[tuple[str, str]]
"""Pairs of object kind and privilege."""


def wide_defaults(found: Privileges, access: LoginAccess) -> Selection:
    """Return what the default privileges that the controller sets grant beyond `access`."""
    return frozenset(
        (group.kind, grant.privilege)
        for group in found.groups
        if group.scope == "default" and group.is_expected and group.kind in INCLUDED[access]
        for grant in found.direct(group)
        if grant.is_grantable or grant.privilege not in INCLUDED[access][group.kind]
    )


def grant_missing(access: LoginAccess, *, kind: str | None = None) -> Planner:
    """Plan to grant what `access` includes, on objects of one kind or of all."""

    def plan(found: Privileges, group: ObjectGroup, name: str) -> Iterator[str]:
        held = {grant.privilege for grant in found.direct(group)}
        missing = INCLUDED[access].get(group.kind, frozenset()) - held
        if missing and group.is_expected and group.is_managed and kind in (None, group.kind):
            yield group.grant(missing, name, found.role)

    return plan


def revoke_excess(access: LoginAccess, *, only: Selection | None = None) -> Planner:
    """Plan to revoke what exceeds `access`; with `only`, just what those defaults have granted."""

    def plan(found: Privileges, group: ObjectGroup, name: str) -> Iterator[str]:
        included = INCLUDED[access].get(group.kind)
        if included is None:
            return
        grants = [
            grant
            for grant in _revocable(found, group)
            if only is None or (group.is_expected and (group.kind, grant.privilege) in only)
        ]
        if excess := {grant.privilege for grant in grants} - included:
            yield group.revoke(excess, name, found.role)
        if options := {grant.privilege for grant in grants if grant.is_grantable} & included:
            yield group.revoke(options, name, found.role, option_only=True)

    return plan


def revoke_all(found: Privileges, group: ObjectGroup, name: str) -> Iterator[str]:
    """Plan to revoke everything that the database owner can revoke."""
    if privileges := {grant.privilege for grant in _revocable(found, group)}:
        yield group.revoke(privileges, name, found.role)


def _revocable(found: Privileges, group: ObjectGroup) -> list[Grant]:
    return [grant for grant in found.direct(group) if found.revoker(group, grant) == found.owner]
