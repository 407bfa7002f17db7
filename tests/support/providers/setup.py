"""A simulated administrator who runs the commands in the managed servers documentation."""

import re
import secrets
import subprocess
from pathlib import Path
from typing import NamedTuple

import yaml
from psycopg.conninfo import make_conninfo

from hooks.shared.manifests import Manifest
from hooks_demo.servers.postgres import Credentials
from tests.support.docs.pages import MANAGED_SERVICES, rows, section, sql_blocks
from tests.support.providers.servers import ManagedServer, Provider


class _Documented(NamedTuple):
    role: str
    endpoint: Manifest


def _documented(provider: Provider) -> _Documented:
    """Return the role to grant and the endpoint's fields, from the provider's row."""
    table = {name: cells for name, *cells in rows(section(MANAGED_SERVICES, "Managed services"))}
    role, fields = (re.findall("`(.+?)`", cell)[0] for cell in table[provider.title][:2])
    return _Documented(role, yaml.safe_load(fields))


def endpoint(server: ManagedServer, provider: Provider) -> Manifest:
    """Return the documented spec.endpoint for a provider, with the local port and address."""
    documented = _documented(provider).endpoint
    address = documented["hostaddr"] if provider.moves else server.hostaddr
    return documented | {"host": provider.host, "port": server.port, "hostaddr": address}


def run_documented_sql(server: ManagedServer, provider: Provider, directory: Path) -> Credentials:
    """Run a provider's documented SQL in psql as the initial admin; return the new admin."""
    block, *_ = sql_blocks("Managed services")
    role = _documented(provider).role
    script = directory / "page.sql"
    script.write_text(block.replace("PROVIDER_ROLE", role))
    login = Credentials("hooks_admin", secrets.token_urlsafe(24))
    parameters = server.parameters(server.first) | {"sslmode": "verify-ca"}
    del parameters["password"]
    subprocess.run(
        [
            server.programs / "psql",
            *("--no-psqlrc", "--set=ON_ERROR_STOP=1", f"--file={script}"),
            make_conninfo(**parameters),
        ],
        # psql prompts at the first login, twice for \password, and for \connect.
        input="\n".join([server.first.password, *[login.password] * 3, ""]),
        text=True,
        check=True,
        capture_output=True,
        start_new_session=True,  # without a terminal, psql reads passwords from stdin
        timeout=60,
    )
    return login
