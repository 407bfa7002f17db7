"""Compare the names in a spec with those that a registry row records."""

from hooks.account.spec import AccountSpec
from hooks.clients import Row

INSTANCE = "spec.instanceRef"
DATABASE = "spec.database"
ROLE = "spec.loginRole"
SECRET = "spec.credential.secretName"  # noqa: S105  the path of a field


def changed(row: Row, spec: AccountSpec) -> dict[str, str]:
    """Return the recorded value of each field that differs, such as `{DATABASE: "orders"}`."""
    compared = (
        (INSTANCE, row.instance_name, spec.instance),
        (DATABASE, row.database, spec.database),
        (ROLE, row.role, spec.role),
        (SECRET, row.secret_name, spec.secret_name),
    )
    return {field: recorded for field, recorded, wanted in compared if recorded != wanted}
