"""The dashboard and the alerting rules."""

import json

from tests.support.manifests.files import COMPONENTS, load

GROUPS = load(COMPONENTS / "monitoring" / "prometheusrule.yaml")[0]["spec"]["groups"]
RULES = [rule for group in GROUPS for rule in group["rules"] if "alert" in rule]
RECORDS = [rule for group in GROUPS for rule in group["rules"] if "record" in rule]
DASHBOARD = json.loads((COMPONENTS / "monitoring" / "database-hooks.json").read_text())
