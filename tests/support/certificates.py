"""A CA like those of older clusters, which Python 3.13 rejects by default."""

import ssl
from pathlib import Path

import trustme
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization


def without_key_usage(ca_file: Path) -> ssl.SSLContext:
    """Write a CA without a key usage extension; return the context of a server that it signed."""
    ca = trustme.CA()
    usual = x509.load_pem_x509_certificate(ca.cert_pem.bytes())
    key = serialization.load_pem_private_key(ca.private_key_pem.bytes(), None)
    validity = usual.not_valid_before_utc, usual.not_valid_after_utc
    old = (
        x509.CertificateBuilder(usual.issuer, usual.subject, key.public_key(), 1, *validity)
        .add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
        .sign(key, hashes.SHA256())
    )
    ca_file.write_bytes(old.public_bytes(serialization.Encoding.PEM))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    ca.issue_cert("127.0.0.1").configure_cert(context)
    return context
