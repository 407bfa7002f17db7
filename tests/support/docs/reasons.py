"""The reasons that the source code can report."""

from collections.abc import Iterator
from types import ModuleType

from hooks.account import reasons
from hooks.clients.druid import values as druid
from hooks.core.conditions import READY, RECONCILING
from hooks.core.errors import EffectError
from hooks.instance import gates as instance
from hooks.login import gates as login
from hooks.tenant import deletion
from hooks.tenant import gates as tenant


def errors(kind: type[EffectError]) -> Iterator[type[EffectError]]:
    yield kind
    for child in kind.__subclasses__():
        yield from errors(child)


def reasons_of_errors(*, of_druid: bool) -> set[str]:
    """Return the reasons of the Druid client's errors, or of all other errors."""
    return {
        kind.reason
        for kind in errors(EffectError)
        if (kind.__module__ == druid.__name__) is of_druid
    }


def constants(module: ModuleType) -> set[str]:
    """Return the values of a module's string constants."""
    return {
        value for name, value in vars(module).items() if name.isupper() and isinstance(value, str)
    }


def reasons_in_code() -> set[str]:
    """Return every reason that the PostgreSQL kinds can report."""
    of_gates = (
        *(gate.reasons for gate in instance.GATES),
        *(gate.reasons for gate in tenant.PROVISIONING_GATES),
        *(gate.reasons for gate in deletion.DELETION_GATES),
        *(gate.reasons for gate in login.PROVISIONING_GATES),
    )
    return (
        {READY, RECONCILING, instance.INVALID_SPEC}
        | constants(reasons)
        | frozenset[str]().union(*of_gates)
        | reasons_of_errors(of_druid=False)
    )
