"""Installs database-hooks without Helm, following docs/operate/kustomize.md.

Without a node no Pod runs, so the commands of `kubectl exec` run locally.
tests/e2e/node runs docs/start/install.md verbatim.
"""

import shutil
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

import yaml

from hooks.shared.manifests import Manifest
from hooks_demo.samples import LocalServer, localized
from hooks_demo.servers.openbao import OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer
from metalocal.processes import free_port
from tests.support.cluster import third_party
from tests.support.cluster.administrator import Administrator, administrator
from tests.support.cluster.control_plane import ControlPlane
from tests.support.docs.pages import INSTALL, KUSTOMIZE, ROOT, blocks, split_commands

NAMESPACE = "database-hooks"
ADMIN_SECRET = "shared-postgresql-admin"
TEAMS = ("team-a", "team-b")
OPENBAO = "https://openbao.openbao:8200"
"""The OpenBao address in the guide."""
OVERLAY = "examples/kustomize/postgresql"
SWEEP_SECONDS = "2"


@dataclass(frozen=True)
class Installation:
    """A cluster with database-hooks installed, and the servers outside it."""

    directory: Path
    control_plane: ControlPlane
    administrator: Administrator
    postgres: PostgresServer
    openbao: OpenBaoServer
    address: str
    """The controller's listen address. Without a node, its Service has no endpoints."""

    @property
    def ca_file(self) -> Path:
        """The CA of the controller's certificate; it exists once the first Pod has started."""
        return self.directory / "hooks-ca.crt"

    def sample(self, name: str) -> list[Manifest]:
        """Return a sample adapted to the local server, preceded by any new admin Secret."""
        path = self.administrator.checkout / "samples" / f"{name}.yaml"
        local = LocalServer.of(self.postgres)
        found = localized(yaml.safe_load_all(path.read_text()), local, NAMESPACE)
        existing = [
            ("Secret", ADMIN_SECRET),
            *(("Namespace", name) for name in (NAMESPACE, *TEAMS)),
        ]
        return [each for each in found if (each["kind"], each["metadata"]["name"]) not in existing]


def prepared(
    directory: Path, control_plane: ControlPlane, postgres: PostgresServer, openbao: OpenBaoServer
) -> Installation:
    """Set up everything outside the controller's namespace, with a SecretStore for each team."""
    installation = supplied(directory, control_plane, postgres, openbao)
    write_overlay(installation, cluster_store=False)
    _onboard(installation)
    for team in TEAMS:
        set_up_team(installation, team)
    return installation


def supplied(
    directory: Path, control_plane: ControlPlane, postgres: PostgresServer, openbao: OpenBaoServer
) -> Installation:
    """Return a cluster that has only the prerequisites."""
    admin = administrator(directory, control_plane, openbao)
    address = f"127.0.0.1:{free_port()}"
    installation = Installation(directory, control_plane, admin, postgres, openbao, address)
    supply(installation)
    return installation


def supply(installation: Installation) -> None:
    """Set up the prerequisites that the guide lists."""
    for path in third_party.crds():
        installation.administrator.kubectl("apply", "--server-side", "-f", str(path))
    installation.administrator.await_crds()
    prepare_servers(installation)


def prepare_servers(installation: Installation) -> None:
    """Prepare OpenBao, and save PostgreSQL's CA and admin credentials."""
    prepare_openbao(installation.administrator, installation.control_plane, installation.openbao)
    files = {
        "postgresql.crt": installation.postgres.ca_file.read_text(),
        "username": installation.postgres.admin.name,
        "password": installation.postgres.admin.password,
    }
    for name, text in files.items():
        (installation.administrator.checkout / name).write_text(text)


def install(installation: Installation) -> None:
    """Run the installation steps of the guide."""
    admin = installation.administrator
    admin.run_shell(_command("kubectl apply -k crds"))
    admin.await_crds()
    admin.run_shell(_command(f"kubectl apply -k {OVERLAY}"))
    create = _command(f"create secret generic {ADMIN_SECRET}")
    name = installation.postgres.admin.name
    admin.run_shell("password=$(cat password)", create.replace("hooks_admin", name))


