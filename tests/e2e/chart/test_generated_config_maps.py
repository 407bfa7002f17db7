"""The guides' option keeps the name by which an object references a generated ConfigMap."""

import re

import pytest
import yaml

from tests.e2e.chart.rendering import objects, run
from tests.support.docs.pages import INGESTION, INIT_SQL


@pytest.mark.parametrize("page", [INGESTION, INIT_SQL], ids=["druid", "init-sql"])
def test_generated_config_map_keeps_its_name(page, tmp_path):
    (option,) = re.findall(r"`configMapGenerator`, set `(.*?)`", page.read_text())
    generator = {"name": "scripts", "literals": ["a.sql=SELECT 1"], **yaml.safe_load(option)}
    (tmp_path / "kustomization.yaml").write_text(
        yaml.safe_dump({"configMapGenerator": [generator]})
    )
    (config_map,) = objects(run("kubectl", "kustomize", tmp_path))
    assert config_map["metadata"]["name"] == "scripts"
