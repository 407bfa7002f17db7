"""CA certificates with chosen dates, and servers that present another certificate for a while."""

import ssl
from contextlib import contextmanager
from copy import copy
from datetime import UTC, datetime

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding
from cryptography.x509 import CertificateBuilder, load_pem_x509_certificate

from hooks_demo.servers.certificates import CertificateFiles


def copy_of_ca(authority, start, end):
    """Return the CA's certificate as it is before or after a renewal with the same key."""
    key = authority._ca.private_key_pem.bytes()  # noqa: SLF001  it is never written to a file
    return signed_again(authority.ca_file.read_text(), key.decode(), start, end)


def signed_again(certificate, private_key, start, end):
    """Return a self-signed certificate with other dates. Both are given in PEM."""
    current = load_pem_x509_certificate(certificate.encode())
    key = serialization.load_pem_private_key(private_key.encode(), None)
    names = current.issuer, current.subject
    builder = CertificateBuilder(*names, key.public_key(), 1, start, end, list(current.extensions))
    return builder.sign(key, hashes.SHA256()).public_bytes(Encoding.PEM).decode()


def relabelled(certificate, prefix):
    """Return a certificate with a label such as X509 CERTIFICATE."""
    return certificate.replace(" CERTIFICATE-----", f" {prefix} CERTIFICATE-----")


def with_damaged_date(certificate):
    """Return a certificate that OpenSSL loads, although its end has letters for a month."""
    end = load_pem_x509_certificate(certificate.encode()).not_valid_after_utc
    written = f"{end:%y%m%d%H%M%S}Z".encode()
    encoded = ssl.PEM_cert_to_DER_cert(certificate)
    return ssl.DER_cert_to_PEM_cert(encoded.replace(written, written[:2] + b"xx" + written[4:]))


def issue_through_intermediate(authority):
    """Return a certificate for localhost from a new intermediate CA, which the server sends."""
    intermediate = copy(authority)
    intermediate._ca = authority._ca.create_child_ca()  # noqa: SLF001
    return issue_local(intermediate)


def issue_local(authority):
    """Return a certificate for a server or a pooler on this machine."""
    return authority.issue("postgres", dns=["localhost"], ips=["127.0.0.1", "::1"])


def without_key_ids(directory):
    """Return a new CA that always has the same subject, and a certificate for localhost from it."""
    ca_key, key = (ec.generate_private_key(ec.SECP256R1()) for _ in range(2))
    issuer = x509.Name.from_rfc4514_string("CN=ca")
    dates = datetime(2000, 1, 1, tzinfo=UTC), datetime(2038, 1, 1, tzinfo=UTC)

    def sign(subject, public_key, extension):
        builder = CertificateBuilder(
            issuer, subject, public_key, x509.random_serial_number(), *dates
        )
        signed = builder.add_extension(extension, critical=False).sign(ca_key, hashes.SHA256())
        return signed.public_bytes(Encoding.PEM).decode()

    directory.mkdir()
    files = CertificateFiles(directory / "server.pem", directory / "server.key")
    names = x509.SubjectAlternativeName([x509.DNSName("localhost")])
    files.cert.write_text(sign(x509.Name.from_rfc4514_string("CN=db"), key.public_key(), names))
    form = serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    files.key.write_bytes(key.private_bytes(Encoding.PEM, *form))
    return sign(
        issuer, ca_key.public_key(), x509.BasicConstraints(ca=True, path_length=None)
    ), files


@contextmanager
def presenting(server, certificate, authority):
    """Let a server present a certificate during the block, and then a valid one again."""
    server.present(certificate)
    try:
        yield
    finally:
        server.present(issue_local(authority))
