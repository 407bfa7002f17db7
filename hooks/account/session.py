"""The connections of one request about an account."""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass

from hooks.account.spec import AccountKind, Config
from hooks.clients import Services
from hooks.clients.instances import InstanceSession
from hooks.clients.postgres.admin import Accounts
from hooks.clients.postgres.registry.rows import Rows


@dataclass(slots=True, kw_only=True)
class AccountSession(InstanceSession):
    """An InstanceSession for the accounts of one kind."""

    kind: AccountKind

    def accounts(self) -> Accounts[Rows]:
        """Return the registry rows and the roles of the kind."""
        return self.kind.accounts(self.admin())


@contextmanager
def connect(kind: AccountKind, config: Config, services: Services) -> Iterator[AccountSession]:
    """Open a session; leaving it releases its locks."""
    with ExitStack() as stack:
        yield AccountSession(services, config.controller_namespace, stack, kind=kind)
