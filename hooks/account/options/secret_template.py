"""Translate a value of the `secret-keys` annotation into an External Secrets template.

The controller never puts a password into an ExternalSecret. It writes a Go template, which External
Secrets evaluates with the username and password from OpenBao to produce the Secret:

    the user's value    db://$(username)@$(host)/{x}
    the template        db://{{ .username }}@db.example{{ "/{x}" }}
    in the Secret       db://orders@db.example/{x}

Only placeholders become template code. Other text with a brace is quoted, as above, so that a user
cannot call template functions or read other fields of the credential.
"""

import json
import re
from collections.abc import Callable, Mapping


def _password(escapes: Mapping[str, str], quote: str = "") -> str:
    """Return a template of the password that replaces these characters, in order, and quotes it."""
    steps = (f" | replace {json.dumps(old)} {json.dumps(new)}" for old, new in escapes.items())
    return quote + "{{ .password" + "".join(steps) + " }}" + quote


_BACKSLASH = {"\\": "\\\\"}  # must come first, or it would double those of the other escapes

PASSWORD = {
    "url": '{{ .password | urlquery | replace "+" "%20" }}',  # parsers disagree on what + means
    "libpq": _password(_BACKSLASH | {"'": "\\'"}, quote="'"),
    "dotnet": _password({'"': '""'}, quote='"'),
    "json": _password(_BACKSLASH | {'"': '\\"'}, quote='"'),
    "pgpass": _password(_BACKSLASH | {":": "\\:"}),
    "raw": _password({}),
}
"""The template of `$(password:<format>)`, by format. A password is always printable ASCII."""

CA: Mapping[str, Callable[[str], str]] = {"$(ca.crt)": str, "$(ca.crt:json)": json.dumps}
"""How each placeholder of the CA writes the certificates. A JSON string is also valid in YAML."""

_DOTNET_SSL_MODES = {
    "disable": "Disable",
    "require": "Require",
    "verify-ca": "VerifyCA",
    "verify-full": "VerifyFull",
}

_DETAILS = ("username", "host", "port", "database", "sslmode", "uri", "jdbc-uri")
STANDARD_KEYS = frozenset({*_DETAILS, "password", "pgpass", "ca.crt"})
"""The keys that the controller puts into a Secret, and that an extra key cannot replace."""
DIRECT = ("host", "port", "uri", "jdbc-uri")
"""The keys that also have a placeholder such as `$(direct-host)`, which bypasses a pooler."""

_ESCAPED_PASSWORDS = tuple(f"$(password:{each})" for each in PASSWORD)
_PLACEHOLDERS = (
    *(f"$({name})" for name in (*_DETAILS, "role", "sslmode:dotnet")),
    *CA,
    *(f"$(direct-{name})" for name in DIRECT),
    *_ESCAPED_PASSWORDS,
)
"""The placeholders that are valid anywhere in a value."""
_BARE_PASSWORD = "$(password)"  # noqa: S105  a placeholder
"""Valid only as an entire value: inside a longer one, the user must choose how to escape it."""

_ESCAPE = "$$("
_TOKEN = re.compile(r"(\$\$\(|\$\([^()]*\)?)")
"""The escape `$$(`, or what is meant as a placeholder: `$(host)`, or even the unclosed `$(host`."""

_NAMES = "|".join((*_DETAILS, "password", "user", "role", "dbname", "hostname"))
_FOREIGN = re.compile(rf"(\$\{{|\{{\{{-?) *\.?({_NAMES})(?![\w.])", re.IGNORECASE)
"""Matches the start of `${host}` and `{{- .User }}`, but not of `${hosts}` or `${user.home}`."""


def has_foreign_placeholder(text: str) -> bool:
    """Return whether a value has another tool's placeholder, such as `${host}` or `{{ .User }}`."""
    return _FOREIGN.search(text) is not None


def literal(text: str) -> str:
    """Return a template that yields exactly this text.

    A single brace needs quoting too, because the template that follows may start with another.
    """
    return "{{ " + json.dumps(text, ensure_ascii=False) + " }}" if "{" in text else text


def placeholders_in(text: str) -> list[str]:
    """Return each placeholder of a value, such as `$(host)`.

    Raises:
        ValueError: one is invalid; the message has the fix.
    """
    placeholders = [token for token in _TOKEN.findall(text) if token != _ESCAPE]
    if text == _BARE_PASSWORD or set(placeholders).issubset(_PLACEHOLDERS):
        return placeholders
    if _BARE_PASSWORD in placeholders:
        formats = ", ".join(_ESCAPED_PASSWORDS)
        raise ValueError(f"specify how to escape the password, with one of {formats}")
    raise ValueError(
        "use only the placeholders in docs/reference/secret.md#placeholders, or"
        f" {_BARE_PASSWORD} as the entire value. Write $$( for a literal $("
    )


def expand(text: str, by_name: Mapping[str, str]) -> str:
    """Return the template of a value that `placeholders_in` has accepted.

    Args:
        text: the user's value.
        by_name: the template of each placeholder without a format, such as `{{ .username }}` for
            "username" and `5432` for "port". Those with a format are derived here.
    """
    templates = {f"$({name})": template for name, template in by_name.items()}
    templates |= {f"$(password:{name})": template for name, template in PASSWORD.items()}
    templates |= {placeholder: write(by_name["ca.crt"]) for placeholder, write in CA.items()}
    templates |= {"$(sslmode:dotnet)": _DOTNET_SSL_MODES[by_name["sslmode"]], _ESCAPE: "$("}
    parts = _TOKEN.split(text)
    return "".join(templates[part] if _TOKEN.fullmatch(part) else literal(part) for part in parts)