def set_up_team(installation: Installation, team: str) -> None:
    """Create a namespace whose SecretStore can read the credentials of its own Tenants."""
    installation.administrator.kubectl("create", "namespace", team)
    _onboard(installation, team)


def prepare_openbao(
    admin: Administrator, control_plane: ControlPlane, openbao: OpenBaoServer
) -> None:
    """Save the CA of OpenBao, which runs outside the cluster, and let it verify tokens."""
    (admin.checkout / "openbao.crt").write_text(openbao.ca_file.read_text())
    admin.kubectl("create", "serviceaccount", "openbao", "-n", "default")
    admin.kubectl(
        *("create", "clusterrolebinding", "openbao", "--clusterrole=system:auth-delegator"),
        "--serviceaccount=default:openbao",
    )
    admin.run_shell(
        "umask 077; kubectl create token openbao -n default --duration=24h >reviewer.jwt",
        "bao auth enable kubernetes",
        f"bao write auth/kubernetes/config kubernetes_host={control_plane.url}"
        f" kubernetes_ca_cert=@{control_plane.ca_file}"
        " token_reviewer_jwt=@reviewer.jwt",
    )


def _command(text: str) -> str:
    script = "".join(block.text for page in (INSTALL, KUSTOMIZE) for block in blocks(page, "sh"))
    (found,) = (command for command in split_commands(script) if text in command)
    return found


def edit_overlay(installation: Installation) -> Path:
    """Make the guide's edits to the shipped overlay, and return its directory."""
    overlay = installation.administrator.checkout / OVERLAY
    shutil.copytree(ROOT / OVERLAY, overlay, dirs_exist_ok=True)
    settings = overlay / "settings.yaml"
    settings.write_text(settings.read_text().replace(OPENBAO, installation.openbao.address))
    installation.administrator.run_shell(_command("cp postgresql.crt"))
    return overlay


def write_overlay(installation: Installation, *, cluster_store: bool) -> None:
    """Write the guide's overlay with Druid added, and with or without its ClusterSecretStore."""
    overlay = edit_overlay(installation)
    kustomization = yaml.safe_load((overlay / "kustomization.yaml").read_text())
    if not cluster_store:
        for key in ("components", "secretGenerator", "replacements"):
            kustomization[key].clear()
        kustomization["patches"].remove({"path": "store.yaml"})
    kustomization["components"].append("../../../metacontroller/components/druid")
    kustomization["patches"] += third_party.patches(
        installation.administrator.checkout, installation.address
    )
    (overlay / "kustomization.yaml").write_text(yaml.safe_dump(kustomization))
    settings = yaml.safe_load((overlay / "settings.yaml").read_text())
    (container,) = settings["spec"]["template"]["spec"]["containers"]
    container["env"].append({"name": "SWEEP_SECONDS", "value": SWEEP_SECONDS})
    (overlay / "settings.yaml").write_text(yaml.safe_dump(settings))


def _onboard(installation: Installation, *team: str) -> None:
    """Run the script that `hooks onboard` prints with the settings of the overlay."""
    admin = installation.administrator
    built = yaml.safe_load_all(admin.kubectl("kustomize", OVERLAY))
    (deployment,) = (each for each in built if each["kind"] == "Deployment")
    (container,) = deployment["spec"]["template"]["spec"]["containers"]
    ca_file = str(admin.checkout / "openbao.crt")
    environment = {
        each["name"]: ca_file if each["name"].endswith("_FILE") else each.get("value", NAMESPACE)
        for each in container["env"]
    }
    token = installation.directory / "onboard.jwt"
    token.write_text(admin.kubectl("create", "token", "openbao", "-n", "default"))
    printed = subprocess.run(
        [sys.executable, "-m", "hooks", "onboard", *team],
        env=environment | {"HOOK_TOKEN_FILES": ca_file, "OPENBAO_JWT_FILE": str(token)},
        cwd=ROOT,
        capture_output=True,
        text=True,
        check=True,
    )
    admin.run_shell(printed.stdout)
