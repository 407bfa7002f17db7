"""The Flask application, for `gunicorn hooks.wsgi:app` and for Flask's test client.

Importing this module reads the settings from the environment. The address and TLS are the WSGI
server's options.
"""

from __future__ import annotations

import structlog

from hooks import wiring
from hooks.settings import Settings

_SERVER_SETTINGS = frozenset({"listen_address", "tls_cert_file", "tls_key_file"})

_log = structlog.get_logger(__name__)

_settings = Settings.from_process()
wiring.start_logging(_settings)
for _name in sorted(_SERVER_SETTINGS & _settings.model_fields_set):
    _log.warning("setting", problem=f"{_name.upper()} is ignored: use the WSGI server's options")

app = wiring.build(_settings).wsgi
