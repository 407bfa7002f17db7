"""Authentication to OpenBao, and the cached token.

A token is replaced after two thirds of its TTL, or when it is revoked. Credential files are read
for each login, because the kubelet and administrators replace them. Rejected credentials are not
sent again until a backoff has passed. A token file is read for each request: its writer renews it.
"""

import math
import threading
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import assert_never

from hooks.clients.files import credential
from hooks.clients.openbao.responses import SYSTEM, body
from hooks.clients.openbao.transport import OpenBaoRequest, Transport
from hooks.core.deadline import Deadline
from hooks.core.errors import Refused, Unavailable
from hooks.core.messages import VAULT_LOGIN_CAUSES, sentences

_TTL_FRACTION = 2 / 3
_OK = 200
_BAD_REQUEST = 400
_FORBIDDEN = 403
_LOOKUP_SELF = OpenBaoRequest("GET", "auth/token/lookup-self")

_BACKOFF_SECONDS = 5
"""The delay after a rejection that does not count towards a lockout."""
_LOCKOUT_RESET_SECONDS = 15 * 60
"""By default, five failed logins lock an AppRole. The count resets after this long without one."""


@dataclass(frozen=True, slots=True)
class TokenFile:
    """A token in a file that something else renews."""

    path: Path


@dataclass(frozen=True, slots=True)
class AppRole:
    """An AppRole, with its role ID and secret ID in files."""

    role_id_file: Path
    secret_id_file: Path
    mount: str = "approle"


@dataclass(frozen=True, slots=True)
class KubernetesAuth:
    """The ServiceAccount of this Pod."""

    role: str
    mount: str = "kubernetes"
    jwt_file: Path = Path("/var/run/secrets/kubernetes.io/serviceaccount/token")


Auth = TokenFile | AppRole | KubernetesAuth


@dataclass(frozen=True, slots=True)
class _Token:
    text: str = field(repr=False)
    until: float


@dataclass(frozen=True, slots=True)
class _Rejection:
    credentials: dict[str, str] = field(repr=False)
    status: int
    until: float


class Tokens:
    """The current token, shared by all threads: one of them logs in, the others wait for it."""

    def __init__(self, auth: Auth, transport: Transport, clock: Callable[[], float]) -> None:
        self._auth = auth
        self._transport = transport
        self._clock = clock
        self._lock = threading.Lock()
        self._token = _Token("", -math.inf)
        self._rejection = _Rejection({}, 0, -math.inf)

    def current(self, deadline: Deadline) -> str:
        """Return the current token; log in first if it is due for replacement."""
        auth = self._auth
        token = self._token
        if isinstance(auth, TokenFile):
            return credential(auth.path, SYSTEM, "token file")
        if self._clock() < token.until:
            return token.text
        return self._replace_token(token.text, auth, deadline)

    def after_refusal(self, refused: str, deadline: Deadline) -> str | None:
        """Return a replacement for a token that got a 403; None if no other token would help."""
        auth = self._auth
        if isinstance(auth, TokenFile):
            reread = self.current(deadline)
            return reread if reread != refused else None
        # A valid token gets the same 403 if its policy denies the request. A new token would not
        # help, and each login leaves a token on the server until it expires.
        lookup = self._transport.send(_LOOKUP_SELF, deadline, token=refused)
        return None if lookup.status == _OK else self._replace_token(refused, auth, deadline)

    def _replace_token(self, old: str, auth: AppRole | KubernetesAuth, deadline: Deadline) -> str:
        if not self._lock.acquire(timeout=deadline.timeout(SYSTEM)):
            raise Unavailable(SYSTEM, "timed out waiting for the login")
        try:
            # Another thread may have replaced the token while this one waited for the lock.
            if self._token.text == old:
                self._token = self._log_in(auth, deadline)
            return self._token.text
        finally:
            self._lock.release()

    def _log_in(self, auth: AppRole | KubernetesAuth, deadline: Deadline) -> _Token:
        credentials = _credentials(auth)
        now = self._clock()
        if credentials == self._rejection.credentials and now < self._rejection.until:
            raise _refused(auth, self._rejection.status)
        request = OpenBaoRequest("POST", f"auth/{auth.mount}/login", credentials)
        response = self._transport.send(request, deadline)
        if response.status != _OK:
            until = _retry_time(auth, response.status, now)
            self._rejection = _Rejection(credentials, response.status, until)
            raise _refused(auth, response.status)
        issued = body(response).get("auth") or {}
        token = issued.get("client_token")
        seconds = issued.get("lease_duration")
        if not isinstance(token, str) or not token or not isinstance(seconds, int):
            fix = "check OPENBAO_AUTH_MOUNT and the role"
            raise Refused(SYSTEM, "login returned no token", fix=fix)
        lifetime = seconds * _TTL_FRACTION if seconds else math.inf
        return _Token(token, now + lifetime)


def _retry_time(auth: AppRole | KubernetesAuth, status: int, now: float) -> float:
    """Return when rejected credentials may be sent again."""
    # Kubernetes auth has no lockout, and the 403 of a locked AppRole does not extend its lockout.
    if not isinstance(auth, AppRole) or status != _BAD_REQUEST:
        return now + _BACKOFF_SECONDS
    # Replicas share the server's count. With independent timers they would take turns and keep it
    # from being reset, so all of them retry at the same wall-clock times.
    period = 2 * _LOCKOUT_RESET_SECONDS
    return math.ceil((now + _LOCKOUT_RESET_SECONDS) / period) * period


def _refused(auth: AppRole | KubernetesAuth, status: int) -> Refused:
    if isinstance(auth, KubernetesAuth):
        problem = "Kubernetes login rejected"
        fix = "check OPENBAO_AUTH_MOUNT and OPENBAO_ROLE, and run `kubectl hooks onboard` again"
        if status == _FORBIDDEN:
            fix = sentences(fix, VAULT_LOGIN_CAUSES)
    elif status == _BAD_REQUEST:
        problem = "AppRole login rejected"
        fix = (
            "the secret ID has expired, or it or the role ID is invalid: replace it. Unchanged"
            " credentials are retried only every half hour to avoid a lockout"
        )
    else:
        problem = "AppRole login denied"
        fix = (
            "check OPENBAO_AUTH_MOUNT. If failed logins caused a lockout, wait until it ends or"
            " unlock the role: see docs/operate/openbao.md#approle-lockout"
        )
    return Refused(SYSTEM, problem, fix=fix, code=str(status))


def _credentials(auth: AppRole | KubernetesAuth) -> dict[str, str]:
    match auth:
        case AppRole():
            return {
                "role_id": credential(auth.role_id_file, SYSTEM, "role ID file"),
                "secret_id": credential(auth.secret_id_file, SYSTEM, "secret ID file"),
            }
        case KubernetesAuth():
            token = credential(auth.jwt_file, SYSTEM, "ServiceAccount token file")
            return {"role": auth.role, "jwt": token}
        case _:
            assert_never(auth)
