"""Authentication to a real OpenBao, and handling of expired or revoked tokens."""

import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from itertools import pairwise
from pathlib import Path

import pytest

from hooks.clients import Credentials, StoredCredential
from hooks.clients.openbao import AppRole, Auth, KubernetesAuth, OpenBao, TokenFile
from hooks.core.deadline import Deadline
from hooks.core.errors import Denied, EffectError, Misconfigured, Refused
from hooks.core.messages import VAULT_LOGIN_CAUSES
from hooks_demo.servers.openbao import MOUNT, OpenBaoServer
from metalocal.http_server import HttpServer, Request, Response
from tests.support.builders import Clock
from tests.support.openbao import RULES, accept_any_token, jwt
from tests.support.server.process import until

SYSTEM = "OpenBao"
DENIED = Denied(
    SYSTEM,
    f"permission denied on {MOUNT}",
    fix="check that the controller's token has not expired, and check its policy",
    code="403",
)
INVALID = Refused(
    SYSTEM,
    "AppRole login rejected",
    fix="the secret ID has expired, or it or the role ID is invalid: replace it. Unchanged"
    " credentials are retried only every half hour to avoid a lockout",
    code="400",
)
LOCKED = Refused(
    SYSTEM,
    "AppRole login denied",
    fix="check OPENBAO_AUTH_MOUNT. If failed logins caused a lockout, wait until it ends or"
    " unlock the role: see docs/operate/openbao.md#approle-lockout",
    code="403",
)
REJECTED = "Kubernetes login rejected"
ONBOARD = "check OPENBAO_AUTH_MOUNT and OPENBAO_ROLE, and run `kubectl hooks onboard` again"
HOUR = 3600


def openbao_with(server: OpenBaoServer, auth: Auth, clock: Clock | None = None) -> OpenBao:
    return OpenBao(
        address=server.address,
        mount=MOUNT,
        auth=auth,
        ca_file=server.ca_file,
        clock=clock or Clock(),
    )


def reading(openbao: OpenBao, path: str) -> StoredCredential | EffectError | None:
    try:
        return openbao.bind(Deadline()).read(path)
    except EffectError as error:
        return error


@pytest.fixture
def approle(server: OpenBaoServer, tmp_path: Path) -> AppRole:
    server.write_policy("hooks", RULES)
    login = server.approle(tmp_path.name, policies=["hooks"], ttl="1h")
    (tmp_path / "role-id").write_text(login.role_id)
    (tmp_path / "secret-id").write_text(f"{login.secret_id}\n")
    return AppRole(tmp_path / "role-id", tmp_path / "secret-id")


def revoke(server: OpenBaoServer, prefix: str) -> None:
    server.client(server.root_token).adapter.post(
        f"/v1/sys/leases/revoke-prefix/auth/{prefix}/login"
    )


def test_approle_login_succeeds(server: OpenBaoServer, approle: AppRole, path: str) -> None:
    openbao = openbao_with(server, approle)
    openbao.bind(Deadline()).store(path, Credentials("orders", "secret"), after=0)
    assert reading(openbao, path) == StoredCredential(1, {}, Credentials("orders", "secret"))


def test_revoked_token_is_replaced(server: OpenBaoServer, approle: AppRole, path: str) -> None:
    openbao = openbao_with(server, approle)
    before = reading(openbao, path)
    revoke(server, "approle")
    assert before is None
    assert reading(openbao, path) is None


def test_denied_read_does_not_trigger_new_login(server: OpenBaoServer, approle: AppRole) -> None:
    def accessors() -> set[str]:
        root = server.client(server.root_token)
        return set(root.auth.token.list_accessors()["data"]["keys"])

    openbao = openbao_with(server, approle)
    before = accessors()
    outcomes = [reading(openbao, "elsewhere/shop/orders") for _ in range(20)]
    assert outcomes == [DENIED] * 20
    assert len(accessors() - before) == 1


def test_concurrent_reads_recover_from_revoked_token(
    server: OpenBaoServer, approle: AppRole, path: str
) -> None:
    openbao = openbao_with(server, approle)
    reading(openbao, path)
    revoke(server, "approle")
    found: list[object] = []
    threads = [
        threading.Thread(target=lambda: found.append(reading(openbao, path))) for _ in range(8)
    ]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert found == [None] * 8


def test_token_is_reused_for_two_thirds_of_ttl(
    server: OpenBaoServer, approle: AppRole, path: str
) -> None:
    clock = Clock()
    openbao = openbao_with(server, approle, clock)
    reading(openbao, path)
    approle.secret_id_file.write_text("not-the-secret-id")
    clock.now = 0.66 * HOUR
    before = reading(openbao, path)
    clock.now = 0.67 * HOUR
    assert before is None
    assert reading(openbao, path) == INVALID


def test_approle_files_are_reread_at_each_login(
    server: OpenBaoServer, approle: AppRole, path: str
) -> None:
    openbao = openbao_with(server, approle)
    good = approle.secret_id_file.read_text()
    approle.secret_id_file.write_text("not-the-secret-id")
    before = reading(openbao, path)
    approle.secret_id_file.write_text(good)
    assert before == INVALID
    assert reading(openbao, path) is None


