"""The PostgresCluster CRD is created if absent and never overwrites an operator's CRD."""

import os
import re
import subprocess
from collections.abc import Iterator
from copy import deepcopy
from dataclasses import dataclass

import pytest
import yaml

from hooks.shared.manifests import Manifest
from hooks_demo.servers.certificates import Authority
from tests.e2e.apiserver.init_sql_objects import kinds, postgres_cluster
from tests.support.cluster import control_plane as control_planes
from tests.support.cluster.control_plane import ControlPlane
from tests.support.cluster.established import await_crds
from tests.support.docs.pages import ROOT
from tests.support.results import CommandResult
from tests.support.tools.programs import program

CRD = "crd/postgresclusters.postgres-operator.crunchydata.com"


@dataclass(frozen=True)
class User:
    """Runs commands in this repository."""

    control_plane: ControlPlane

    def run(self, command: str, *, stdin: str = "") -> CommandResult:
        """Run a command; return its exit code and output."""
        kubeconfig = self.control_plane.kubeconfig
        environment = {
            "PATH": f"{program('kubectl').parent}:{os.defpath}",
            "KUBECONFIG": str(kubeconfig),
            "HOME": str(kubeconfig.parent),
        }
        ended = subprocess.run(
            ["/bin/bash", "-c", command],
            env=environment,
            cwd=ROOT,
            input=stdin,
            text=True,
            capture_output=True,
            check=False,
        )
        return CommandResult(ended.returncode, ended.stdout + ended.stderr)

    def applies(self, manifest: Manifest) -> None:
        code, output = self.run("kubectl apply -f -", stdin=yaml.safe_dump(manifest))
        assert code == 0, output

    def sees(self, name: str) -> Manifest:
        code, output = self.run(f"kubectl get {name} -n default -o yaml")
        assert code == 0, output
        found: Manifest = yaml.safe_load(output)
        return found


@pytest.fixture(scope="module")
def user(tmp_path_factory: pytest.TempPathFactory, authority: Authority) -> Iterator[User]:
    with control_planes.started(tmp_path_factory.mktemp("crd"), authority) as started:
        yield User(started)


@pytest.fixture
def operator(user: User) -> Iterator[None]:
    """An operator's CRD with two versions, and one PostgresCluster."""
    crd = kinds(managed=True)
    (stored,) = crd["spec"]["versions"]
    crd["spec"]["versions"].append(deepcopy(stored) | {"name": "v1", "storage": False})
    user.applies(crd)
    await_crds(user.control_plane.kubeconfig)
    cluster = postgres_cluster("hippo", managed=True)
    cluster["metadata"] |= {"namespace": "default", "finalizers": []}
    user.applies(cluster)
    yield
    user.run(f"kubectl delete {CRD}")


def suggested_command(user: User) -> str:
    """Return the command suggested by `kubectl apply -k`, which the first release documented."""
    code, output = user.run("kubectl apply -k crds/init-sql")
    assert code != 0
    (command,) = re.findall(r"kubectl create -f [^\s\"]+", output)
    return str(command)


@pytest.mark.usefixtures("operator")
def test_operator_crd_is_not_replaced_or_deleted(user: User) -> None:
    spec_before = user.sees(CRD)["spec"]
    cluster_before = user.sees("postgrescluster/hippo")
    code, output = user.run(suggested_command(user))
    assert code != 0
    assert "AlreadyExists" in output
    deletion = user.run("kubectl delete -k crds/init-sql")
    assert deletion.code != 0
    assert user.sees(CRD)["spec"] == spec_before
    assert user.sees("postgrescluster/hippo") == cluster_before


def test_crd_is_created_when_absent(user: User) -> None:
    code, output = user.run(suggested_command(user))
    assert code == 0, output
    await_crds(user.control_plane.kubeconfig)
    assert user.sees(CRD)["status"]["acceptedNames"]["kind"] == "PostgresCluster"
