"""The actions of an Instance: callable dataclasses without secrets."""

from dataclasses import dataclass

from hooks.clients import Admin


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


Action = CreateRegistry | MigrateRegistry | MarkUnmanaged | RecordSweep
