"""Documented and random input for custom Secrets."""

import json
import random

import yaml

from tests.support.docs.examples import examples
from tests.support.docs.pages import DOCS

PAGE = DOCS / "guides" / "secrets.md"
FRAGMENTS = [*"{}$()\"'\\`-:#&*![]\n\t é😀", "{{", "}}", "{{ .password }}", "$(host)", "a: ", "\\U"]

_KEYS = "database.ddupan.top/secret-keys"
_FILES = "# Configuration files\n"


def documented_annotations():
    """Return the annotations of the guide's first example, without its files."""
    annotations = examples(PAGE)[0]["metadata"]["annotations"]
    keys, _files = annotations[_KEYS].split(_FILES)
    return annotations | {_KEYS: keys}


def documented_files():
    """Return the part of `secret-keys` with which the guide adds a JSON and a YAML file."""
    annotations = examples(PAGE)[0]["metadata"]["annotations"]
    _keys, files = annotations[_KEYS].split(_FILES)
    return files


def assert_files_parse(secret):
    """Assert that those files have the values of the Secret's standard keys."""
    names = ("host", "database", "username", "password")
    details = {name: secret[name] for name in names}
    as_json = json.loads(secret["database.json"])
    as_yaml = yaml.safe_load(secret["database.yaml"])
    assert as_json == {"url": secret["uri"], "ssl": {"ca": secret["ca.crt"]}}
    assert as_yaml == details | {"port": int(secret["port"]), "ca": secret["ca.crt"]}


def random_texts(number):
    rng = random.Random(1)  # noqa: S311
    return ["".join(rng.choices(FRAGMENTS, k=rng.randrange(10))) for _ in range(number)]
