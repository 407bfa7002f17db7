"""Each check of the vault and the store fails for its own cause, and passes after its fix."""

import base64
import uuid
from dataclasses import dataclass
from pathlib import Path

import pytest

from hooks import wiring
from hooks.commands import onboard
from hooks.commands.check import results, store
from hooks.commands.check import vault as vault_checks
from hooks.core.deadline import Deadline
from hooks.core.errors import Denied
from hooks.settings import Settings
from hooks_demo.samples import opaque_secret
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import MOUNT, OpenBaoServer
from metalocal.http_server import Fault, HttpServer, Response
from metalocal.processes import free_port
from tests.support.builders import tenant
from tests.support.kubernetes import SimulatedApi
from tests.support.listener import Listener
from tests.support.manifests.files import ROOT, load
from tests.support.openbao import accept_any_token, fault_proxy, jwt, run_script, shell_of
from tests.support.server.process import environ

NAMESPACE = "database-hooks"
STORE_TOKEN = jwt("default", "database-hooks", namespace=NAMESPACE)
STORE_CRDS = [
    each
    for each in load(ROOT / "tests" / "support" / "cluster" / "external-secrets-crds.yaml")
    if each["spec"]["names"]["kind"].endswith("Store")
]


@dataclass
class Controller:
    """The settings of a controller that has its own auth mount, role and base path."""

    server: OpenBaoServer
    name: str
    variables: dict[str, str]
    home: Path

    @property
    def settings(self):
        return Settings.from_env(self.variables)

    def diagnostics(self, seconds=60):
        return wiring.vault(self.settings).diagnostics(Deadline(seconds))

    def check(self):
        return vault_checks.check(self.settings, self.diagnostics())

    def run(self, script):
        result = run_script(shell_of(self.server, self.home), script)
        assert result.code == 0

    def onboard(self):
        self.run(onboard.for_all_namespaces(self.settings))

    def apply_fix(self, result):
        command = result.fix[0].removeprefix("run ")
        if command == "kubectl hooks onboard --all-namespaces | sh":
            self.onboard()
        else:
            self.run(command)

    def store(self, **changes):
        """Return the ClusterSecretStore that the manifests have for these settings."""
        path = ROOT / "metacontroller/components/cluster-secret-store/clustersecretstore.yaml"
        (found,) = load(path)
        provider = found["spec"]["provider"]["vault"]
        provider["auth"]["kubernetes"] |= {"mountPath": self.name, "role": self.store_role}
        provider |= {"server": self.server.address, "caBundle": encoded(self.server.ca_file)}
        provider |= changes
        return found | ready("True")

    @property
    def store_role(self):
        return onboard.all_namespaces_role(self.settings)

    def check_store(self, *objects, token=STORE_TOKEN, errors=()):
        api = SimulatedApi()
        api.errors.update(errors)
        for each in STORE_CRDS:
            api.cluster.create(each)
        for each in objects:
            api.cluster.load(each)
        return store.check(self.settings, api.client(), self.diagnostics(), token)


def encoded(ca_file):
    return base64.b64encode(ca_file.read_bytes()).decode()


def ready(status):
    return {"status": {"conditions": [{"type": "Ready", "status": status}]}}


def states(found):
    return [each.state for each in found]


def only_failure(found):
    """Return the one failed check. No check that it blocks may pass."""
    (failure,) = (each for each in found if each.state == "failed")
    return failure


def assert_healthy(controller):
    assert [(each.name, each.state) for each in controller.check()] == [
        (name, "passed") for name in results.VAULT
    ]


def configured(server, reviewer, directory):
    name = f"c{uuid.uuid4().hex[:8]}"
    root = server.client(server.root_token)
    root.sys.enable_auth_method("kubernetes", path=name)
    config = {"kubernetes_host": reviewer.url, "kubernetes_ca_cert": server.ca_file.read_text()}
    root.adapter.post(f"/v1/auth/{name}/config", json=config | {"disable_local_ca_jwt": True})
    (directory / "jwt").write_text(jwt("database-hooks", "api", namespace=NAMESPACE))
    variables = environ(directory) | {
        "OPENBAO_ADDRESS": server.address,
        "OPENBAO_CA_FILE": str(server.ca_file),
        "OPENBAO_AUTH": "kubernetes",
        "OPENBAO_AUTH_MOUNT": name,
        "OPENBAO_ROLE": name,
        "OPENBAO_JWT_FILE": str(directory / "jwt"),
        "SECRET_STORE_KIND": "ClusterSecretStore",
        "SECRET_STORE_NAME": "",
    }
    return Controller(server, name, variables, directory)


