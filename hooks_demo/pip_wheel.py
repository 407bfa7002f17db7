"""Downloads pip for a Python that has neither pip nor ensurepip, as on Debian and Ubuntu.

hooks_demo.virtualenv imports this module with only the standard library of Python 3.8.
"""

from __future__ import annotations

import hashlib
import html
import re
import ssl
import subprocess
from collections.abc import Mapping
from functools import partial
from pathlib import Path
from urllib import request
from urllib.parse import unquote, urljoin, urlsplit

_PACKAGE = "python3-pip-whl"
_TIMEOUT_SECONDS = 30
_MAX_BYTES = 16 << 20


def download(pin: str, options: Mapping[str, str], directory: Path) -> Path:
    """Save the wheel of pip in a directory, and return its path.

    It is the pinned wheel if pip's configuration names an index, and otherwise the distribution's.

    Args:
        pin: the requirement with its hashes, such as `pip==26.0 --hash=sha256:5a08...`.
        options: pip's configuration, for the index, the CA and the proxy.
        directory: an existing directory.

    Raises:
        OSError: The source is unreachable, or lacks a wheel with the expected hash.
    """
    if "index-url" in options and "no-index" not in options:
        return _from_index(pin, options, directory)
    return _from_distribution(directory)


def _from_distribution(directory: Path) -> Path:
    """Unpack the package with pip's wheel, which apt verifies. Private lists need no root."""
    (directory / "lists").mkdir()
    apt = ["apt-get", f"-oDir::State::Lists={directory}/lists", f"-oDir::Cache={directory}"]
    apt += [f"-oAcquire::http::Timeout={_TIMEOUT_SECONDS}", "-oAcquire::Retries=0"]
    run = partial(subprocess.run, cwd=directory, capture_output=True, check=False)
    run([*apt, "update"])  # an unrelated source may fail
    if run([*apt, "download", _PACKAGE]).returncode == 0:
        run(["dpkg-deb", "--extract", *directory.glob("*.deb"), "files"])
    wheel = next(directory.glob("files/**/pip-*.whl"), None)
    if wheel is None:
        raise OSError(f"apt-get could not download {_PACKAGE}")
    return wheel


def _from_index(pin: str, options: Mapping[str, str], directory: Path) -> Path:
    name = pin.split(maxsplit=1)[0].replace("==", "-") + "-py3-none-any.whl"
    opener, index = _open_index(options["index-url"], options)
    with opener.open(f"{index}/pip/", timeout=_TIMEOUT_SECONDS) as response:
        page = response.read(_MAX_BYTES).decode(errors="replace")
    # For example: <a href="../files/pip-26.0-py3-none-any.whl#sha256=5a08...">
    links = [each for each in re.findall(r"""href=["']([^"']+)""", page) if name in each]
    if not links:
        raise OSError(f"the index lacks {name}")
    url = urljoin(response.url, html.unescape(links[0]))
    with opener.open(url, timeout=_TIMEOUT_SECONDS) as response:
        content = response.read(_MAX_BYTES)
    if f"--hash=sha256:{hashlib.sha256(content).hexdigest()}" not in pin.split():
        raise OSError(f"{name} does not have the pinned hash")
    wheel = directory / name
    wheel.write_bytes(content)
    return wheel


def _open_index(url: str, options: Mapping[str, str]) -> tuple[request.OpenerDirector, str]:
    """Return a client for an index, and its URL without the credentials."""
    parts = urlsplit(url)
    host = parts.netloc.rpartition("@")[2]
    origin = f"{parts.scheme}://{host}"
    tls = ssl.create_default_context()
    if "cert" in options:
        tls.load_verify_locations(Path(options["cert"]).expanduser())
    if "client-cert" in options:
        tls.load_cert_chain(Path(options["client-cert"]).expanduser())
    proxy = options.get("proxy")
    opener = request.build_opener(
        request.HTTPSHandler(context=tls),
        request.ProxyHandler({"http": proxy, "https": proxy} if proxy else None),
    )
    if parts.username:
        user = unquote(parts.username)
        password = unquote(parts.password or "")
        passwords = request.HTTPPasswordMgrWithPriorAuth()
        passwords.add_password(None, origin, user, password, is_authenticated=True)
        opener.add_handler(request.HTTPBasicAuthHandler(passwords))
    return opener, origin + parts.path.rstrip("/")
