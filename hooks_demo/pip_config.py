"""pip's configuration, for uv and for the download of pip itself.

hooks_demo.virtualenv imports this module with only the standard library of Python 3.8.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Mapping
from configparser import RawConfigParser
from pathlib import Path

_UV_VARIABLES = {
    "index-url": ("UV_DEFAULT_INDEX",),
    "extra-index-url": ("UV_INDEX",),
    "no-index": ("UV_OFFLINE",),
    "find-links": ("UV_FIND_LINKS",),
    "trusted-host": ("UV_INSECURE_HOST",),
    "cert": ("SSL_CERT_FILE",),
    "client-cert": ("SSL_CLIENT_CERT",),
    "proxy": ("HTTP_PROXY", "HTTPS_PROXY"),
}


def read(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the options that `pip install` would use, such as `{"cert": "/etc/ca.pem"}`."""
    parser = RawConfigParser()
    parser.read(_files(environment))
    # A later entry takes precedence.
    entries = [("cert", environment.get(each)) for each in ("CURL_CA_BUNDLE", "REQUESTS_CA_BUNDLE")]
    for section in filter(parser.has_section, ("global", "install")):
        entries += parser.items(section)
    for name, value in environment.items():
        if name.startswith("PIP_"):
            entries.append((name.partition("_")[2], value))
    return {name.lower().replace("_", "-"): value for name, value in entries if value}


def _files(environment: Mapping[str, str]) -> list[Path]:
    """Return the configuration files, in the order in which pip reads them."""
    named = Path(environment.get("PIP_CONFIG_FILE", ""))
    if named == Path(os.devnull):
        return []
    shared = environment.get("XDG_CONFIG_DIRS") or "/etc/xdg"
    directories = [*(Path(each, "pip") for each in shared.split(":")), Path("/etc")]
    if not named.is_file():  # it replaces the user's files
        home = Path(environment.get("HOME") or Path.home())
        own = environment.get("XDG_CONFIG_HOME") or home / ".config"
        directories += [home / ".pip", Path(own, "pip")]
    directories.append(Path(sys.prefix))
    return [*(each / "pip.conf" for each in directories), named]


def uv_variables(options: Mapping[str, str]) -> dict[str, str]:
    """Translate pip's options for uv, which does not read them.

    The result is an environment, not arguments, because a URL can contain a password.
    """
    variables: dict[str, str] = {}
    for option, names in _UV_VARIABLES.items():
        if words := options.get(option, "").split():
            separator = "," if option == "find-links" else " "
            variables.update(dict.fromkeys(names, separator.join(words)))
    return variables