@pytest.fixture(scope="module")
def reviewer():
    with HttpServer(accept_any_token) as server:
        yield server


@pytest.fixture(scope="module")
def onboarded(openbao, reviewer, tmp_path_factory):
    found = configured(openbao, reviewer, tmp_path_factory.mktemp("onboarded"))
    found.onboard()
    return found


@pytest.fixture
def controller(onboarded):
    """An onboarded controller, whose settings a test may change."""
    return Controller(onboarded.server, onboarded.name, dict(onboarded.variables), onboarded.home)


@pytest.mark.variants("exhaustive")
def test_login_policy_and_mount_are_fixed_in_turn(openbao_or_vault, reviewer, tmp_path):
    controller = configured(openbao_or_vault, reviewer, tmp_path)
    controller.variables["OPENBAO_MOUNT"] = controller.name
    found = controller.check()
    assert states(found) == ["passed"] * 3 + ["failed"] + ["not checked"] * 2
    controller.apply_fix(only_failure(found))
    mount = only_failure(controller.check())
    assert mount.name == "VaultMount"
    assert mount.message == f"there is no mount {controller.name}"
    controller.apply_fix(mount)
    assert_healthy(controller)

    name = f"{controller.name}.{controller.name}.postgresql"
    rules = onboard.controller_policy(controller.name, "postgresql")
    controller.server.write_policy(name, rules.replace(', "delete"', ""))
    policy = only_failure(controller.check())
    assert (
        policy.message
        == f"the controller lacks delete on metadata under {controller.name}/postgresql"
    )
    controller.apply_fix(policy)
    assert_healthy(controller)


@pytest.mark.exhaustive
def test_kv1_mount_fails(controller):
    root = controller.server.client(controller.server.root_token)
    root.sys.enable_secrets_engine("kv", path="check-v1", options={"version": "1"})
    (controller.home / "root").write_text(controller.server.root_token)
    token = {"OPENBAO_AUTH": "token", "OPENBAO_TOKEN_FILE": str(controller.home / "root")}
    controller.variables |= token | {"OPENBAO_MOUNT": "check-v1"}
    assert only_failure(controller.check()).message == "check-v1 is not a KV v2 mount"
    controller.variables["OPENBAO_MOUNT"] = MOUNT
    assert_healthy(controller)


@pytest.mark.exhaustive
def test_token_that_cannot_list_its_capabilities_does_not_pass(controller, tmp_path):
    file = tmp_path / "token"
    file.write_text("invalid")
    controller.variables |= {"OPENBAO_AUTH": "token", "OPENBAO_TOKEN_FILE": str(file)}
    assert only_failure(controller.check()).name == "VaultLogin"
    file.write_text(controller.server.token(onboard.controller_policy(MOUNT, "postgresql")))
    assert states(controller.check()) == ["passed"] * 4 + ["not checked", "passed"]
    file.write_text(controller.server.token(onboard.controller_policy(MOUNT, "elsewhere")))
    assert only_failure(controller.check()).name == "VaultPolicy"


@pytest.mark.exhaustive
def test_refused_token_review_names_the_reviewer_after_onboard(openbao, tmp_path):
    with HttpServer(lambda _: Response.of({"kind": "Status", "code": 403}, 403)) as forbidden:
        controller = configured(openbao, forbidden, tmp_path)
        controller.onboard()
        of_controller = only_failure(controller.check())
        of_store = only_failure(controller.check_store(controller.store()))
    for failure in (of_controller, of_store):
        assert failure.fix[0] == "run kubectl hooks onboard --all-namespaces | sh"
        assert "system:auth-delegator" in failure.fix[1]


