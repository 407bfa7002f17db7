"""Find the certificates in PEM text, which may also hold comments and private keys."""

import re
import ssl
from collections.abc import Iterator
from contextlib import suppress

# Only base64: the text goes into a template of External Secrets, and a key may follow a cut block.
_BLOCK = re.compile(
    r"-----BEGIN ((?:X509 |TRUSTED )?CERTIFICATE)-----[A-Za-z0-9+/=\s]+-----END \1-----", re.ASCII
)
_VERSION_TAG = b"\xa0"
_LONG_LENGTH = 0x80


def blocks(text: str) -> tuple[str, ...]:
    """Return each certificate's block as it is written, with a final newline."""
    return tuple(f"{block[0]}\n" for block in _BLOCK.finditer(text))


def certificates(text: str) -> tuple[str, ...]:
    """Return each certificate that OpenSSL can load, once and newly encoded."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    found = []
    for block in blocks(text):
        with suppress(ssl.SSLError, ValueError):
            encoded = ssl.PEM_cert_to_DER_cert(block)
            context.load_verify_locations(cadata=encoded)
            found.append(ssl.DER_cert_to_PEM_cert(encoded))
    return tuple(dict.fromkeys(found))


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
