"""The actions of an Instance: callable dataclasses without secrets."""

from dataclasses import dataclass, field

from hooks.clients import AccountRoles, Admin, Row


@dataclass(frozen=True, slots=True)
class CreateRegistry:
    """Create the tables of the ownership registry."""

    def __call__(self, admin: Admin) -> None:
        admin.registry.create()


@dataclass(frozen=True, slots=True)
class MigrateRegistry:
    """Migrate the registry's tables to the current version."""

    def __call__(self, admin: Admin) -> None:
        admin.registry.migrate()


@dataclass(frozen=True, slots=True)
class MarkUnmanaged:
    """Mark the rows of these deleted Tenants as unmanaged; their databases are retained."""

    uids: tuple[str, ...]

    def __call__(self, admin: Admin) -> None:
        for uid in self.uids:
            admin.tenants.rows.retain(uid)


@dataclass(frozen=True, slots=True)
class RecordSweep:
    """Correct the role memberships of earlier releases, and record the end of the sweep."""

    def __call__(self, admin: Admin) -> None:
        admin.memberships.correct_legacy()
        admin.registry.record_sweep()


@dataclass(frozen=True, slots=True)
class SetConnectionLimit:
    """Set the connection limit of a role and its slots; see connections.py."""

    role: str
    limit: int

    def __call__(self, admin: Admin) -> None:
        admin.limits.set_limit(self.role, self.limit)


@dataclass(frozen=True, slots=True)
class SpareLogin:
    """Forget the cluster of a deleted login; see deleted_logins.py."""

    row: Row

    def __call__(self, admin: Admin) -> None:
        admin.closings.spare_login(self.row)


@dataclass(frozen=True, slots=True)
class CloseLogin:
    """Disable the roles of a deleted login, and end their sessions."""

    row: Row
    members: AccountRoles = field(repr=False)

    def __call__(self, admin: Admin) -> None:
        admin.closings.close_login(self.row, self.members)


Action = CreateRegistry | MigrateRegistry | MarkUnmanaged | RecordSweep
