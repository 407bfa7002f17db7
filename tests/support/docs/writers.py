"""Applications that write all the time, and remember each write that was acknowledged."""

import threading
import uuid

import psycopg

from tests.support.server.process import until

TABLE = "CREATE TABLE writes (id serial PRIMARY KEY, token text NOT NULL)"
_INSERT = "INSERT INTO writes (token) SELECT %s FROM pg_sleep(%s)"


class Writer:
    """A Pod that keeps its connection, and reconnects after an error.

    Attributes:
        secret: the values that it has read.
        acknowledged: the token of each write that has succeeded.
        errors: the class of each error that it has had.
    """

    def __init__(self, secret, ca_file, *, transaction_seconds=0):
        self.secret = secret
        self.acknowledged = []
        self.errors = set()
        self._transaction_seconds = transaction_seconds
        self._ca_file = ca_file
        self._attempts = 0
        self._is_stopping = threading.Event()
        self._thread = None

    @property
    def is_running(self):
        return self._thread is not None

    def start(self):
        self._is_stopping.clear()
        self._thread = threading.Thread(target=self._run)
        self._thread.start()

    def stop(self):
        if self._thread:
            self._is_stopping.set()
            self._thread.join()
            self._thread = None

    def await_attempt(self):
        """Wait for the end of a write that begins after this call, whether or not it succeeds."""
        wanted = self._attempts + 2
        until(lambda: self._attempts >= wanted)

    def await_write(self):
        wanted = len(self.acknowledged) + 2
        until(lambda: len(self.acknowledged) >= wanted)

    def _run(self):
        while not self._is_stopping.wait(0.05):
            try:
                self._write_with(self.secret)
            except psycopg.Error as error:
                self.errors.add(type(error))
                self._attempts += 1

    def _write_with(self, secret):
        with connect(secret, self._ca_file) as connection:
            while secret == self.secret and not self._is_stopping.wait(0.02):
                token = uuid.uuid4().hex
                connection.execute(_INSERT, [token, self._transaction_seconds])
                self.acknowledged.append(token)
                self._attempts += 1


def connect(secret, ca_file):
    return psycopg.connect(
        secret["uri"], sslrootcert=ca_file, autocommit=True, prepare_threshold=None
    )


class Applications:
    """Two clients: one reads its Secret when it starts, and the other after every step.

    Attributes:
        secret_name: the Secret that their manifests name.
    """

    def __init__(self, env):
        self._env = env
        self.secret_name = env.target
        self._keeping = Writer(self._secret(), env.postgres.ca_file)
        self._reloading = Writer(self._secret(), env.postgres.ca_file)
        self._writers = (self._keeping, self._reloading)
        self._earlier = set()

    def __enter__(self):
        self.start()
        self._await_writes()
        return self

    def __exit__(self, *_):
        self.stop()

    def start(self):
        """Start the clients, or restart them."""
        self.stop()
        for writer in self._writers:
            writer.secret = self._secret()
            writer.start()

    def stop(self):
        for writer in self._writers:
            writer.stop()

    def continue_writing(self):
        """Let one client read its Secret again, and each that runs attempt a write."""
        self._reloading.secret = self._secret()
        for writer in self._writers:
            if writer.is_running:
                writer.await_attempt()

    def forget_earlier_writes(self):
        """Expect only the writes that are acknowledged from now on."""
        self._earlier = self.acknowledged()

    def assert_no_write_is_lost(self):
        """Both clients can write, and the Secret's database has all the expected writes."""
        assert all(writer.is_running for writer in self._writers)
        self.continue_writing()
        self._await_writes()
        self.stop()
        lost = self.acknowledged() - self._earlier - self.stored()
        assert not lost, f"{len(lost)} acknowledged writes are lost"

    def stored(self):
        """Return the writes in the database that the Secret names."""
        with connect(self._secret(), self._env.postgres.ca_file) as connection:
            return {token for (token,) in connection.execute("SELECT token FROM writes")}

    def acknowledged(self):
        return {token for writer in self._writers for token in writer.acknowledged}

    def earlier_writes(self):
        return set(self._earlier)

    def _secret(self):
        return self._env.secret_named(self.secret_name)

    def _await_writes(self):
        for writer in self._writers:
            writer.await_write()
