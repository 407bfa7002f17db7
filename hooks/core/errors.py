"""The errors of remote calls.

EffectError
├── Unavailable      timeout, connection refused, sealed vault, 5xx, 429
│   └── OutOfTime    not attempted, because the request's deadline is too close
├── Refused          authentication failed: password, certificate
├── Denied           authorization failed: SQLSTATE 42501, HTTP 403
├── Misconfigured    the deployment is wrong: no such mount, KV v1, a pooler in between
├── Blocked          the server's current state prevents the operation
└── Taken            a concurrent write won: unique violation, check-and-set mismatch

Clients translate errors once. `gather` turns a failed read into a value, and `reconcile` a failed
write into a condition. Users see the text, so it never contains a credential, the admin's name, an
address that the user did not write, or a raw server error.
"""

from collections.abc import Callable
from enum import Enum, auto

from hooks.core.messages import failure


class Remedy(Enum):
    """What a user should do next; `hooks why` turns it into commands."""

    DESCRIBE = auto()
    WATCH = auto()
    EDIT = auto()
    ADOPT = auto()
    INSPECT_SERVER = auto()
    INSPECT_CERTIFICATE = auto()
    INSPECT_STORE = auto()
    INSPECT_CHILD = auto()
    CREATE_CREDENTIALS = auto()
    REPLACE_CREDENTIALS = auto()


class EffectError(Exception):
    """A failed remote call.

    Attributes:
        system: "PostgreSQL", "OpenBao" or "Kubernetes", for example.
        problem: what is wrong, safe to show.
        fix: any caution, and what to do about the problem; empty if nothing is known.
        code: a SQLSTATE or an HTTP status, if there is one.
        retry_after: the delay in seconds that the server requested, if any.
    """

    reason = "DependencyUnavailable"
    """A dependency is unreachable or unusable. The controller retries. See
    docs/operate/troubleshooting.md#dependencyunavailable.
    """

    def __init__(
        self,
        system: str,
        problem: str,
        *,
        fix: str = "",
        code: str | None = None,
        retry_after: float | None = None,
        remedy: Remedy | None = None,
    ) -> None:
        super().__init__(system, problem)
        self.system = system
        self.problem = problem
        self.fix = fix
        self.code = code
        self.retry_after = retry_after
        self.remedy = remedy

    @property
    def detail(self) -> str:
        """The problem and its fix, without the system and the code."""
        return failure(self.problem, fix=self.fix)

    def __str__(self) -> str:
        return failure(f"{self.system}: {self.problem}", code=self.code, fix=self.fix)

    def __eq__(self, other: object) -> bool:
        return type(self) is type(other) and str(self) == str(other)

    def __hash__(self) -> int:
        return hash((type(self), str(self)))


class Unavailable(EffectError):
    """The server did not respond, or is temporarily unavailable."""


class OutOfTime(Unavailable):
    """The request's deadline is too close to attempt or complete the call."""


class StillRunning(OutOfTime):
    """The request's time ran out during a statement, which the server continues to run."""


class Refused(EffectError):
    """The client or the server failed authentication."""

    reason = "AuthenticationFailed"
    """The server rejected the admin role, or the controller rejected the server's certificate. See
    docs/operate/troubleshooting.md#authenticationfailed.
    """


class Denied(EffectError):
    """The client is authenticated, but not authorized."""

    reason = "InsufficientPrivileges"
    """The admin role of an Instance lacks a privilege. Run the statement in the message as a
    superuser.
    """


class Misconfigured(EffectError):
    """An administrator must change the deployment; a retry does not help."""


class Blocked(EffectError):
    """The server's current state, identified by the code, prevents the operation."""

    reason = "ProvisioningFailed"


class Taken(EffectError):
    """A concurrent write won. Read again: it may have come from another replica."""

    reason = "Conflict"


def read_or_error[T](read: Callable[[], T]) -> T | EffectError:
    """Return the result of a read, or its error as a value."""
    try:
        return read()
    except EffectError as error:
        return error
