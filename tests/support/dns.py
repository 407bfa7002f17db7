"""A fake DNS resolver that maps host names to loopback addresses only."""

import socket
from typing import Any

import pytest


class Names(dict[str, tuple[str, ...]]):
    """Addresses by host name. Other names do not resolve."""

    def replace_dns(self, monkeypatch: pytest.MonkeyPatch) -> None:
        """Resolve this process's lookups from the mapping."""
        real = socket.getaddrinfo

        def look_up(host: str, *arguments: Any, **options: Any) -> list[Any]:
            if host[-1].isdigit() or host == "localhost":
                return real(host, *arguments, **options)
            if host not in self:
                raise socket.gaierror(socket.EAI_NONAME, "no such name")
            return [found for each in self[host] for found in real(each, *arguments, **options)]

        monkeypatch.setattr(socket, "getaddrinfo", look_up)
