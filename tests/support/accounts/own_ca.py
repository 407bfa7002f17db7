"""An Instance with the annotation ca-from, and applications that read the CA in their Secret."""

import base64
import threading
from dataclasses import replace

import psycopg

from hooks.instance.hooks import InstanceHooks
from hooks.instance.spec import Config
from hooks.login.hooks import LoginHooks
from hooks.shared import manifests
from metalocal.cluster.kinds import SECRET
from tests.support.accounts.controller import INSTANCES
from tests.support.server.process import until

NAMESPACE = "default"


def ca_of(authority):
    return authority.ca_file.read_text()


def put_source(env, text, name="pg-ca", key="ca.crt"):
    """Create or replace the Secret with a CA."""
    encoded = base64.b64encode(text if isinstance(text, bytes) else text.encode()).decode()
    metadata = {"name": name, "namespace": NAMESPACE}
    if env.cluster.get(SECRET, NAMESPACE, name):
        env.cluster.delete(SECRET, NAMESPACE, name)
    env.cluster.create(
        {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": {key: encoded}}
    )


def name_source(env, name="pg-ca", instance="shared"):
    """Set the annotation, or remove it for None."""
    env.annotate(instance, kind=INSTANCES, ca_from=name and f"{NAMESPACE}/{name}")


def use_own_ca(env, text, instance="shared"):
    """Give an Instance a CA, and sync it."""
    name = "pg-ca" if instance == "shared" else f"{instance}-ca"
    put_source(env, text, name)
    name_source(env, name, instance)
    env.sync_instance(instance)


def set_ca_file(env, text):
    """Run the hooks with these CAs in POSTGRES_CA_FILE, or for None without that setting."""
    file = env.directory / "setting.crt"
    file.write_text(text or "")
    env.trust(file if text else None)
    env.config = replace(env.config, authorities=lambda: text or "")
    env.set_base_path(env.config.base_path)
    env.logins = LoginHooks(env.config, lambda *_: None)
    env.instances = InstanceHooks(
        Config("database-hooks", 600, env.config.authorities), lambda *_: None
    )


def published(env, instance="shared"):
    return manifests.status(env.get(INSTANCES, instance)).get("ca", {}).get("certificates")


def reported(env, type_="Ready", field="message", instance="shared"):
    return manifests.condition(env.get(INSTANCES, instance), type_).get(field, "")


def propagate(env):
    """Run the syncs that the Instance's resync causes."""
    env.sync_instance()
    env.settle()


def connect(secret, directory):
    """Connect as a Pod does that has mounted the Secret."""
    mounted = directory / f"mounted-{threading.get_ident()}.crt"
    mounted.write_text(secret["ca.crt"])
    return psycopg.connect(secret["uri"], sslrootcert=mounted, prepare_threshold=None)


def connects(env, secret=None):
    try:
        connect(secret or env.secret(), env.directory).close()
    except psycopg.OperationalError:
        return False
    return True


class Reconnecting:
    """Logs in all the time, each time with what the Tenant's Secret has at that moment."""

    def __init__(self, env):
        self.failures = []
        self._env = env
        self._attempts = 0
        self._is_stopping = threading.Event()
        self._thread = threading.Thread(target=self._run)

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._is_stopping.set()
        self._thread.join()

    def await_attempt(self):
        """Wait for the end of a login that begins after this call."""
        wanted = self._attempts + 2
        until(lambda: self._attempts >= wanted)

    def _run(self):
        while not self._is_stopping.wait(0.01):
            try:
                with connect(self._env.secret(), self._env.directory) as connection:
                    connection.execute("SELECT")
            except psycopg.Error as error:
                self.failures.append(str(error))
            self._attempts += 1
