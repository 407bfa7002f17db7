"""YAML is parsed as kubectl parses it."""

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
def test_parsed_yaml_matches_kubectl(text):
    documents = kubernetes_yaml.read(text.encode()) or [None]
    found, wanted = (
        json.dumps(each, sort_keys=True) for each in (documents[0], ANSWERS["read"][text])
    )
    assert found == wanted


@pytest.mark.parametrize("text", ANSWERS["refused"])
def test_yaml_rejected_by_kubectl_is_rejected(text):
    with pytest.raises(BadYaml):
        kubernetes_yaml.read(text.encode())


@pytest.mark.parametrize("encoding", ["utf-16", "utf-8-sig"])
def test_utf16_and_utf8_with_bom_are_decoded(encoding):
    assert kubernetes_yaml.read("name: Zoë\r\n".encode(encoding)) == [{"name": "Zoë"}]


@pytest.mark.parametrize(
    "text", ["a:\n\tb: 1", "a: 1\n\tb: 2", "a:\n  b: 1\n  \tc: 2", "a:\n\t- b"]
)
def test_tab_indentation_is_reported_with_line_number(text):
    line = text[: text.index("\t")].count("\n") + 1
    with pytest.raises(BadYaml, match=f"^line {line}: found a tab: indent with spaces$"):
        kubernetes_yaml.read(text.encode())


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("a: 1\nb:\N{NO-BREAK SPACE}2", "line 2: found a no-break space"),
        ("```yaml\na: 1\n```", "line 1: a value cannot start with `: quote or remove it"),
        ("é: @home", "line 1: a value cannot start with @: quote or remove it"),
    ],
)
def test_invalid_character_is_reported_with_line_number(text, expected):
    with pytest.raises(BadYaml, match=f"^{expected}"):
        kubernetes_yaml.read(text.encode())


def test_invalid_utf8_is_reported_with_line_number():
    with pytest.raises(BadYaml, match=r"^line 2: invalid UTF-8: save the file as UTF-8$"):
        kubernetes_yaml.read("a: 1\nname: Zoë".encode("cp1252"))


def test_alias_expands_to_independent_copy():
    found = kubernetes_yaml.read(b"a: &x {b: 1}\nc: *x\n")[0]
    found["a"]["b"] = 2
    assert found["c"] == {"b": 1}


def test_excessive_alias_expansion_is_rejected():
    lines = [f"a{n + 1}: &a{n + 1} [{', '.join([f'*a{n}'] * 10)}]" for n in range(9)]
    with pytest.raises(BadYaml, match="aliases expand to more than"):
        kubernetes_yaml.read("\n".join(["a0: &a0 x", *lines]).encode())


@pytest.mark.parametrize("anchored", ["{}", "[{}]", "{{? {} : 1}}"], ids=["text", "item", "key"])
def test_aliases_of_a_long_text_are_limited_by_their_size(anchored):
    def aliased(times):
        return f"a: &a {anchored.format('x' * 2**20)}\nb: [{'*a, ' * times}]".encode()

    (document,) = kubernetes_yaml.read(aliased(9))
    assert document["b"] == [document["a"]] * 9
    with pytest.raises(BadYaml, match="line 2: aliases expand to more than 10 MiB"):
        kubernetes_yaml.read(aliased(11))


@pytest.mark.parametrize(("start", "end"), ["[]", ("{a: ", "}")])
def test_levels_of_an_alias_add_to_those_around_it(start, end):
    def nested(levels):
        return f"a: &a {start * 100}1{end * 100}\nb: {start * levels}*a{end * levels}".encode()

    (document,) = kubernetes_yaml.read(nested(99))
    kubernetes_yaml.require_shallow(document)
    with pytest.raises(BadYaml, match="line 2: nesting exceeds 200 levels"):
        kubernetes_yaml.read(nested(100))


@settings(max_examples=300, deadline=None, derandomize=True)
@given(st.lists(PIECES, max_size=40).map("".join))
def test_arbitrary_text_parses_to_json_or_is_rejected(text):
    try:
        documents = kubernetes_yaml.read(text.encode())
    except BadYaml:
        return
    assert json.loads(json.dumps(documents, allow_nan=False)) == documents


@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16-be", "utf-32"])
def test_encoding_that_kubectl_cannot_read_is_rejected(encoding):
    with pytest.raises(BadYaml, match="save the file as UTF-8"):
        kubernetes_yaml.read("a: 1\n".encode(encoding))
