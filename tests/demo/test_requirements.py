"""How pip's configuration is read, and what uv receives. tests/e2e/package runs the installers."""

import os

from hooks_demo import pip_config
from tests.support.tables import rows

USER = ".config/pip/pip.conf"
A = "[global]\nsome_option = a\n"
B = "[global]\nsome-option = b\n"


@rows(
    ("files", "variables", "expected"),
    {
        "nothing": ({}, {}, None),
        "other command": ({USER: "[download]\nsome-option = a"}, {}, None),
        "command over global": ({USER: f"[install]\nsome-option = a\n{B}"}, {}, "a"),
        "variable over file": ({USER: B}, {"PIP_SOME_OPTION": "a"}, "a"),
        "empty variable": ({USER: B}, {"PIP_SOME_OPTION": ""}, "b"),
        "legacy file": ({".pip/pip.conf": A}, {}, "a"),
        "user over system": ({"x/pip/pip.conf": A, USER: B}, {"XDG_CONFIG_DIRS": "x"}, "b"),
        "named file": ({"named": A, USER: B}, {"PIP_CONFIG_FILE": "named"}, "a"),
        "no files": ({USER: B}, {"PIP_CONFIG_FILE": os.devnull}, None),
        "password": ({USER: "[global]\nsome-option = //u:%40='@h"}, {}, "//u:%40='@h"),
    },
)
def test_option_has_the_value_that_pip_uses(tmp_path, monkeypatch, files, variables, expected):
    monkeypatch.chdir(tmp_path)
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    options = pip_config.read({"HOME": str(tmp_path), **variables})
    assert options.get("some-option") == expected


@rows(
    ("options", "expected"),
    {
        "nothing": ({}, {}),
        "several indexes": ({"extra-index-url": "\na\nb"}, {"UV_INDEX": "a b"}),
        "several directories": ({"find-links": "/a /b"}, {"UV_FIND_LINKS": "/a,/b"}),
        "proxy": ({"proxy": "p"}, {"HTTP_PROXY": "p", "HTTPS_PROXY": "p"}),
    },
)
def test_configuration_is_translated(options, expected):
    assert pip_config.uv_variables(options) == expected
