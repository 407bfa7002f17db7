"""`hooks` and metalocal select the proxy that kubectl selects.

The expected values are the results of Go 1.26's http.ProxyFromEnvironment, wrapped in
NewProxierWithNoProxyCIDR of k8s.io/apimachinery 0.36. No test here connects anywhere.
"""

import os
import random

import pytest

from hooks.shared import proxy

A, B, DIRECT = "http://a.test:3128", "http://b.test", ""
SERVER = "https://api.corp.test:6443"
V4, V6 = "https://10.1.2.3:6443", "https://[fd00::1]:6443"

VARIABLES = [
    (SERVER, {}, DIRECT),
    (SERVER, {"https_proxy": A}, A),
    (SERVER, {"HTTPS_PROXY": A, "https_proxy": B}, A),
    (SERVER, {"HTTPS_PROXY": A, "https_proxy": ""}, A),
    (SERVER, {"HTTPS_PROXY": "", "https_proxy": B}, B),
    (SERVER, {"Https_Proxy": A, "HTTP_PROXY": A, "ALL_PROXY": A}, DIRECT),
    (SERVER, {"HTTPS_PROXY": "a.test:3128"}, A),
    (SERVER, {"HTTPS_PROXY": "me:secret@b.test"}, "http://me:secret@b.test"),
    (SERVER, {"HTTPS_PROXY": "socks5://b.test"}, "socks5://b.test"),
    (SERVER, {"HTTPS_PROXY": A, "no_proxy": "*"}, DIRECT),
    (SERVER, {"HTTPS_PROXY": A, "NO_PROXY": "other.test", "no_proxy": "*"}, A),
    (SERVER, {"HTTPS_PROXY": A, "NO_PROXY": "", "no_proxy": "*"}, DIRECT),
    (SERVER, {"HTTPS_PROXY": A, "NO_PROXY": "*", "no_proxy": ""}, DIRECT),
    ("HTTPS://api.corp.test", {"HTTPS_PROXY": A}, A),
    ("http://api.corp.test", {"HTTPS_PROXY": A}, DIRECT),
    ("http://api.corp.test", {"HTTP_PROXY": A, "http_proxy": B}, A),
    ("http://api.corp.test", {"HTTP_PROXY": A, "NO_PROXY": "corp.test:80"}, DIRECT),
]
BYPASSED = {
    SERVER: [
        "api.corp.test",
        "corp.test",
        ".corp.test",
        "*.corp.test",
        "x, CORP.test ,",
        "x, *",
        "corp.test:6443",
        "*.corp.test:6443",
        "corp.test:",
    ],
    "https://API.corp.test/path": ["corp.test:443"],
    "https://api.corp.test.": ["corp.test."],
    "https://api.xn--bcher-kva.test": ["bücher.test", ".BÜCHER.test"],
    "https://api.bücher.test": ["xn--bcher-kva.test"],
    V4: [
        "*",
        "10.1.2.3",
        "10.1.2.3:6443",
        "10.0.0.0/8",
        "x, 10.9.9.9/8",
        "0.0.0.0/0",
        "010.001.0.0/016",
        "::ffff:10.1.2.3",
    ],
    V6: ["fd00::1", "FD00:0::1", "[fd00::1]:6443", "fd00::/8"],
    "https://[::ffff:10.1.2.3]": ["10.1.2.3", "10.0.0.0/8"],
    "https://localhost:6443": [""],
    "https://127.9.9.9": [""],
    "https://[::1]:6443": [""],
    "https://[::ffff:127.0.0.1]": [""],
}
PROXIED = {
    SERVER: [
        ",",
        ".",
        ".api.corp.test",
        "*.api.corp.test",
        "orp.test",
        "*corp.test",
        "api.*",
        "corp.test.",
        "corp.test:443",
        ":6443",
        "*:6443",
        "x corp.test",
        "x;corp.test",
        "https://api.corp.test",
        "0.0.0.0/0",
    ],
    "https://api.corp.test.": ["corp.test", ":443"],
    V4: [
        "10.1.2.3:443",
        "2.3",
        "10.*",
        "10.1.2.",
        "010.1.2.3",
        "10.2.0.0/16",
        "10.0.0.0/255.0.0.0",
        "10.0.0.0/33",
        "10.0.0.0/8:6443",
        "::/0",
    ],
    V6: ["[fd00::1]", "[fd00::1]:443", "fd00::1:6443", "0.0.0.0/0"],
    "https://api.localhost": [""],
    "https://0.0.0.0:6443": [""],
}
CASES = VARIABLES + [
    (server, {"HTTPS_PROXY": A, "NO_PROXY": rule}, expected)
    for expected, table in ((DIRECT, BYPASSED), (A, PROXIED))
    for server, rules in table.items()
    for rule in rules
]


def selected(server, variables):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(os, "environ", variables)
        return proxy.from_environment(server)


@pytest.mark.parametrize(("server", "variables", "expected"), CASES, ids=str)
def test_proxy_is_the_one_that_kubectl_selects(server, variables, expected):
    assert selected(server, variables) == expected


def test_malformed_entry_of_no_proxy_does_not_hide_the_next():
    rng = random.Random(1)  # noqa: S311  reproducible
    parts = [*".:/[]*% ü٣\udcff", "10.1.2.3", "fd00::1", "corp.test", "6443", "0", "x" * 70]
    for _ in range(1000):
        server = rng.choice([SERVER, V4, V6])
        rule = "".join(rng.choices(parts, k=rng.randint(1, 5)))
        assert selected(server, {"HTTPS_PROXY": A, "NO_PROXY": rule}) in (A, DIRECT)
        assert selected(server, {"HTTPS_PROXY": A, "NO_PROXY": f"{rule},*"}) == DIRECT
