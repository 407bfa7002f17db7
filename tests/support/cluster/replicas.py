"""Two controller processes behind one address, as a Service presents them."""

import errno
import random
import select
import socket
import socketserver
import ssl
import sys
import threading
from contextlib import closing, contextmanager, suppress
from http.client import HTTPSConnection

from metalocal.processes import Process, free_port
from tests.support.cluster import pod
from tests.support.cluster.installation import NAMESPACE
from tests.support.docs.pages import ROOT
from tests.support.server.process import until


class Replica:
    def __init__(self, arguments, environment, log, ca_file):
        self.port = free_port()
        self.log = log
        self._ca_file = str(ca_file)
        self._argv = [sys.executable, "-m", "hooks", *arguments]
        self._environment = {**environment, "LISTEN_ADDRESS": f"127.0.0.1:{self.port}"}
        self.start()

    def start(self):
        self.process = Process(self._argv, log=self.log, env=self._environment)
        self.process.wait_until(self._is_ready, despite=(OSError,))

    def kill(self):
        """Kill it, and wait until its worker, which outlives the master, has released the port.

        Until then connections are accepted and reset. If that happens just before the handshake,
        Python 3.11.7 leaks the SSLSocket.
        """
        self.process.kill()
        until(self._is_port_closed)

    def _is_port_closed(self):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == errno.ECONNREFUSED

    def _is_ready(self):
        tls = ssl.create_default_context(cafile=self._ca_file)
        with closing(HTTPSConnection("127.0.0.1", self.port, timeout=5, context=tls)) as connection:
            connection.request("GET", "/readyz")
            with connection.getresponse() as response:
                return response.status == 200


class Service(socketserver.ThreadingTCPServer):
    """Gives each connection to a random replica that accepts it."""

    allow_reuse_address = daemon_threads = True

    def __init__(self, port, replicas):
        super().__init__(("127.0.0.1", port), None)
        self.replicas = replicas
        self._endpoints = replicas

    def route_to(self, *replicas):
        """Send all further requests to these replicas, also those of clients that are connected."""
        self._endpoints = replicas

    def finish_request(self, request, _address):
        endpoints = self._endpoints
        for replica in random.sample(endpoints, len(endpoints)):
            with (
                suppress(ConnectionRefusedError),
                socket.create_connection(("127.0.0.1", replica.port)) as backend,
            ):
                self._relay({request: backend, backend: request}, replica)
                return

    def _relay(self, peers, replica):
        with suppress(OSError):
            while True:
                readable, _, _ = select.select(list(peers), [], [], 0.05)
                if replica not in self._endpoints:
                    return
                for source in readable:
                    if not (data := source.recv(65536)):
                        return
                    peers[source].sendall(data)


@contextmanager
def running(installation, directory, sources=(ROOT, ROOT), **settings):
    """Run a replica with the code in each of `sources`, and yield their Service."""
    deployment = installation.administrator.get("deployment", NAMESPACE, "-n", NAMESPACE)
    arguments = deployment["spec"]["template"]["spec"]["containers"][0]["args"]
    with pod.running(
        deployment, directory, installation
    ) as first:  # creates the volumes and the token
        environment = {**first.environment, **settings}
    replicas = []
    for number, source in enumerate(sources):
        variables = {**environment, "PYTHONPATH": str(source)}
        log = directory / f"replica-{number}.log"
        replicas.append(Replica(arguments, variables, log, installation.ca_file))
    with Service(int(installation.address.rpartition(":")[2]), replicas) as service:
        threading.Thread(target=service.serve_forever, daemon=True).start()
        try:
            yield service
        finally:
            service.shutdown()
            for replica in replicas:
                replica.kill()
