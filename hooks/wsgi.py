"""The Flask application, for `gunicorn hooks.wsgi:app` and for Flask's test client.

Importing this module reads the settings from the environment. The address and TLS are the WSGI
server's options. If the application cannot be built, the process exits with the reasons.
"""

import sys
from typing import NoReturn

import flask
import structlog
from gunicorn.arbiter import Arbiter

from hooks import application
from hooks.core.errors import EffectError
from hooks.settings import Settings, SettingsError

_SERVER_SETTINGS = frozenset({"listen_address", "tls_cert_file", "tls_key_file"})
_LOCAL_HINT = "to try the hooks without settings or a cluster, run hooks serve --local"

_log = structlog.get_logger(__name__)


def _build() -> flask.Flask:
    settings = Settings.from_process()
    application.start_logging(settings)
    for name in sorted(_SERVER_SETTINGS & settings.model_fields_set):
        _log.warning("setting", problem=f"{name.upper()} is ignored: use the WSGI server's options")
    return application.build(settings).wsgi


def _exit(*problems: str) -> NoReturn:
    sys.stderr.writelines(f"hooks: {line}\n" for line in (*problems, _LOCAL_HINT))
    sys.exit(Arbiter.APP_LOAD_ERROR)  # after an ordinary failure, gunicorn would start a new worker


try:
    app = _build()
except SettingsError as error:
    _exit(*error.problems)
except EffectError as error:  # such as missing cluster credentials or an unreadable CA
    _exit(str(error))
