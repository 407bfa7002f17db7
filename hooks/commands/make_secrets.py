"""`hooks make-secrets`: generate the hook token and the serving certificate.

The manifests declare both Secrets without data, so reapplying them changes nothing. Every Pod runs
this command in an init container. The first populates the Secrets; existing data is preserved.
"""

import argparse
import os
import subprocess
from collections.abc import Mapping, Sequence
from functools import partial
from ipaddress import ip_address
from pathlib import Path
from secrets import token_hex

from hooks.clients import kubernetes
from hooks.commands import print_errors
from hooks.core.deadline import Deadline
from hooks.core.errors import EffectError

TOKEN = "database-hooks-token"  # noqa: S105  the name of a Secret
CERTIFICATE = "database-hooks-tls"

_TIMEOUT_SECONDS = 30
_VALIDITY_DAYS = "3650"
_CERTIFICATE_BEGINS = "-----BEGIN CERTIFICATE-----"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the command's arguments."""
    parser.add_argument("namespace", metavar="NAMESPACE", help="the controller's namespace")
    parser.add_argument(
        "addresses",
        nargs="*",
        metavar="ADDRESS",
        help="additional DNS name or IP address for the certificate",
    )


def main(arguments: argparse.Namespace) -> int:
    """Run the command and return its exit code."""
    try:
        populate_secrets(arguments.namespace, arguments.addresses)
    except EffectError as error:
        return print_errors(str(error))
    return 0


def populate_secrets(namespace: str, addresses: Sequence[str]) -> None:
    """Add any missing keys to the token and certificate Secrets.

    Args:
        namespace: the controller's namespace.
        addresses: subject alternative names in addition to the Service name.

    Raises:
        EffectError: a Secret does not exist, or cannot be read or written.
    """
    kubeconfig = os.environ.get("KUBECONFIG")  # noqa: TID251  there are no settings yet
    api = kubernetes.connect(Path(kubeconfig) if kubeconfig else None).bind(
        Deadline(_TIMEOUT_SECONDS)
    )
    # Metacontroller calls a Service without .svc.
    names = (f"database-hooks.{namespace}", *addresses)
    api.fill_secret(namespace, TOKEN, _token)
    api.fill_secret(namespace, CERTIFICATE, partial(_certificate, names))


def _token(existing: Mapping[str, bytes]) -> Mapping[str, bytes]:
    """Return the missing keys. Both hold the same token except during a rotation."""
    token = existing.get("token") or token_hex(32).encode()
    return {key: token for key in ("token", "previous") if key not in existing}


def _certificate(names: Sequence[str], existing: Mapping[str, bytes]) -> Mapping[str, bytes]:
    """Return a new self-signed certificate, or nothing if the Secret has a private key."""
    if "tls.key" in existing:
        return {}
    argv = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1"]
    argv += ["-nodes", "-days", _VALIDITY_DAYS, "-subj", "/CN=database-hooks"]
    argv += ["-addext", "subjectAltName=" + ",".join(map(_subject_alt_name, names))]
    result = subprocess.run(  # noqa: S603  names from the manifest, and no shell
        [*argv, "-keyout", "/dev/stdout"], capture_output=True, text=True, check=True
    )
    key, begins, rest = result.stdout.partition(_CERTIFICATE_BEGINS)
    certificate = (begins + rest).encode()
    return {"tls.key": key.encode(), "tls.crt": certificate, "ca.crt": certificate}


def _subject_alt_name(name: str) -> str:
    try:
        return f"IP:{ip_address(name)}"
    except ValueError:
        return f"DNS:{name}"
