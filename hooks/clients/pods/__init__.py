"""Running psql in a container of a Pod."""

from hooks.clients.pods.psql import Psql
from hooks.clients.pods.websocket import WebSocketExec

__all__ = ["Psql", "WebSocketExec"]
