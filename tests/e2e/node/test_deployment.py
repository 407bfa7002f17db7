"""The documented Deployment on a real node: startup, hardening and connectivity."""

import json
import re
import sys

import pytest
import requests

from hooks.shared.manifests import Manifest
from tests.e2e.node.deployment import DEPLOYMENT, PODS, PROVISION, Deployed, await_rollout
from tests.e2e.node.names import with_cluster_names
from tests.e2e.node.prerequisites import NAME
from tests.e2e.node.programs import run
from tests.support.cluster.installation import NAMESPACE
from tests.support.docs.output import assert_shown
from tests.support.docs.pages import INSTALL, PREREQUISITES, spans

_RIGHTS = r"""
import json, re
print(json.dumps(dict(re.findall(
    r"^(Uid|Gid|CapEff|CapBnd|NoNewPrivs|Seccomp):\s+(\w+)", open("/proc/1/status").read(), re.M
))))
"""
_WRITING = """
import errno, pathlib
for place in ("/", "/app", "/venv", "/etc/database-hooks/token", "/var/lib", "/tmp"):
    file = pathlib.Path(place, "file")
    try:
        file.touch()
        file.unlink()
        print(place, "can be written to")
    except OSError as error:
        print(place, errno.errorcode[error.errno])
"""
_LOOKING = """
import importlib.util, shutil
print(importlib.util.find_spec("pip"))
print(*filter(None, map(shutil.which, ("cc", "curl", "gcc", "git"))))
"""


def _pods(hooks: Deployed) -> list[Manifest]:
    """Return the Pods that are not terminating."""
    found: list[Manifest] = hooks.administrator.get("pods", *PODS)["items"]
    return [pod for pod in found if "deletionTimestamp" not in pod["metadata"]]


def _inside(hooks: Deployed, code: str) -> str:
    words = ("exec", "-n", NAMESPACE, DEPLOYMENT, "--", "python", "-c", code)
    return hooks.administrator.kubectl(*words)


def test_both_replicas_are_ready_and_none_was_restarted(hooks: Deployed) -> None:
    found = [pod["status"]["containerStatuses"] for pod in _pods(hooks)]
    states = [(each["ready"], each["restartCount"]) for statuses in found for each in statuses]
    assert states == [(True, 0), (True, 0)]


def test_commands_print_what_the_guide_shows(hooks: Deployed) -> None:
    registered, queried, _ = hooks.printed[PROVISION]
    assert_shown(INSTALL, PROVISION, registered)
    assert_shown(INSTALL, PROVISION, queried, 1)


def _passed_checks(printed: str) -> set[str]:
    return set(re.findall(r"(?m)^ok +([\w ]+):", printed))


def test_prerequisites_pass_the_first_check(hooks: Deployed) -> None:
    (printed,) = hooks.printed[PREREQUISITES]
    passed = _passed_checks(printed)
    assert {"MetacontrollerVersion", "MetacontrollerFlags"} <= passed
    assert {"ExternalSecretsVersion", "ExternalSecretsFlags"} <= passed
    assert "docs/start/install.md#install-the-controller" in printed


def test_installation_passes_the_last_check(hooks: Deployed) -> None:
    passed = _passed_checks(hooks.printed[PROVISION][-1])
    assert {"Controller", "Instance shared"} <= passed
    assert {"VaultLogin", "VaultPolicy", "VaultMount"} <= passed
    assert {"Store", "StoreConnection", "StoreLogin"} <= passed


def test_guide_finds_the_architecture_of_the_nodes(hooks: Deployed) -> None:
    (command,) = (span for span in spans(INSTALL) if span.startswith("kubectl get nodes"))
    header, row = hooks.administrator.run_shell(command).splitlines()
    columns = dict(zip(header.split(), row.split(), strict=True))
    assert f"linux/{columns['ARCH']}" in spans(INSTALL)


def test_process_runs_unprivileged(hooks: Deployed) -> None:
    assert json.loads(_inside(hooks, _RIGHTS)) == {
        "Uid": "65532",
        "Gid": "65532",
        "CapEff": "0000000000000000",
        "CapBnd": "0000000000000000",
        "NoNewPrivs": "1",
        "Seccomp": "2",
    }


def test_filesystem_is_read_only(hooks: Deployed) -> None:
    assert _inside(hooks, _WRITING).splitlines() == [
        "/ EROFS",
        "/app EROFS",
        "/venv EROFS",
        "/etc/database-hooks/token EROFS",
        "/var/lib EROFS",
        "/tmp EROFS",  # noqa: S108  inside the Pod
    ]


def test_image_has_no_pip_or_build_tools(hooks: Deployed) -> None:
    assert _inside(hooks, _LOOKING) == "None\n\n"


@pytest.mark.parametrize(
    ("authorization", "code"),
    [
        pytest.param("", 401, id="no-token"),
        pytest.param("Bearer wrong", 401, id="wrong-token"),
        pytest.param("Bearer {token}", 400, id="good-token-and-no-request"),
    ],
)
def test_request_through_service_requires_token(
    hooks: Deployed, authorization: str, code: int
) -> None:
    connection = hooks.connection
    headers = {"Authorization": authorization.format(token=connection.token)}
    url = f"{connection.base_url}/tenant/sync"
    with connection.session() as session:
        assert session.post(url, headers=headers, timeout=10).status_code == code


def test_plaintext_request_is_rejected(hooks: Deployed) -> None:
    url = hooks.connection.base_url.replace("https://", "http://")
    with pytest.raises(requests.ConnectionError):
        requests.get(f"{url}/healthz", timeout=10)


def test_service_is_reachable_by_dns_name(hooks: Deployed) -> None:
    url = f"https://{NAME}:8080/readyz"
    code = (
        "import ssl, urllib.request as r;"
        f"c = ssl.create_default_context(cafile='{hooks.connection.ca_file}');"
        f"print(r.urlopen('{url}', timeout=10, context=c).status)"
    )
    assert run(*with_cluster_names(sys.executable, "-c", code)) == "200\n"


def test_disruption_budget_blocks_second_eviction(hooks: Deployed) -> None:
    admin = hooks.administrator
    first, second = (pod["metadata"]["name"] for pod in _pods(hooks))
    assert "Success" in admin.kubectl(*_eviction(first), stdin=_eviction_of(first))
    refused = admin.is_refused(*_eviction(second), stdin=_eviction_of(second))
    assert "Cannot evict pod as it would violate the pod's disruption budget." in refused
    await_rollout(admin)
    assert len(_pods(hooks)) == 2


def _eviction(pod: str) -> tuple[str, ...]:
    path = f"/api/v1/namespaces/{NAMESPACE}/pods/{pod}/eviction"
    return ("create", "--raw", path, "-f", "-")


def _eviction_of(pod: str) -> str:
    metadata = {"name": pod, "namespace": NAMESPACE}
    return json.dumps({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": metadata})
