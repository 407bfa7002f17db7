"""Only certificates are taken from PEM text, however it was saved or damaged."""

import base64
import ssl
from datetime import UTC, datetime

import pytest
import trustme
from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from hypothesis import given
from hypothesis import strategies as st

from hooks.core import pem
from hooks_demo.servers.certificates import Authority
from tests.support.certificates import copy_of_ca
from tests.support.tables import rows

FIRST, SECOND = trustme.CA(), trustme.CA(key_type=trustme.KeyType.RSA)
A, B = (each.cert_pem.bytes().decode() for each in (FIRST, SECOND))
KEY = FIRST.private_key_pem.bytes().decode()
CUT = A[:200]
DER_OF_KEY = base64.b64decode("".join(KEY.splitlines()[1:-1]))


@rows(
    ("text", "expected"),
    {
        "two": (A + B, (A, B)),
        "twice": (A + A, (A,)),
        "CRLF and a BOM": ("\xef\xbb\xbf" + A.replace("\n", "\r\n"), (A,)),
        "no final newline": (A.strip(), (A,)),
        "comments": (f"# M\xfcller\n{A}subject={{{{ .password }}}}\n{B}", (A, B)),
        "a key between": (A + KEY + B, (A, B)),
        "a key after a cut block": (CUT + KEY + B, (B,)),
        "a key as a certificate": (ssl.DER_cert_to_PEM_cert(DER_OF_KEY), ()),
        "a key inside a block": (
            ssl.DER_cert_to_PEM_cert(ssl.PEM_cert_to_DER_cert(A) + DER_OF_KEY),
            (),
        ),
        "a template inside a block": (A.replace("\n", "\n{{ .password }}", 1), ()),
        "UTF-16": (A.encode("utf-16").decode("latin-1"), ()),
        "nothing": ("", ()),
    },
)
def test_certificates(text, expected):
    assert pem.certificates(text) == expected


def test_block_does_not_span_a_key():
    assert pem.blocks(CUT + KEY + B) == (B,)


@given(st.lists(st.tuples(st.sampled_from([A, B, KEY]), st.integers(0, 1500)), max_size=5))
def test_cut_pieces_yield_only_whole_certificates(pieces):
    text = "".join(each[:length] for each, length in pieces)
    whole = [each for each, length in pieces if each != KEY and length >= len(each) - 1]
    assert pem.certificates(text) == tuple(dict.fromkeys(whole))


@pytest.mark.parametrize("text", [A, B], ids=["EC", "RSA"])
def test_identity_is_the_subject_and_the_key(text):
    parsed = x509.load_pem_x509_certificate(text.encode())
    subject, key = pem.identity(text)
    assert len(subject) + len(key) > 100
    assert parsed.subject.public_bytes().endswith(subject)
    assert (
        parsed.public_key()
        .public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
        .endswith(key)
    )


def test_renewal_keeps_the_identity(tmp_path):
    authority = Authority(tmp_path)
    dates = datetime(2030, 1, 1, tzinfo=UTC), datetime(2060, 1, 1, tzinfo=UTC)
    renewed = copy_of_ca(authority, *dates)
    assert pem.identity(renewed) == pem.identity(authority.ca_file.read_text()) != pem.identity(A)


@given(st.binary(min_size=2, max_size=60))
def test_identity_of_any_bytes_is_not_empty(encoded):
    assert pem.identity(ssl.DER_cert_to_PEM_cert(encoded))