@pytest.mark.exhaustive
def test_onboard_prints_the_path_for_which_it_refuses_a_role(openbao, reviewer, tmp_path):
    controller = configured(openbao, reviewer, tmp_path)
    controller.onboard()
    without_data = 'path "secret/postgresql/*" { capabilities = ["read"] }'
    openbao.write_policy(f"{controller.store_role}@{controller.name}", without_data)
    script = f"exec 2>&1\n{onboard.for_all_namespaces(controller.settings)}"
    code, output = run_script(shell_of(openbao, tmp_path), script)
    assert code == 1
    assert output.endswith('\nits policy has the path "secret/postgresql/*"\n')


def test_untrusted_certificate_fails(controller, tmp_path):
    controller.variables["OPENBAO_CA_FILE"] = str(Authority(tmp_path / "other").ca_file)
    assert states(controller.check()) == ["failed"] + ["not checked"] * 5
    controller.variables["OPENBAO_CA_FILE"] = str(controller.server.ca_file)
    assert_healthy(controller)


def test_plain_http_is_a_warning(controller):
    with fault_proxy(controller.server) as proxy:
        controller.variables["OPENBAO_ADDRESS"] = proxy.url
        assert states(controller.check()) == ["warning"] + ["passed"] * 5


@pytest.mark.exhaustive
def test_server_that_hangs_fails(controller):
    with Listener(b"HTTP/1.1 200 OK", every=3600) as silent:
        controller.variables["OPENBAO_ADDRESS"] = silent.url
        found = vault_checks.check(controller.settings, controller.diagnostics(seconds=2))
    assert states(found) == ["not checked", "failed"] + ["not checked"] * 4


def test_address_that_ends_in_v1_is_not_called_sealed(controller):
    controller.variables["OPENBAO_ADDRESS"] += "/v1"
    failure = only_failure(controller.check())
    assert failure.name == "VaultServer"
    assert "Check OPENBAO_ADDRESS, which must not end in /v1" in failure.message


@pytest.mark.parametrize("path", ["/sys/health", "/login", "/capabilities-self", "/mounts/"])
def test_rejection_by_an_ingress_is_not_blamed_on_the_vault(controller, path):
    with fault_proxy(controller.server) as proxy:
        proxy.faults.append(Fault(path=path, status=403, body="<html>Forbidden</html>"))
        controller.variables["OPENBAO_ADDRESS"] = proxy.url
        failure = only_failure(controller.check())
    assert failure.message.endswith(
        "(403). Check OPENBAO_ADDRESS, which must not end in /v1, and any ingress or proxy in"
        " between"
    )
    assert "OPENBAO_ADDRESS" in failure.fix[0]


def test_old_release_fails(controller):
    health = {"initialized": True, "version": "2.3.2", "performance_standby": False}
    with HttpServer(lambda _: Response.of(health)) as old:
        controller.variables["OPENBAO_ADDRESS"] = old.url
        failure = only_failure(controller.check())
    assert failure.message == "OpenBao 2.3.2 is too old"
    assert failure.fix == ("upgrade it to 2.4 or later",)


@pytest.mark.exhaustive
def test_namespace_on_vault_community_fails(vault, reviewer, tmp_path):
    controller = configured(vault, reviewer, tmp_path)
    controller.onboard()
    controller.variables["OPENBAO_NAMESPACE"] = "team"
    assert only_failure(controller.check()).fix == ("unset OPENBAO_NAMESPACE",)
    del controller.variables["OPENBAO_NAMESPACE"]
    assert_healthy(controller)


@pytest.mark.exhaustive
def test_standby_and_sealed_server_fail(authority, reviewer, tmp_path):
    ports = dict.fromkeys(("cluster_port", "advertised_port"), free_port())
    with OpenBaoServer.start(tmp_path / "active", authority, clustered=True) as active:
        controller = configured(active, reviewer, tmp_path)
        controller.onboard()
        with OpenBaoServer.start_standby(tmp_path / "standby", authority, active, **ports) as other:
            controller.variables["OPENBAO_ADDRESS"] = other.address
            assert only_failure(controller.check()).name == "VaultActiveNode"
        controller.variables["OPENBAO_ADDRESS"] = active.address
        assert_healthy(controller)
        active.seal()
        assert only_failure(controller.check()).fix == ("run bao operator unseal",)
        active.unseal()
        assert_healthy(controller)


