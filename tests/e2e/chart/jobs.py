"""Runs the Pod of a Job as a local process, because the cluster has no node."""

import json
import re
import subprocess

from hooks.shared import manifests


def run_job(operation, pod, directory):
    """Run a Pod's PostgreSQL client with its one Secret, which must succeed, and report that."""
    (container,) = pod["spec"]["containers"]
    (volume,) = _secret_volumes(pod)
    namespace = manifests.namespace(pod)
    programs = operation.installation.postgres.programs
    for key, value in operation.secret(namespace, volume["secret"]["secretName"]).items():
        (directory / key).write_text(value)
    (mount,) = (each for each in container["volumeMounts"] if each["name"] == volume["name"])
    (source,) = container["envFrom"]
    environment = operation.secret(namespace, source["secretRef"]["name"]) | {
        each["name"]: each["value"].replace(mount["mountPath"], str(directory))
        for each in container["env"]
    }
    program, *arguments = (_expanded(each, environment) for each in container["command"])
    subprocess.run([programs / program, *arguments], env=environment, check=True)
    succeeded = json.dumps({"status": {"phase": "Succeeded"}})
    target = ("pod", manifests.name(pod), "-n", namespace, "--subresource=status")
    operation.administrator.kubectl("patch", *target, "--type=merge", "--patch", succeeded)


def _expanded(word, environment):
    """Do what the kubelet does to a word of a command."""
    return re.sub(r"\$\$|\$\((\w+)\)", lambda m: environment.get(m[1], m[0]) if m[1] else "$", word)


def _secret_volumes(pod):
    return [each for each in pod["spec"]["volumes"] if "secret" in each]
