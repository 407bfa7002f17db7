"""A gateway like Rancher's, on loopback: one cluster below a path, and another at the root."""

import ssl
import threading
from contextlib import closing, contextmanager, suppress
from http.client import HTTPSConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import yaml

PATH = "/k8s/clusters/c-team"


class Gateway(ThreadingHTTPServer):
    """Forwards each request as the administrator of its cluster.

    Attributes:
        to_root: the paths of the requests that went to the cluster at the root.
    """

    def __init__(self, below, root):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.below = below
        self.root = root
        self.to_root = []
        self.url = f"https://127.0.0.1:{self.server_port}{PATH}"


class _Handler(BaseHTTPRequestHandler):
    def handle(self):
        with suppress(OSError):  # kubectl has exited
            super().handle()

    def _forward(self):
        cluster = self.server.below
        if not self.path.startswith(f"{PATH}/"):
            cluster = self.server.root
            self.server.to_root.append(self.path)
        (admin,) = yaml.safe_load(cluster.kubeconfig.read_text())["users"]
        headers = {k: v for k, v in self.headers.items() if k in ("Accept", "Content-Type")}
        headers["Authorization"] = f"Bearer {admin['user']['token']}"
        context = ssl.create_default_context(cafile=cluster.ca_file)
        address = cluster.url.removeprefix("https://")
        with closing(HTTPSConnection(address, context=context, timeout=60)) as upstream:
            upstream.request(self.command, self.path.removeprefix(PATH), self._body(), headers)
            response = upstream.getresponse()
            self.send_response_only(response.status)
            self.send_header("Content-Type", response.getheader("Content-Type"))
            self.end_headers()
            while part := response.read1():
                self.wfile.write(part)

    do_GET = do_POST = do_PATCH = do_DELETE = _forward  # noqa: N815  the names of http.server

    def _body(self):
        if self.headers["Transfer-Encoding"] != "chunked":
            return self.rfile.read(int(self.headers["Content-Length"] or 0))
        body = b""
        while size := int(self.rfile.readline(), 16):
            body += self.rfile.read(size)
            self.rfile.readline()
        self.rfile.readline()
        return body


@contextmanager
def serving(authority, below, root):
    """Yield a gateway to two control planes."""
    certificate = authority.issue("gateway", dns=["localhost"], ips=["127.0.0.1"])
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate.cert, certificate.key)
    with Gateway(below, root) as gateway:
        gateway.socket = context.wrap_socket(gateway.socket, server_side=True)
        threading.Thread(target=gateway.serve_forever, daemon=True).start()
        try:
            yield gateway
        finally:
            gateway.shutdown()