@pytest.mark.exhaustive
def test_role_of_the_cluster_store_is_verified_by_a_login(openbao, reviewer, tmp_path):
    controller = configured(openbao, reviewer, tmp_path)
    controller.run(onboard.for_controller(controller.settings))
    role = controller.store_role
    policy = f"{controller.store_role}@{controller.name}"
    openbao.write_policy("whole-base-path", onboard.reader_policy(MOUNT, "postgresql"))
    faults = {
        "was rejected": "true",  # onboard ran without --all-namespaces
        "its policy needs read on secret/data/postgresql/<namespace>/*": (
            # The auth mount has a new accessor.
            f"bao policy read {policy} | sed 's/auth_kubernetes_/&0/' | bao policy write {policy} -"
        ),
        "lets a namespace read the passwords of others": (
            f"bao write auth/{controller.name}/role/{role} token_policies={policy},whole-base-path"
        ),
    }
    for problem, script in faults.items():
        controller.run(script)
        failure = only_failure(controller.check_store(controller.store()))
        assert failure.name == "StoreLogin"
        assert failure.message.endswith(problem)
        controller.apply_fix(failure)
        assert states(controller.check_store(controller.store())) == ["passed"] * 3


def test_cluster_store_must_exist_name_the_mount_and_be_ready(controller):
    for objects in ([], [controller.store(path="other")], [controller.store() | ready("False")]):
        assert states(controller.check_store(*objects)) == ["failed", *["not checked"] * 2]


def test_store_that_is_not_ready_points_to_the_log_of_external_secrets(controller):
    failure, *_ = controller.check_store(controller.store() | ready("False"))
    command = "kubectl -n external-secrets logs deployment/external-secrets"
    assert f"if its Events have no details, run {command}" in failure.fix


def test_cluster_store_that_cannot_be_examined_does_not_pass(controller):
    found = controller.store()
    forbidden = {"get": Denied("Kubernetes", "forbidden")}
    assert states(controller.check_store(found, token=""))[1:] == ["passed", "not checked"]
    assert states(controller.check_store(found | {"status": {}}))[::2] == ["not checked", "passed"]
    assert states(controller.check_store(controller.store(auth={})))[1:] == [
        "passed",
        "not checked",
    ]
    assert states(controller.check_store(found, errors=forbidden)) == ["not checked"] * 3


def test_cluster_store_must_trust_the_server(controller, tmp_path):
    def connection(*objects, **changes):
        return controller.check_store(controller.store(**changes), *objects)[1]

    right = controller.server.ca_file
    wrong = Authority(tmp_path / "other").ca_file
    for bundle in (
        encoded(wrong),
        "bm90IFBFTQ==",
        "?",
        base64.b64encode(b"-----BEGIN \xff").decode(),
    ):
        failure = connection(caBundle=bundle)
        assert failure.name == "StoreConnection"
        assert failure.state == "failed"
    assert failure.fix[0].startswith("set the store's caBundle to the server's CA in base64")
    assert connection(caBundle=encoded(right)).state == "passed"
    assert connection(caBundle=base64.b64encode(encoded(right).encode()).decode()).state == "passed"
    assert connection(caBundle="").state == "warning"  # its image may have that CA

    source = {"type": "Secret", "name": "ca", "namespace": NAMESPACE, "key": "ca.crt"}
    for ca_file, state in ((right, "passed"), (wrong, "failed")):
        secret = opaque_secret(NAMESPACE, "ca", {"ca.crt": ca_file.read_text()})
        assert connection(secret, caBundle="", caProvider=source).state == state
        config_map = secret | {"kind": "ConfigMap", "data": {"ca.crt": ca_file.read_text()}}
        other = source | {"type": "ConfigMap"}
        assert connection(config_map, caBundle="", caProvider=other).state == state
    assert connection(caBundle="", caProvider=source).state == "failed"
    assert "caProvider names" in connection(caBundle="", caProvider=source).fix[0]


