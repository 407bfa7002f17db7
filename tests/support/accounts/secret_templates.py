"""Documented and random input for custom Secrets."""

from __future__ import annotations

import random

from tests.support.docs.examples import examples
from tests.support.docs.pages import DOCS

PAGE = DOCS / "guides" / "secrets.md"
FRAGMENTS = [*"{}$()\"'\\`-:#&*![]\n\t é😀", "{{", "}}", "{{ .password }}", "$(host)", "a: ", "\\U"]


def documented_annotations():
    """Return the annotations with which the guide adds keys, labels and annotations."""
    with_keys, with_labels, *_ = examples(PAGE)
    return with_keys["metadata"]["annotations"] | with_labels["metadata"]["annotations"]


def random_texts(number):
    rng = random.Random(1)  # noqa: S311
    return ["".join(rng.choices(FRAGMENTS, k=rng.randrange(10))) for _ in range(number)]
