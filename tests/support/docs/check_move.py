"""Runs examples/check-move.sh, and reads its findings."""

import os
import re
import subprocess

from tests.support.manifests.files import ROOT

CHECK_MOVE = ROOT / "examples" / "check-move.sh"


def check_move(server, home, options, variables="", *, new=None):
    """Run the script, with options as they are typed into a shell. With `new`, it compares."""
    passwords = home / ".pgpass"
    passwords.touch(mode=0o600)
    servers = filter(None, (server, new))
    passwords.write_text("".join(f"*:{s.port}:*:*:{s.superuser.password}\n" for s in servers))
    environment = {"PATH": f"{server.programs}:{os.defpath}", "HOME": str(home)}
    environment |= {"PGPASSFILE": str(passwords), "PGSSLMODE": "require"}
    command = f"{CHECK_MOVE} --host={server.hostaddr} --port={server.port} --username=postgres"
    if new:
        command += f" --new-host={new.hostaddr} --new-port={new.port}"
    argv = ["/bin/sh", "-c", f"{variables} {command} {options}"]
    return subprocess.run(
        argv, env=environment, cwd=home, capture_output=True, text=True, check=False
    )


def losses(result):
    return re.findall(r"^(.*): .*\n  To move without it", result.stdout, re.M)


def printed_options(result):
    return " ".join(re.findall("--accept=.*", result.stdout))
