"""Credential store connections: server address and TLS trust."""

from pathlib import Path

import pytest

from hooks.clients import CredentialStore
from hooks.clients.openbao import OpenBao, TokenFile
from hooks.clients.openbao.transport import UnreadableCa
from hooks.core.deadline import Deadline
from hooks.core.errors import EffectError, Refused
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.openbao import MOUNT, OpenBaoServer

SYSTEM = "OpenBao"
NO_TLS = Refused(
    SYSTEM,
    "no trusted TLS connection",
    fix="check OPENBAO_ADDRESS, OPENBAO_CA_FILE and the certificate",
)


def failure(store: CredentialStore, path: str) -> EffectError:
    with pytest.raises(EffectError) as raised:
        store.read(path)
    return raised.value


def test_certificate_from_unknown_ca_is_rejected(
    server: OpenBaoServer, token_file: Path, tmp_path: Path, path: str
) -> None:
    other_ca = Authority(tmp_path / "stranger")
    openbao = OpenBao(
        address=server.address, mount=MOUNT, auth=TokenFile(token_file), ca_file=other_ca.ca_file
    )
    assert failure(openbao.bind(Deadline()), path) == NO_TLS


def test_missing_ca_file_is_reported(server: OpenBaoServer, token_file: Path, path: str) -> None:
    openbao = OpenBao(
        address=server.address, mount=MOUNT, auth=TokenFile(token_file), ca_file=Path("/nowhere")
    )
    error = failure(openbao.bind(Deadline()), path)
    assert error == UnreadableCa(SYSTEM, "cannot read OPENBAO_CA_FILE")
