"""What the health response reveals about a server: its product, its edition and its state."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Self

_NOT_FORWARDING = re.compile(r"2\.(5\.\d+|6\.[01])\b")
"""OpenBao 2.5.0 to 2.6.1, whose standbys handle a wrapped read: with 500, or their own 404."""


@dataclass(frozen=True, slots=True)
class Health:
    """The response of one node to `sys/health`, or else to `sys/seal-status`.

    Attributes:
        is_vault: it is HashiCorp Vault rather than OpenBao.
        version: the server's version; empty if the listener redacts it.
        has_namespaces: false for Vault Community Edition, which ignores the namespace header.
        has_stale_standbys: standbys of this release respond to a wrapped read with their own data.
        is_stale_standby: this node is such a standby.
        is_complete: false if health was refused. Then the product can be mistaken, and a standby
            or an edition without namespaces goes unnoticed.
    """

    is_vault: bool
    version: str
    is_unsealed: bool
    is_standby: bool
    has_namespaces: bool
    has_stale_standbys: bool
    is_stale_standby: bool
    is_complete: bool = True

    @classmethod
    def of(cls, body: Mapping[str, object]) -> Self:
        """Interpret the body of the response."""
        version = str(body.get("version") or "")
        is_standby = bool(body.get("standby"))
        # OpenBao sends performance_standby too until 2.5. But its first version is 2.0, and by
        # that version Vault sends enterprise, which OpenBao never does.
        may_be_openbao = "enterprise" not in body and version.startswith("2.")
        is_vault = "performance_standby" in body and not may_be_openbao
        is_enterprise = bool(body.get("enterprise")) or "+ent" in version
        if is_vault:
            has_stale = is_enterprise
            is_stale = bool(body["performance_standby"])
        else:
            has_stale = _NOT_FORWARDING.match(version) is not None
            is_stale = has_stale and is_standby
        return cls(
            is_vault,
            version,
            is_unsealed=_is_unsealed(body),
            is_standby=is_standby,
            has_namespaces=is_enterprise or not is_vault,
            has_stale_standbys=has_stale,
            is_stale_standby=is_stale,
        )

    @classmethod
    def of_seal_status(cls, body: Mapping[str, object]) -> Self:
        """Interpret the seal status, in which only the version can reveal the product."""
        version = str(body.get("version") or "")
        return cls(
            is_vault=version.startswith("1.") or "+ent" in version,
            version=version,
            is_unsealed=_is_unsealed(body),
            is_standby=False,
            has_namespaces=True,
            has_stale_standbys=False,
            is_stale_standby=False,
            is_complete=False,
        )


def _is_unsealed(body: Mapping[str, object]) -> bool:
    return bool(body.get("initialized")) and not body.get("sealed")
