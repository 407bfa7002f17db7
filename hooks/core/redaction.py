"""Mask the secrets that a pattern can recognize in a text."""

import re

from hooks.shared.masking import MASK

_KEY = r"(?:password|passwd|token|secret|secret_id)(?:\s*=\s*|\\?[\"']\s*:\s*)"
# A value that ends in a backslash seems to continue, so the next secret's quote must not end it.
_VALUES = (
    rf"'(?:{_KEY}'|''|\\.|[^'\\])*+'?",
    rf'"(?:{_KEY}"|\\.|[^"\\])*+"?',
    r'\\"(?:\\\\\\.|[^"])*+"?',  # JSON inside a quoted string
    r"[^\s'\"\\,;&}]+",
)

_SECRET_VALUES: tuple[tuple[re.Pattern[str], str], ...] = (
    # A private key in PEM format, even if its end is cut off.
    (re.compile(r"-----BEGIN [A-Z ]*PRIVATE KEY-----.*?(-----END [A-Z ]*KEY-----|$)", re.S), MASK),
    # PostgreSQL's password verifiers: `SCRAM-SHA-256$4096:...`, and `md5` with 32 hex digits.
    (re.compile(r"SCRAM-SHA-256\$[^\s'\"]+"), MASK),
    (re.compile(r"\bmd5[0-9a-f]{32}\b"), MASK),
    # The tokens of Vault and OpenBao, such as `hvs.CAES...` and `s.Xk3...`.
    (re.compile(r"\bhv[sbr]\.[A-Za-z0-9_-]+"), MASK),
    (re.compile(r"(?<![\w.])[sbr]\.[A-Za-z0-9_-]{20,}"), MASK),
    # A JWT, such as `eyJhbGci.eyJzdWIi.SIGNATURE`.
    (re.compile(r"\beyJ[\w-]+\.eyJ[\w-]+\.[\w-]*"), MASK),
    # The credentials in an Authorization header, such as `Bearer abc123`.
    (re.compile(r"(?i)\b(bearer|basic)\s+[\w.~+/=-]{6,}"), rf"\1 {MASK}"),
    # The password in a URL, such as `postgresql://orders:PASSWORD@host`.
    (re.compile(r"(?i)\b(\w+://[^\s:/@]*):[^\s/]+@"), rf"\1:{MASK}@"),
    # The value in `password=abc` or `"token": "abc"`, also with escaped quotes or cut off.
    (re.compile(f"({_KEY})(?:{'|'.join(_VALUES)})", re.I | re.S), rf"\1{MASK}"),
)


def mask_secrets(text: str) -> str:
    """Mask each match. The patterns are slow on long input, so shorten an untrusted text first."""
    for pattern, replacement in _SECRET_VALUES:
        text = pattern.sub(replacement, text)
    return text
