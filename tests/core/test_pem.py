"""Only certificates are taken from PEM text, however it was saved or damaged."""

import base64
import random
import ssl
from datetime import UTC, datetime
from textwrap import indent

import pytest
import trustme
from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from hypothesis import given
from hypothesis import strategies as st

from hooks.core import pem
from hooks.settings import ca_files
from hooks_demo.servers.certificates import Authority
from tests.support.certificates import copy_of_ca, relabelled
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
        "no-break spaces in UTF-8": (A.replace("\n", "\xc2\xa0\n") + B, (A, B)),
        "no-break spaces in Latin-1": (A.replace("\n", "\xa0\r\n") + B, (A, B)),
        "the old label": (relabelled(A, "X509") + B, (A, B)),
        "a key with the old label": (relabelled(ssl.DER_cert_to_PEM_cert(DER_OF_KEY), "X509"), ()),
        "a certificate that is commented out": (A + indent(B, "-- "), (A,)),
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
    assert pem.read(text).certificates == expected


@rows(
    ("text", "has_trust_settings", "has_damaged_block"),
    {
        "nothing": (A + KEY + A, False, False),
        "trust settings": (relabelled(B, "TRUSTED") + A, True, False),
        "a cut block": (CUT + A, False, True),
        "a missing line": (B.replace(B.splitlines()[3], "") + A, False, True),
        "a visible character": (B.replace("\n", "\n> ", 1) + A, False, True),
        "both": (CUT + relabelled(B, "TRUSTED") + A, True, True),
    },
)
def test_what_is_left_out_is_reported(text, has_trust_settings, has_damaged_block):
    assert pem.read(text) == ((A,), has_trust_settings, has_damaged_block)


@rows(
    "block",
    {
        "CRLF": A.replace("\n", "\r\n").rstrip() + "\n",
        "whitespace": A.replace("\n", " \t\f\v\n").rstrip() + "\n",
        "the old label": relabelled(A, "X509"),
        "trust settings": relabelled(A, "TRUSTED"),
    },
)
def test_blocks_of_a_file_stay_as_they_are_written(block, tmp_path):
    path = tmp_path / "ca.crt"
    path.write_text(f"# M\xfcller\xa0\n{block}\xa0\n{B}", encoding="utf-8")
    assert ca_files.certificates(path) == block.replace("\r\n", "\n") + B
    assert pem.blocks(block) == (block,)


@pytest.mark.parametrize("line_end", ["\xa0\n", "\r\r\n", "\r"])
def test_certificate_of_a_file_is_kept_with_any_line_end(tmp_path, line_end):
    path = tmp_path / "ca.crt"
    path.write_text(A.replace("\n", line_end) + B, encoding="utf-8")
    assert ca_files.certificates(path) == A + B


def loaded_by_openssl(path):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    try:
        context.load_verify_locations(path)
    except ssl.SSLError:
        return set()
    return set(map(ssl.DER_cert_to_PEM_cert, context.get_ca_certs(binary_form=True)))


@rows(
    "other",
    {
        "indented": indent(B, "  "),
        "indented in a browser": indent(B, "\xa0 "),
        "commented out": indent(B, "-- "),
        "on one line": B.replace("\n", "\xa0"),
        "with empty lines": B.replace("\n", "\n\xa0\n"),
        "a placeholder": "-----BEGIN CERTIFICATE-----\nMIIB\u2026\n-----END CERTIFICATE-----\n",
        "a key": ssl.DER_cert_to_PEM_cert(DER_OF_KEY),
    },
)
def test_unusable_block_of_a_file_does_not_make_the_others_unreadable(tmp_path, other):
    original, copy = tmp_path / "original.crt", tmp_path / "copy.crt"
    original.write_text(A + other, encoding="utf-8")
    copy.write_text(ca_files.certificates(original), encoding="ascii")
    assert loaded_by_openssl(copy) == {A}


def test_what_openssl_loads_despite_stray_characters_at_line_ends_is_kept(tmp_path):
    """OpenSSL ignores a no-break space only where char is signed, so the reader may keep more."""
    generator = random.Random(1)  # noqa: S311
    others = (bytes([code]) for code in range(256) if not bytes([code]).isalnum())
    strays = [each for each in others if each not in b"+/="]
    strays += ["\xa0".encode(), "\u200b".encode(), "\ufeff".encode(), b"-"] * 10
    original, copy = tmp_path / "original.crt", tmp_path / "copy.crt"
    loaded_count = 0

    for _ in range(250):
        lines = (A + relabelled(B, "X509")).encode().splitlines()
        for index in generator.choices(range(len(lines)), k=generator.randint(1, 3)):
            lines[index] += generator.choice(strays)
        content = generator.choice([b"\n", b"\r\n"]).join([*lines, b""])
        original.write_bytes(content)
        copy.write_text(ca_files.certificates(original), encoding="ascii")

        loaded = loaded_by_openssl(original)
        loaded_count += len(loaded)
        assert loaded <= set(pem.read(content.decode("latin-1")).certificates), content
        assert loaded <= loaded_by_openssl(copy), content
    assert loaded_count > 20


def test_block_does_not_span_a_key():
    assert pem.blocks(CUT + KEY + B) == (B,)


@given(st.lists(st.tuples(st.sampled_from([A, B, KEY]), st.integers(0, 1500)), max_size=5))
def test_cut_pieces_yield_only_whole_certificates(pieces):
    text = "".join(each[:length] for each, length in pieces)
    whole = [each for each, length in pieces if each != KEY and length >= len(each) - 1]
    assert pem.read(text).certificates == tuple(dict.fromkeys(whole))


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
