"""Find the certificates in PEM text, which may also hold comments and private keys."""

import re
import ssl
from collections.abc import Iterator
from contextlib import suppress
from typing import NamedTuple

_BASE64 = "A-Za-z0-9+/="
# OpenSSL ignores these at the end of a line, such as the no-break space of a pasted text.
_INVISIBLE = r"\x00-\x20\x80-\xff"
_BEGIN = re.compile(r"-----BEGIN ((?:X509 |TRUSTED )?CERTIFICATE)-----")
# The body has no other marker, because a key may follow a cut block, and no line that is a comment.
_BODY = rf"(?:[{_BASE64}{_INVISIBLE}]++|(?<!\n)-(?!----))++"
_BLOCK = re.compile(rf"{_BEGIN.pattern}({_BODY})-----END \1-----")
_STRAY = re.compile(rf"[^{_BASE64}\s]", re.ASCII)
_TRUSTED = "TRUSTED CERTIFICATE"
_VERSION_TAG = b"\xa0"
_LONG_LENGTH = 0x80


class Contents(NamedTuple):
    """The usable certificates of a text, and what was left out.

    Attributes:
        certificates: each that OpenSSL can load, once and newly encoded.
        has_trust_settings: there is a TRUSTED CERTIFICATE, which may also distrust its CA.
        has_damaged_block: another block does not hold exactly a certificate.
    """

    certificates: tuple[str, ...]
    has_trust_settings: bool
    has_damaged_block: bool


def blocks(text: str) -> tuple[str, ...]:
    """Return each certificate's block with a final newline, and without stray characters.

    Whitespace stays as it is written, because a change would reach every Secret.
    """
    return tuple(_block(label, body) for label, body in _labelled_bodies(text))


def is_loadable(block: str) -> bool:
    """Return whether OpenSSL loads a block. Otherwise, it refuses the whole file that has it."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    try:
        context.load_verify_locations(cadata=block.replace(_TRUSTED, "CERTIFICATE"))
    except ssl.SSLError:
        return False
    return True


def read(text: str) -> Contents:
    """Return the certificates of a text, and nothing else of it."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    loaded = []
    for label, body in _labelled_bodies(text):
        if label == _TRUSTED:
            continue
        with suppress(ssl.SSLError, ValueError):
            encoded = ssl.PEM_cert_to_DER_cert(_block("CERTIFICATE", body))
            context.load_verify_locations(cadata=encoded)
            loaded.append(ssl.DER_cert_to_PEM_cert(encoded))
    labels = _BEGIN.findall(text)
    trusted_count = labels.count(_TRUSTED)
    return Contents(
        certificates=tuple(dict.fromkeys(loaded)),
        has_trust_settings=trusted_count > 0,
        has_damaged_block=len(loaded) + trusted_count < len(labels),
    )


def _labelled_bodies(text: str) -> Iterator[tuple[str, str]]:
    """Yield only base64 and whitespace, which go into a template of External Secrets."""
    for label, body in _BLOCK.findall(text):
        yield label, _STRAY.sub("", body)


def _block(label: str, body: str) -> str:
    return f"-----BEGIN {label}-----{body}-----END {label}-----\n"


def identity(certificate: str) -> tuple[bytes, ...]:
    """Return the subject and the public key of a certificate that OpenSSL has loaded.

    Two CAs with the same identity verify the same certificates. Module ssl does not show the key.
    """
    encoded = ssl.PEM_cert_to_DER_cert(certificate)
    _, whole = next(_elements(encoded))
    _, signed = next(_elements(whole), (b"", b""))
    fields = [content for tag, content in _elements(signed) if tag != _VERSION_TAG]
    # RFC 5280: serial number, algorithm, issuer, validity, subject, public key.
    return tuple(fields[4:6]) or (encoded,)


def _elements(encoded: bytes) -> Iterator[tuple[bytes, bytes]]:
    """Yield the tag and the content of each element in DER."""
    while len(encoded) > 1:
        tag, length, rest = encoded[:1], encoded[1], encoded[2:]
        if length > _LONG_LENGTH:
            digits = length - _LONG_LENGTH
            length = int.from_bytes(rest[:digits])
            rest = rest[digits:]
        yield tag, rest[:length]
        encoded = rest[length:]
