"""The environment of a user with a proxy and other servers, none of which can be reached."""

from metalocal.processes import free_port


def wrong_variables():
    """Return variables that name only a closed loopback port and missing files."""
    port = str(free_port())
    urls = ("http_proxy", "HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY", "VAULT_ADDR", "BAO_ADDR")
    files = ("VAULT_CACERT", "VAULT_CLIENT_CERT", "VAULT_CLIENT_KEY", "KUBECONFIG")
    return {
        **dict.fromkeys(urls, f"http://127.0.0.1:{port}"),
        **dict.fromkeys(files, "/missing"),
        "PGHOSTADDR": "127.0.0.1",
        "PGPORT": port,
        "PGPASSWORD": "wrong",
        "PGSERVICE": "missing",
    }
