"""Runs a real Prometheus with the shipped rules, labelling series as kube-prometheus-stack does."""

import json
import os
import re
import shutil
from contextlib import contextmanager
from copy import deepcopy
from dataclasses import dataclass
from urllib.parse import urlsplit

import requests

from metalocal.processes import Process, free_port
from tests.support.manifests.files import COMPONENTS, load
from tests.support.manifests.monitoring import GROUPS


@dataclass(frozen=True)
class Prometheus:
    url: str

    def query(self, expression):
        """Return the series of an instant query."""
        return self._get("query", query=expression)["result"]

    def firing(self):
        """Return the firing alerts, sorted by their names."""
        alerts = [each for each in self._get("alerts")["alerts"] if each["state"] == "firing"]
        return sorted(alerts, key=lambda alert: alert["labels"]["alertname"])

    def _get(self, path, **parameters):
        response = requests.get(f"{self.url}/api/v1/{path}", params=parameters, timeout=60)
        assert response.ok, response.text
        return response.json()["data"]


@contextmanager
def running(directory, installation, kube_state_url):
    """Scrape the controller and kube-state-metrics every second."""
    rules = directory / "rules.yaml"
    rules.write_text(json.dumps({"groups": _shortened_groups()}))
    config = {
        "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
        "rule_files": [str(rules)],
        "scrape_configs": [_controller_job(installation), _kube_state_job(kube_state_url)],
    }
    config_file = directory / "prometheus.yaml"
    config_file.write_text(json.dumps(config))
    address = f"127.0.0.1:{free_port()}"
    program = shutil.which("prometheus")
    assert program, "prometheus is needed"
    command = [
        program,
        f"--config.file={config_file}",
        f"--storage.tsdb.path={directory / 'data'}",
        f"--web.listen-address={address}",
    ]
    process = Process(command, log=directory / "prometheus.log", env={"PATH": os.defpath})
    try:
        process.wait_until(
            lambda: requests.get(f"http://{address}/-/ready", timeout=5).ok,
            despite=(requests.RequestException,),
        )
        yield Prometheus(f"http://{address}")
    finally:
        process.stop()


def _shortened_groups():
    """Return the rules, with five seconds as the delay of the alerts about objects."""
    groups = deepcopy(GROUPS)
    for group in groups:
        for rule in group["rules"]:
            rule["expr"] = re.sub(r"time\(\) - \d+ \* 60", "time() - 5", rule["expr"])
    return groups


def _controller_job(installation):
    (monitor,) = load(COMPONENTS / "monitoring" / "servicemonitor.yaml")
    (endpoint,) = monitor["spec"]["endpoints"]
    labels = {"namespace": "database-hooks", "pod": "database-hooks-a"}
    return {
        "job_name": "database-hooks",
        "scheme": endpoint["scheme"],
        "metrics_path": endpoint["path"],
        "tls_config": {
            "ca_file": str(installation.ca_file),
            "server_name": endpoint["tlsConfig"]["serverName"],
        },
        "static_configs": [{"targets": [installation.address], "labels": labels}],
    }


def _kube_state_job(url):
    """Return a job that scrapes one process as if it were two replicas."""
    replicas = [
        {"targets": [urlsplit(url).netloc], "labels": {"namespace": "monitoring", "pod": pod}}
        for pod in ("kube-state-metrics-a", "kube-state-metrics-b")
    ]
    return {"job_name": "kube-state-metrics", "honor_labels": True, "static_configs": replicas}
