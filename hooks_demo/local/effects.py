"""Describe the side effects of a hook, from the name and fields of each action."""

import dataclasses

from hooks.serving import telemetry
from hooks_demo.druid.server import DruidServer

_PARTICIPLES = {
    "create": "created",
    "delete": "deleted",
    "destroy": "destroyed",
    "disable": "disabled",
    "drop": "dropped",
    "grant": "granted",
    "insert": "inserted",
    "migrate": "migrated",
    "open": "opened",
    "record": "recorded",
    "reserve": "reserved",
    "revoke": "revoked",
    "secure": "secured",
    "set": "set",
    "store": "stored",
    "write": "written",
}
_PHRASES = {
    "administer_role": "role granted to the admin role",
    "attempt": "Job requested",
    "forbid_login": "login disabled",
    "insert_row": "registry row inserted",
    "delete_row": "registry row deleted",
    "mark_deleting": "registry row marked as deleting",
    "mark_unmanaged": "registry row marked as unmanaged",
    "resume": "supervisor resumed",
    "shut_down": "task shut down",
    "suspend": "supervisor suspended",
    "terminate": "supervisor terminated",
}


class EffectList(telemetry.Effects):
    """Collects one line per action instead of logging it."""

    def __init__(self, druid: DruidServer) -> None:
        super().__init__(telemetry.Metrics())
        self.lines: list[str] = []
        self._druid = druid

    def __call__(self, resource: str, action: object, outcome: str) -> None:  # noqa: ARG002  inherited
        """Add the line of an action."""
        operation = telemetry.snake_case(type(action).__name__)
        if outcome == "ok":
            phrase = self._phrase(operation)
        else:
            phrase = f"{operation.replace('_', ' ')} failed ({outcome})"
        self.lines.append(": ".join(filter(None, (phrase, _details(action)))))

    def _phrase(self, operation: str) -> str:
        if operation == "submit":
            return f"{'supervisor' if self._druid.supervisors else 'task'} submitted"
        verb, *subject = operation.split("_")
        words = [*subject, _PARTICIPLES[verb]] if verb in _PARTICIPLES else [verb, *subject]
        return _PHRASES.get(operation, " ".join(words))


def _details(action: object) -> str:
    """Return the names in an action, redacted as in the log."""
    fields = dataclasses.fields(action) if dataclasses.is_dataclass(action) else ()
    values = {each.name: getattr(action, each.name) for each in fields if each.repr}
    given = {key: value for key, value in values.items() if value}
    details = []
    for key, value in telemetry.redact(None, "", given).items():
        items = value if isinstance(value, list) else [value]
        if all(isinstance(each, str) for each in items) and not key.endswith("uid"):
            details.append(f"{key}={','.join(items)}")
    return " ".join(details)
