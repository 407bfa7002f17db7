"""metalocal with a real API server, and the documented export of cluster objects."""

import json
import os
import re
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from metalocal import kubernetes_yaml
from metalocal.__main__ import main
from metalocal.processes import Process, free_port
from tests.support.cluster.operation import Operation
from tests.support.docs.pages import ROOT, commands
from tests.support.server.process import until
from tests.support.tools.programs import PYTHON, program

README = ROOT / "metalocal" / "README.md"
EXAMPLE = ROOT / "metalocal" / "example"
TYPED = ROOT / "metalocal" / "tests" / "kubectl_yaml" / "answers.json"

ANYTHING = {
    "apiVersion": "apiextensions.k8s.io/v1",
    "kind": "CustomResourceDefinition",
    "metadata": {"name": "anythings.example.com"},
    "spec": {
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"kind": "Anything", "plural": "anythings"},
        "versions": [
            {
                "name": "v1",
                "served": True,
                "storage": True,
                "schema": {
                    "openAPIV3Schema": {
                        "type": "object",
                        "x-kubernetes-preserve-unknown-fields": True,
                    }
                },
            }
        ],
    },
}


@pytest.fixture
def kubeconfig(tmp_path: Path) -> Iterator[str]:
    """Run the example on a real API server, and return the KUBECONFIG that is printed."""
    port = free_port()
    hook = tmp_path / "hook.py"
    log = tmp_path / "log"
    hook.write_text((EXAMPLE / "hook.py").read_text().replace("8080", str(port)))
    reached = ["--hook", f"http://127.0.0.1:{port}", "--start", f"{PYTHON} {hook}"]
    running = Process(
        [sys.executable, "-m", "metalocal", "run", str(EXAMPLE), "--api-server", *reached],
        log=log,
        env={
            "PATH": f"{program('etcd').parent}:{os.defpath}",
            "PYTHONPATH": str(ROOT),
            "KUBEBUILDER_ASSETS": str(program("kube-apiserver").parent),
        },
    )
    try:
        until(lambda: "Greeting default/first" in log.read_text(), seconds=120)
        yield log.read_text().partition("export KUBECONFIG=")[2].splitlines()[0]
    finally:
        running.stop()


def test_readme_kubectl_commands_work(kubeconfig: str, tmp_path: Path) -> None:
    watch, rest = commands("With kubectl", README)
    path = f"{program('kubectl').parent}:{os.defpath}"
    env = {"PATH": path, "KUBECONFIG": kubeconfig, "HOME": str(tmp_path)}
    seen, log_file = tmp_path / "seen", tmp_path / "told"
    watching = Process(["/bin/sh", "-ec", f"exec {watch}"], log=seen, env=env)
    try:
        until(lambda: "first" in seen.read_text())
        typed = Process(["/bin/sh", "-ec", rest], log=log_file, env=env)
        until(lambda: "deleted" in log_file.read_text(), seconds=60)
        typed.stop()
        until(lambda: "second   Sent" in seen.read_text())
    finally:
        watching.stop()
    assert "condition met" in log_file.read_text()


def test_exported_cluster_objects_pass_check(
    shared: Operation, capsys: pytest.CaptureFixture[str]
) -> None:
    take, *_ = commands("From a stuck object to the reason")
    shared.administrator.run_shell(take)
    stuck = shared.administrator.checkout / "stuck.yaml"
    code = main(["check", str(ROOT / "crds"), str(stuck)])
    output = capsys.readouterr().out
    assert code == 0, output
    assert "PostgreSQLInstance" in stuck.read_text(), output


def rounded(found: dict[str, object]) -> dict[str, object]:
    """Return values as the API server stores them: it rounds numbers beyond 64 bits."""
    return {
        name: float(value) if type(value) in (int, float) and abs(value) >= 2**63 else value
        for name, value in found.items()
        if value is not None
    }


def test_yaml_scalars_are_parsed_like_kubectl(shared: Operation) -> None:
    texts = [
        text for text in json.loads(TYPED.read_text())["read"] if re.match(r"v: [\w.+-]+$", text)
    ]
    fields = "".join(f"  f{number}: {text[3:]}\n" for number, text in enumerate(texts))
    head = "apiVersion: example.com/v1\nkind: Anything\nmetadata: {name: typed}\n"
    admin = shared.administrator
    admin.apply(ANYTHING)
    admin.await_crds()
    admin.kubectl("apply", "-f", "-", stdin=f"{head}spec:\n{fields}")
    stored = admin.get("anything", "typed")["spec"]
    admin.kubectl("delete", "crd/anythings.example.com")
    (read,) = kubernetes_yaml.read(fields.encode())
    assert len(texts) > 100
    assert rounded(stored) == rounded(read)
