"""Records every value that Secrets have, so that a brief wrong one cannot go unnoticed."""

import subprocess
from base64 import b64decode
from collections import defaultdict
from contextlib import contextmanager
from secrets import token_hex

from hooks_demo.servers.postgres import Credentials
from tests.support.server.process import until

_LINE = '{.type} {.object.metadata.name} {.object.data.username} {.object.data.password}{"\\n"}'


@contextmanager
def secret_history(admin, namespace):
    """Yield a dict that is filled afterwards: by name, each credential, and None for a deletion."""
    marker = f"marker-{token_hex(4)}"
    history = defaultdict(list)
    log = admin.checkout / f"{marker}.log"
    watch = ["kubectl", "get", "secret", "-n", namespace, "--watch", "--output-watch-events"]
    with (
        log.open("w") as file,
        subprocess.Popen(
            [*watch, f"-o=jsonpath={_LINE}"], env=dict(admin.environment), stdout=file
        ) as process,
    ):
        try:
            admin.kubectl("create", "secret", "generic", marker, "-n", namespace)
            until(lambda: f"ADDED {marker}" in log.read_text())
            yield history
            admin.kubectl("delete", "secret", marker, "-n", namespace)
            until(lambda: f"DELETED {marker}" in log.read_text())
        finally:
            process.terminate()
    for change, name, *data in map(str.split, log.read_text().splitlines()):
        if len(data) == 2:
            held = Credentials(*(b64decode(each).decode() for each in data))
            value = None if change == "DELETED" else held
            if history[name][-1:] != [value]:
                history[name].append(value)
