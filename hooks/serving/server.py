"""The server process: uvicorn in a gunicorn worker, which gunicorn replaces if it hangs."""

import gc
import logging
import socket
import ssl
from pathlib import Path
from typing import Any, override

import structlog
from gunicorn.app.base import BaseApplication
from gunicorn.glogging import Logger
from uvicorn_worker import UvicornWorker

from hooks.serving.asgi import AsgiApp
from hooks.serving.connections import Connections, HttpApp
from hooks.settings import Settings, SettingsError

KEEPALIVE_SECONDS = 100
"""Longer than Metacontroller's idle timeout of 90 s, so that it never reuses a connection that the
server has just closed."""
GRACEFUL_SHUTDOWN_SECONDS = 35
"""Longer than any request, and shorter than the Pod's termination grace period."""
WORKER_TIMEOUT_SECONDS = 60
"""A worker whose event loop is blocked for this long is replaced."""

_log = structlog.get_logger(__name__)


def serve(settings: Settings, app: AsgiApp) -> None:
    """Serve until SIGTERM or Ctrl-C, then finish the requests in flight.

    Raises:
        SettingsError: the certificate or the port cannot be used.
    """
    certificate = _Certificate(settings) if settings.tls_cert_file else None
    connections = Connections(certificate)
    _Worker.CONFIG_KWARGS = {
        "loop": "asyncio",
        "http": connections.accept,
        "ws": "none",
        "lifespan": "off",
        "interface": "asgi3",
        "access_log": False,
        "proxy_headers": False,
        "server_header": False,
        "timeout_keep_alive": KEEPALIVE_SECONDS,
        "timeout_graceful_shutdown": GRACEFUL_SHUTDOWN_SECONDS,
    }
    _log.info("serving", address=settings.listen_address, https=certificate is not None)
    _Gunicorn(bind_address(settings.listen_address), connections.watch(app)).run()


def bind_address(address: str) -> str:
    """Return gunicorn's `bind` option; ":port" means all addresses of every available IP family."""
    host, _, port = address.rpartition(":")
    if host:
        return address
    if not socket.has_dualstack_ipv6():
        return f"0.0.0.0:{port}"
    # gunicorn's own [::] socket would refuse IPv4 where net.ipv6.bindv6only is set.
    with socket.socket(socket.AF_INET6) as bound:
        bound.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0)
        bound.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            bound.bind(("::", int(port)))
        except (OSError, OverflowError) as error:
            raise SettingsError([f"LISTEN_ADDRESS: cannot bind {address}: {error}"]) from error
        return f"fd://{bound.detach()}"


class _Gunicorn(BaseApplication):
    """gunicorn with one worker, which inherits the application from the master process."""

    def __init__(self, address: str, app: HttpApp) -> None:
        self._address, self._app = address, app
        super().__init__()

    @override
    def load_config(self) -> None:
        """Set the options that differ from gunicorn's defaults."""
        shared_memory = Path("/dev/shm")  # noqa: S108  for the heartbeat file, which is unlinked
        options = {
            "bind": self._address,
            "worker_class": _Worker,
            "worker_tmp_dir": str(shared_memory) if shared_memory.is_dir() else None,
            "preload_app": True,
            "timeout": WORKER_TIMEOUT_SECONDS,
            "graceful_timeout": GRACEFUL_SHUTDOWN_SECONDS,
            "logger_class": _Logger,
            "loglevel": "warning",
            "control_socket_disable": True,
        }
        for name, value in options.items():
            self.cfg.set(name, value)

    @override
    def load(self) -> Any:
        """Return the application."""
        # The objects that exist now are permanent. Scanning them in every garbage collection would
        # account for most of the time that parsing a large request takes.
        gc.freeze()
        return self._app


class _Worker(UvicornWorker):
    """uvicorn's worker, with the options that `serve` sets."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:  # noqa: ANN401  passed on to gunicorn
        super().__init__(*args, **kwargs)
        logging.getLogger("uvicorn.error").propagate = True


class _Logger(Logger):
    """Sends gunicorn's log records to the root logger."""

    @override
    def setup(self, cfg: Any) -> None:
        """Remove gunicorn's default handlers."""
        super().setup(cfg)
        self.error_log.handlers.clear()
        self.error_log.propagate = True


class _Certificate:
    """The serving certificate, which is reloaded for each connection so that it can be rotated."""

    def __init__(self, settings: Settings) -> None:
        self._files = settings.tls_cert_file, settings.tls_key_file
        try:
            self._last_valid = self._read()
        except OSError as error:  # ssl.SSLError too
            problem = f"TLS_CERT_FILE, TLS_KEY_FILE: invalid key pair: {error.strerror or error}"
            raise SettingsError([problem]) from error

    def __call__(self) -> ssl.SSLContext:
        """Return the context for a new connection; the last valid one if the files are unusable."""
        try:
            self._last_valid = self._read()
        except OSError as error:
            _log.warning("certificate_unusable", error=str(error))
        return self._last_valid

    def _read(self) -> ssl.SSLContext:
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
        certificate, key = self._files
        context.load_cert_chain(certificate or "", key)
        return context