@pytest.mark.parametrize(
    ("changes", "state"),
    [
        ({"server": "https://openbao.example:8200"}, "not checked"),
        ({"server": "https://openbao.example:port"}, "not checked"),
        ({"namespace": "other"}, "failed"),
        ({"version": "v1"}, "failed"),
    ],
)
def test_cluster_store_that_differs_from_the_settings_does_not_pass(controller, changes, state):
    _, connection, *_ = controller.check_store(controller.store(**changes))
    assert connection.state == state
    same = controller.store(server=f"{controller.server.address.upper()}/")
    _, connection, *_ = controller.check_store(same)
    assert connection.state == "passed"


def test_each_namespace_with_a_tenant_needs_a_secret_store(controller):
    def secret_store(name):
        metadata = {"name": name, "namespace": "team-a"}
        return controller.store() | {"kind": "SecretStore", "metadata": metadata}

    controller.variables["SECRET_STORE_KIND"] = "SecretStore"
    assert states(controller.check_store()) == ["not checked"]
    (failure,) = controller.check_store(tenant())
    assert failure.subject == "team-a"
    assert failure.fix == ("run kubectl hooks onboard team-a | sh",)
    for name in ("database-hooks", "openbao"):
        assert states(controller.check_store(tenant(), secret_store(name))) == ["passed"]


def test_unconfigured_kubernetes_auth_gets_the_advice_for_a_login(openbao, reviewer, tmp_path):
    controller = configured(openbao, reviewer, tmp_path)
    root = openbao.client(openbao.root_token)
    root.sys.disable_auth_method(controller.name)
    root.sys.enable_auth_method("kubernetes", path=controller.name)
    role = {"bound_service_account_names": "*", "bound_service_account_namespaces": NAMESPACE}
    root.adapter.post(f"/v1/auth/{controller.name}/role/{controller.name}", json=role)
    failure = only_failure(controller.check())
    assert failure.name == results.VAULT_LOGIN
    assert failure.fix == (
        "run kubectl hooks onboard --all-namespaces | sh",
        "if the server is outside the cluster, see docs/start/openbao.md#external-server",
    )


APP_ROLE = {"appRole": {"path": "approle", "roleId": "reader", "secretRef": {"name": "approle"}}}


def with_provider(controller, name, **changes):
    """Return the store with another provider, which has the same connection and an AppRole."""
    found = controller.store(auth=APP_ROLE, **changes)
    return found | {"spec": {"provider": {name: found["spec"]["provider"]["vault"]}}}


@pytest.mark.parametrize(
    ("name", "changes", "expected"),
    [
        ("openBao", {}, ["passed", "passed", "not checked"]),
        ("openBao", {"namespace": "other"}, ["passed", "failed", "not checked"]),
        ("webhook", {"path": None}, ["not checked"] * 3),
    ],
)
def test_only_known_providers_are_checked(controller, name, changes, expected):
    found = controller.check_store(with_provider(controller, name, **changes))
    assert states(found) == expected


def test_openbao_provider_without_a_path_reads_the_mount_kv(controller):
    found = with_provider(controller, "openBao", path=None)
    failure = only_failure(controller.check_store(found))
    controller.variables["OPENBAO_MOUNT"] = "kv"
    state, *_ = controller.check_store(found)
    assert failure.fix == ("set its spec.provider.openBao.path to secret",)
    assert state.state == "passed"


@pytest.mark.parametrize("name", ["openBao", "webhook"])
def test_onboard_is_not_advised_for_a_secret_store_with_another_provider(controller, name):
    controller.variables["SECRET_STORE_KIND"] = "SecretStore"
    identity = {"kind": "SecretStore", "metadata": {"name": NAMESPACE, "namespace": "team-a"}}
    found = with_provider(controller, name) | identity | ready("False")
    (failure,) = controller.check_store(tenant(), found)
    assert failure.message == "SecretStore database-hooks is not Ready"
    assert "onboard" not in str(failure.fix)
