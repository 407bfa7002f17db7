"""The requests with which `kubectl hooks check` examines a server. None writes a secret."""

from collections.abc import Sequence
from dataclasses import dataclass
from http import HTTPStatus
from typing import Any

from hooks.clients.http import Call, Server
from hooks.clients.openbao.auth import Tokens
from hooks.clients.openbao.health import Health
from hooks.clients.openbao.responses import SYSTEM, body
from hooks.clients.openbao.store import is_kv2
from hooks.clients.openbao.transport import OpenBaoRequest, Transport
from hooks.clients.tls import create_tls_context
from hooks.core.deadline import Deadline
from hooks.core.errors import EffectError, Refused


@dataclass(frozen=True, slots=True)
class Diagnostics:
    """One server, within one deadline. Each method raises EffectError if it is unavailable."""

    transport: Transport
    tokens: Tokens
    deadline: Deadline

    def health(self) -> Health:
        """Read the health of the node that responds."""
        return self.transport.health(self.deadline)

    def namespace_refusal(self) -> EffectError | None:
        """Return the error with which the namespace refuses every request, if it does."""
        return self.transport.namespace_refusal(self.deadline)

    def is_trusted_by(self, address: str, bundle: str | None) -> bool:
        """Return whether these CAs, or else the system's, verify a server's certificate."""
        try:
            context = create_tls_context(cadata=bundle)
        except OSError, ValueError:
            return False
        server = Server(SYSTEM, address, lambda: context, check="the CA")
        try:
            server.send(Call("GET", "/v1/sys/health", {}), self.deadline.timeout(SYSTEM))
        except Refused:
            return False
        return True

    def own_token(self) -> str:
        """Log in as the controller, or raise Refused."""
        return self.tokens.current(self.deadline)

    def token_for(self, mount: str, role: str, jwt: str) -> str | None:
        """Log in with a ServiceAccount token; None if the login is rejected."""
        login = OpenBaoRequest("POST", f"auth/{mount}/login", {"role": role, "jwt": jwt})
        return (self._send(login, "").get("auth") or {}).get("client_token")

    def capabilities(self, token: str, paths: Sequence[str]) -> dict[str, set[str]] | None:
        """Return a token's capabilities by path; None if it lacks the policy `default`."""
        request = OpenBaoRequest("POST", "sys/capabilities-self", {"paths": list(paths)})
        granted = self._send(request, token).get("data")
        return {path: set(granted.get(path) or ()) for path in paths} if granted else None

    def may_read(self, token: str, path: str) -> bool:
        """Return whether a token may read a path, which need not exist."""
        response = self.transport.send(OpenBaoRequest("GET", path), self.deadline, token=token)
        return response.status != HTTPStatus.FORBIDDEN

    def is_kv2(self, token: str, mount: str) -> bool | None:
        """Return whether a mount is KV v2; None if it is missing or the token has no access."""
        document = self._send(OpenBaoRequest("GET", f"sys/internal/ui/mounts/{mount}"), token)
        return is_kv2(document["data"]) if document.get("data") else None

    def _send(self, request: OpenBaoRequest, token: str) -> dict[str, Any]:
        """Return the body of a successful response; it is empty if the request is rejected."""
        response = self.transport.send(request, self.deadline, token=token)
        return body(response) if response.status == HTTPStatus.OK else {}
