"""Stands in for `kubectl exec` in the controller's Pod, because there is no kubelet.

The API server decides whether the user may exec, and whether the Deployment exists. The command
then runs locally, with the Pod's environment.

Usage: exec_stand_in.py KUBECTL ENVIRONMENT_FILE ARGUMENT...
"""

import argparse
import json
import subprocess
import sys
from pathlib import Path


def main(kubectl: str, environment_file: str, *words: str) -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument("verb", choices=["exec"])
    parser.add_argument("target", choices=["deploy/database-hooks", "deployment/database-hooks"])
    parser.add_argument("-n", "--namespace", required=True)
    parser.add_argument("-c", "--container", choices=["hooks"])
    parser.add_argument("-i", "--stdin", action="store_true")
    parser.add_argument("--pod-running-timeout")
    split = words.index("--")
    given, cluster = parser.parse_known_intermixed_args(words[:split])
    program, *arguments = words[split + 1 :]
    assert program == "python"
    may_exec = ("auth", "can-i", "create", "pods", "--subresource=exec")
    for check in (("get", given.target), may_exec):
        command = [kubectl, *cluster, "-n", given.namespace, *check]
        quiet = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL}
        if subprocess.run(command, check=False, **quiet).returncode:
            sys.exit("error: cannot exec in the Pod")
    code = subprocess.run(
        [sys.executable, *arguments],
        env=json.loads(Path(environment_file).read_text()),
        cwd="/",
        stdin=None if given.stdin else subprocess.DEVNULL,
        check=False,
    ).returncode
    if code:
        sys.stderr.write(f"command terminated with exit code {code}\n")
    return code


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
