"""Pure planning: the statements with which the database owner changes a login's privileges.

Each planner returns those for one object of a group, and none once that object is as it should be.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

from hooks.clients.postgres.privileges.model import Grant, ObjectGroup, Privileges

Planner = Callable[[Privileges, ObjectGroup, str], Iterator[str]]
Selection = frozenset[tuple[str, str]]
"""Pairs of object kind and privilege."""
Step = tuple[str, str]
"""The table to lock, if any, and the statement."""


def steps(found: Privileges, planner: Planner, *, defaults: bool) -> Iterator[Step]:
    """Yield a planner's statements for the default privileges, or for the existing objects."""
    for group in found.groups:
        if (group.scope != "object") == defaults and group.owner != found.role:
            for name in group.names:
                for statement in planner(found, group, name):
                    yield name if group.is_lockable else "", statement


def wide_defaults(found: Privileges) -> Selection:
    """Return what the database-wide default privileges of the owner grant in excess."""
    return frozenset(
        (group.kind, grant.privilege)
        for group in found.groups
        if group.scope == "default" and group.is_expected and group.included is not None
        for grant in found.direct(group)
        if grant.is_grantable or grant.privilege not in group.included
    )


def grant_missing(*, kind: str | None = None) -> Planner:
    """Plan to grant what the access includes, on objects of one kind or of all."""

    def plan(found: Privileges, group: ObjectGroup, name: str) -> Iterator[str]:
        held = {grant.privilege for grant in found.direct(group)}
        missing = (group.included or frozenset()) - held
        if missing and group.is_expected and group.is_managed and kind in (None, group.kind):
            yield group.grant(missing, name, found.role)

    return plan


def revoke_excess(*, only: Selection | None = None) -> Planner:
    """Plan to revoke what exceeds the access; with `only`, just what those defaults granted."""

    def plan(found: Privileges, group: ObjectGroup, name: str) -> Iterator[str]:
        kept = _kept(found, group)
        if kept is None:
            return
        grants = [
            grant
            for grant in _revocable(found, group)
            if only is None or (group.is_expected and (group.kind, grant.privilege) in only)
        ]
        if excess := {grant.privilege for grant in grants} - kept:
            yield group.revoke(excess, name, found.role)
        if options := {grant.privilege for grant in grants if grant.is_grantable} & kept:
            yield group.revoke(options, name, found.role, option_only=True)

    return plan


def _kept(found: Privileges, group: ObjectGroup) -> frozenset[str] | None:
    """Return the privileges that are not revoked; None for all."""
    if group.included is None:  # routines and types
        return frozenset() if found.access.is_authoritative and group.scope != "object" else None
    # A database-wide default replaces those that a previous list had for its schemas.
    if group.scope == "schema default" and group.owner == found.owner and not group.is_expected:
        return frozenset()
    return group.included


def revoke_all(found: Privileges, group: ObjectGroup, name: str) -> Iterator[str]:
    """Plan to revoke everything that the database owner can revoke."""
    if privileges := {grant.privilege for grant in _revocable(found, group)}:
        yield group.revoke(privileges, name, found.role)


def _revocable(found: Privileges, group: ObjectGroup) -> list[Grant]:
    return [grant for grant in found.direct(group) if found.revoker(group, grant) == found.owner]
