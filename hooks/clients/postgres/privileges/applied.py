"""The registry's record of the spec that was applied to a login."""

from collections.abc import Mapping
from dataclasses import dataclass, fields
from typing import Any


@dataclass(frozen=True, slots=True)
class AppliedSpec:
    """The key `applied` of the column `rotation`. It is empty while the row has a level.

    Attributes:
        digest: the `Access.digest` of the spec beyond which neither the role nor an open
            transaction has a privilege from another spec. It is written after an edit's revokes
            have taken effect, and before its first grant.
        is_withdrawing: an edit may have revoked privileges that open transactions still hold.
        only_revokes: the change that has begun is from ReadWrite to ReadOnly.
    """

    digest: str = ""
    is_withdrawing: bool = False
    only_revokes: bool = False

    @classmethod
    def load(cls, column: Mapping[str, Any]) -> AppliedSpec:
        """Read the record from the whole column, ignoring keys of newer releases."""
        if "applied" not in column:
            return cls(only_revokes=column.get("is_narrowing", False))  # the key of 0.11.0
        known = {each.name for each in fields(cls)}
        return cls(**{key: value for key, value in column["applied"].items() if key in known})
