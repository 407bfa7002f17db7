"""The API server accepts the installation manifests, which behave as documented."""

import re

import pytest
import yaml
from hvac.exceptions import Forbidden

from tests.support.cluster.installation import NAMESPACE, OVERLAY, Installation
from tests.support.cluster.operation import Operation
from tests.support.docs.pages import DOCS, section
from tests.support.server.process import until


def test_pods_are_admitted_to_restricted_namespace(installation: Installation) -> None:
    admin = installation.administrator

    def pods() -> list[str]:
        found = admin.get("pods", "-n", NAMESPACE)["items"]
        return [pod["metadata"]["labels"]["app.kubernetes.io/name"] for pod in found]

    until(lambda: pods() == [NAMESPACE, NAMESPACE])


@pytest.mark.parametrize("directory", ["crds", OVERLAY])
def test_applying_again_changes_nothing(operation: Operation, directory: str) -> None:
    """The first Pod has filled in the token and the certificate."""
    assert set(operation.secret(NAMESPACE, "database-hooks-tls")) == {
        "tls.crt",
        "tls.key",
        "ca.crt",
    }
    assert operation.administrator.kubectl("diff", "-k", directory) == ""


def test_secret_store_reads_only_its_own_team_passwords(
    installation: Installation,
) -> None:
    """With the OpenBao role that `hooks onboard` created for the SecretStore."""
    admin = installation.administrator
    store = admin.get("secretstore", "database-hooks", "-n", "team-a")["spec"]["provider"]["vault"]
    login = store["auth"]["kubernetes"]
    account = login["serviceAccountRef"]["name"]
    token = admin.run_shell(
        f"umask 077; kubectl create token {account} -n team-a >team-a.jwt",
        f"bao write -field=token auth/{login['mountPath']}/login"
        f" role={login['role']} jwt=@team-a.jwt",
    )
    reader = installation.openbao.client(token).secrets.kv.v2
    owner = installation.openbao.client(installation.openbao.root_token).secrets.kv.v2
    for team in ("team-a", "team-b"):
        owner.create_or_update_secret(
            f"postgresql/{team}/any", {"team": team}, mount_point="secret"
        )
    found = reader.read_secret_version(
        "postgresql/team-a/any", mount_point="secret", raise_on_deleted_version=True
    )
    assert found["data"]["data"] == {"team": "team-a"}
    with pytest.raises(Forbidden):
        reader.read_secret_version(
            "postgresql/team-b/any", mount_point="secret", raise_on_deleted_version=True
        )


@pytest.mark.parametrize("kind", ["PostgreSQLInstance", "PostgreSQLTenant"])
def test_kubectl_explain_describes_every_documented_field(
    installation: Installation, kind: str
) -> None:
    of_spec = section(DOCS / "reference" / "api.md", f"{kind} spec")
    fields = re.findall(r"^- \*\*`(.+?)`", of_spec, re.M)
    assert fields
    for field in fields:
        output = installation.administrator.kubectl("explain", f"{kind.lower()}.spec.{field}")
        _, _, description = output.partition("DESCRIPTION:")
        assert description.strip(), field


def test_kubectl_explain_lists_the_fields_that_the_reference_omits(installation):
    of_status = section(DOCS / "reference" / "api.md", "DruidIngestion status")
    paths = re.findall(r"`kubectl explain (\S+)`", of_status)
    assert paths
    for path in paths:
        output = installation.administrator.kubectl("explain", path)
        assert "FIELDS:" in output, path


@pytest.mark.parametrize("component", ["without-postgresql", "init-sql"])
def test_component_passes_server_dry_run(installation: Installation, component: str) -> None:
    """Applied on top of the overlay, as a server-side dry run of an upgrade."""
    admin = installation.administrator
    crd = "postgresclusters.postgres-operator.crunchydata.com.yaml"
    admin.kubectl("apply", "--server-side", "-f", f"crds/init-sql/{crd}")
    directory = installation.directory / component
    directory.mkdir()
    kustomization = {
        "resources": ["../checkout/metacontroller/base"],
        "components": [f"../checkout/metacontroller/components/{component}"],
    }
    (directory / "kustomization.yaml").write_text(yaml.safe_dump(kustomization))
    output = admin.kubectl("apply", "--dry-run=server", "-k", f"../{component}")
    assert [line for line in output.splitlines() if not line.endswith("(server dry run)")] == []
