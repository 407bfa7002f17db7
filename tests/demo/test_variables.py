"""Which of the user's variables reach the local servers' clients."""

import os
import subprocess

from hooks_demo.variables import isolate
from hooks_demo.wrappers import write_script
from tests.support.tables import rows

LOOPBACK = "localhost,127.0.0.1,::1"


def test_only_the_variables_of_clients_are_removed():
    environment = dict.fromkeys(["PGTZ", "BAO_ADDR", "KUBECONFIG", "PGO_BIN", "HOME"], "a")
    isolate(environment)
    assert list(environment) == ["PGO_BIN", "HOME"]


@rows(
    ("given", "lower", "upper"),
    {
        "no exceptions": ({}, LOOPBACK, LOOPBACK),
        "one spelling": ({"NO_PROXY": "a"}, f"a,{LOOPBACK}", f"a,{LOOPBACK}"),
        "both spellings": ({"no_proxy": "a", "NO_PROXY": "b"}, f"a,{LOOPBACK}", f"b,{LOOPBACK}"),
        "wildcard": ({"no_proxy": "*"}, "*", "*"),
        "second time": ({"no_proxy": LOOPBACK}, LOOPBACK, LOOPBACK),
    },
)
def test_proxy_stays_for_all_but_loopback(given, lower, upper):
    environment = {"HTTPS_PROXY": "proxy", **given}
    isolate(environment)
    assert environment == {"HTTPS_PROXY": "proxy", "no_proxy": lower, "NO_PROXY": upper}


def test_printed_command_ignores_the_client_variables_of_its_shell(tmp_path):
    show = ["sh", "-c", 'echo "$PGPASSWORD|$PGSERVICEFILE|$PAGER"']
    script = write_script(tmp_path / "psql", show, {"PGSERVICEFILE": "a b"})
    shell = {"PATH": os.defpath, "PGPASSWORD": "x", "PGSERVICEFILE": "x", "PAGER": "less"}
    output = subprocess.check_output([script], env=shell, text=True)
    assert output == "|a b|less\n"
