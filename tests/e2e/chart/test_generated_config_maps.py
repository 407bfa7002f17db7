"""The manual's option keeps the name by which an object references a generated ConfigMap."""

import re

import yaml

from tests.e2e.chart.rendering import objects, run
from tests.support.docs.pages import GITOPS


def test_generated_config_map_keeps_its_name(tmp_path):
    (option,) = re.findall(r"`configMapGenerator`, set `(.*?)`", GITOPS.read_text())
    generator = {"name": "scripts", "literals": ["a.sql=SELECT 1"], **yaml.safe_load(option)}
    (tmp_path / "kustomization.yaml").write_text(
        yaml.safe_dump({"configMapGenerator": [generator]})
    )
    (config_map,) = objects(run("kubectl", "kustomize", tmp_path))
    assert config_map["metadata"]["name"] == "scripts"