@pytest.mark.exhaustive
def test_expired_secret_id_avoids_lockout_and_replacement_works(
    server: OpenBaoServer, approle: AppRole, tmp_path: Path, path: str
) -> None:
    api = server.client(server.root_token).adapter
    valid = approle.secret_id_file.read_text()
    issued = api.post(f"/v1/auth/approle/role/{tmp_path.name}/secret-id", json={"ttl": "1s"})
    approle.secret_id_file.write_text(issued["data"]["secret_id"])

    def has_expired() -> bool:
        api.post("/v1/auth/approle/tidy/secret-id")
        return reading(openbao_with(server, approle), path) == INVALID

    until(has_expired)
    replicas = [openbao_with(server, approle) for _ in range(3)]
    with ThreadPoolExecutor(8) as workers:
        outcomes = set(workers.map(lambda replica: reading(replica, path), replicas * 20))
    assert outcomes == {INVALID}
    approle.secret_id_file.write_text(valid)
    assert [reading(replica, path) for replica in replicas] == [None] * 3


def test_replicas_retry_together_so_that_the_failure_count_is_reset(
    proxy: HttpServer, approle: AppRole, path: str
) -> None:
    clock = Clock()
    logins = []
    forward = proxy.respond

    def reject(request: Request) -> Response:  # the real server's clock cannot be advanced
        if not request.path.endswith("/login"):
            return forward(request)
        logins.append(clock.now)
        return Response.of({"errors": ["invalid role or secret ID"]}, 400)

    proxy.respond = reject
    replicas = [OpenBao(address=proxy.url, mount=MOUNT, auth=approle, clock=clock) for _ in "abc"]
    for minute in range(240):
        clock.now = minute * 60
        for replica in replicas[: 1 + minute // 10]:  # their tokens expire ten minutes apart
            reading(replica, path)
    later = [at for at in logins if at >= HOUR]
    assert len(later) == 3 * 6
    assert {after - before for before, after in pairwise(later)} == {0, HOUR / 2}


def test_lockout_is_reported_and_login_resumes_after_unlock(
    server: OpenBaoServer, approle: AppRole, path: str
) -> None:
    clock = Clock()
    valid = approle.secret_id_file.read_text()
    openbao = openbao_with(server, approle, clock)
    for attempt in range(5):
        approle.secret_id_file.write_text(f"mistyped-{attempt}")
        outcome = reading(openbao, path)
        assert outcome == INVALID
    approle.secret_id_file.write_text(valid)
    assert reading(openbao, path) == LOCKED
    accessor = server.run("read", "-field=accessor", "sys/auth/approle")
    role_id = approle.role_id_file.read_text()
    server.run("write", "-f", f"sys/locked-users/{accessor}/unlock/{role_id}")
    assert reading(openbao, path) == LOCKED
    clock.now += 5
    assert reading(openbao, path) is None


def test_login_at_missing_auth_mount_is_rejected(
    server: OpenBaoServer, approle: AppRole, path: str
) -> None:
    auth = AppRole(approle.role_id_file, approle.secret_id_file, mount="elsewhere")
    assert reading(openbao_with(server, auth), path) == LOCKED


def test_replaced_token_file_applies_to_next_request(
    server: OpenBaoServer, token_file: Path, path: str
) -> None:
    openbao = openbao_with(server, TokenFile(token_file))
    good = reading(openbao, path)
    token_file.write_text(server.token(f'path "{MOUNT}/other/*" {{ capabilities = ["read"] }}'))
    powerless = reading(openbao, path)
    token_file.write_text("s.not-a-token")
    unknown = reading(openbao, path)
    token_file.unlink()
    gone = reading(openbao, path)
    token_file.write_text(server.token(RULES))
    missing = Misconfigured(SYSTEM, "the token file is missing, empty or holds something else")
    assert good is None
    assert powerless == DENIED
    assert unknown == DENIED
    assert gone == missing
    assert reading(openbao, path) is None


@pytest.fixture
def reviewer() -> Iterator[str]:
    with HttpServer(accept_any_token) as server:
        yield server.url


@pytest.fixture
def cluster(server: OpenBaoServer, reviewer: str) -> Iterator[str]:
    """The Kubernetes auth method with a role for the ServiceAccount "hooks"."""
    root = server.client(server.root_token)
    root.sys.enable_auth_method("kubernetes", path="cluster")
    root.adapter.post(
        "/v1/auth/cluster/config",
        json={
            "kubernetes_host": reviewer,
            "token_reviewer_jwt": jwt("reviewer"),
            "kubernetes_ca_cert": server.ca_file.read_text(),
            "disable_local_ca_jwt": True,
        },
    )
    server.write_policy("hooks", RULES)
    root.auth.kubernetes.create_role(
        "hooks", ["hooks"], ["hooks"], ttl="1h", policies=["hooks"], mount_point="cluster"
    )
    yield "cluster"
    root.adapter.delete("/v1/sys/auth/cluster")


def test_kubernetes_login_rereads_service_account_token(
    server: OpenBaoServer, cluster: str, tmp_path: Path, path: str
) -> None:
    file = tmp_path / "jwt"
    openbao = openbao_with(server, KubernetesAuth("hooks", cluster, file))
    file.write_text(jwt("somebody"))
    other_token = reading(openbao, path)
    file.write_text(jwt("hooks"))
    ours = reading(openbao, path)
    fix = f"{ONBOARD}. {VAULT_LOGIN_CAUSES.capitalize()}"
    assert other_token == Refused(SYSTEM, REJECTED, fix=fix, code="403")
    assert ours is None


def test_login_with_unknown_role_is_rejected(
    server: OpenBaoServer, cluster: str, tmp_path: Path, path: str
) -> None:
    file = tmp_path / "jwt"
    file.write_text(jwt("hooks"))
    openbao = openbao_with(server, KubernetesAuth("nobody", cluster, file))
    assert reading(openbao, path) == Refused(SYSTEM, REJECTED, fix=ONBOARD, code="400")


def test_read_outside_base_path_is_denied(server: OpenBaoServer, token_file: Path) -> None:
    assert reading(openbao_with(server, TokenFile(token_file)), "other/shop/orders") == DENIED
