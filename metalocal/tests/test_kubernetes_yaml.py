"""YAML means here what it means to kubectl."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from metalocal import kubernetes_yaml
from metalocal.kubernetes_yaml import BadYaml

ANSWERS = json.loads(
    (Path(__file__).parent / "kubectl_yaml" / "answers.json").read_text(),
    parse_int=lambda text: int(text) if -(2**63) <= int(text) < 2**64 else float(text),
)
PIECES = st.sampled_from([*"y-:[]{}&*!|>'\"#%@,.?~0123456789eE+_ \n", "<<", "a: ", "- ", "---\n"])


@pytest.mark.parametrize("text", ANSWERS["read"])
def test_a_text_is_read_as_kubectl_reads_it(text):
    documents = kubernetes_yaml.read(text.encode()) or [None]
    found, wanted = (
        json.dumps(each, sort_keys=True) for each in (documents[0], ANSWERS["read"][text])
    )
    assert found == wanted


@pytest.mark.parametrize("text", ANSWERS["refused"])
def test_a_text_that_kubectl_refuses_is_refused(text):
    with pytest.raises(BadYaml):
        kubernetes_yaml.read(text.encode())


@pytest.mark.parametrize("encoding", ["utf-16", "utf-8-sig"])
def test_a_file_that_powershell_wrote_is_read(encoding):
    assert kubernetes_yaml.read("name: Zoë\r\n".encode(encoding)) == [{"name": "Zoë"}]


@pytest.mark.parametrize(
    "text", ["a:\n\tb: 1", "a: 1\n\tb: 2", "a:\n  b: 1\n  \tc: 2", "a:\n\t- b"]
)
def test_a_tab_at_the_beginning_of_a_line_is_named(text):
    line = text[: text.index("\t")].count("\n") + 1
    with pytest.raises(BadYaml, match=f"^line {line}: found a tab: indent with spaces$"):
        kubernetes_yaml.read(text.encode())


@pytest.mark.parametrize(
    ("text", "told"),
    [
        ("a: 1\nb:\N{NO-BREAK SPACE}2", "line 2: found a no-break space"),
        ("```yaml\na: 1\n```", "line 1: a value cannot start with `: quote or remove it"),
        ("é: @home", "line 1: a value cannot start with @: quote or remove it"),
    ],
)
def test_a_character_that_is_in_the_way_is_named(text, told):
    with pytest.raises(BadYaml, match=f"^{told}"):
        kubernetes_yaml.read(text.encode())


def test_an_encoding_is_called_by_its_name():
    with pytest.raises(BadYaml, match=r"^line 2: invalid UTF-8: save the file as UTF-8$"):
        kubernetes_yaml.read("a: 1\nname: Zoë".encode("cp1252"))


def test_an_alias_is_an_object_of_its_own():
    found = kubernetes_yaml.read(b"a: &x {b: 1}\nc: *x\n")[0]
    found["a"]["b"] = 2
    assert found["c"] == {"b": 1}


def test_a_few_lines_do_not_become_gigabytes():
    lines = [f"a{n + 1}: &a{n + 1} [{', '.join([f'*a{n}'] * 10)}]" for n in range(9)]
    with pytest.raises(BadYaml, match="aliases expand to more than"):
        kubernetes_yaml.read("\n".join(["a0: &a0 x", *lines]).encode())


@settings(max_examples=300, deadline=None, derandomize=True)
@given(st.lists(PIECES, max_size=40).map("".join))
def test_whatever_is_typed_is_json_or_refused(text):
    try:
        documents = kubernetes_yaml.read(text.encode())
    except BadYaml:
        return
    assert json.loads(json.dumps(documents, allow_nan=False)) == documents
