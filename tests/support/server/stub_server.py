"""The real server with a stub resource, run as a subprocess by the tests."""

from hooks.serving import server, telemetry
from hooks.serving.app import Limits
from hooks.serving.asgi import AsgiApp
from hooks.settings import Settings
from tests.support.server.stubs import make, tokens

if __name__ == "__main__":
    chosen = Settings.from_process()
    telemetry.setup(chosen.log_level)
    app = make(limits=Limits(chosen.max_in_flight, chosen.request_seconds))
    server.serve(chosen, AsgiApp(app, tokens=tokens, threads=20))
