"""A real Kafka broker without ZooKeeper (KRaft) on loopback."""

import json
import secrets
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Self

from cryptography.hazmat.primitives import serialization

from hooks_demo.servers.certificates import Authority
from metalocal.processes import Process, free_port
from tests.support.druid.real import artifacts, jvm

_CLUSTER = "6PzkyXwTQ1yFhYxG0b4cYA"
"""Kafka's cluster ID: any 16 bytes in base64."""
_KEYS = ("a", "d")
"""Keys that Kafka hashes to the first and the second of two partitions."""
_SCRIPTS = {"kafka-get-offsets.sh": "org.apache.kafka.tools.GetOffsetShell"}
_LOGIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule required"

PASSWORD = secrets.token_hex(12)
"""That of the user `druid` on the listener with SASL."""
CLIENT_VARIABLES = {"KAFKA_JAAS_CONFIG": f'{_LOGIN_MODULE} username="druid" password="{PASSWORD}";'}


class KafkaBroker:
    """A running broker; `with` stops it.

    Attributes:
        address: of the listener without authentication.
        sasl_address: of the listener with TLS and SASL/PLAIN.
        authority: the issuer of its certificate.
    """

    def __init__(self, directory: Path) -> None:
        """Start the broker and wait until it is ready."""
        self.port = free_port()
        self.address = f"127.0.0.1:{self.port}"
        self.sasl_address = f"127.0.0.1:{free_port()}"
        self.authority = Authority(directory / "tls")
        self._classpath = [f"{artifacts.jars('kafka')}/*"]
        self._log = directory / "kafka.log"
        config = directory / "server.properties"
        config.touch(mode=0o600)
        config.write_text(_text(self._settings(directory / "data", free_port())))
        format_ = ["kafka.tools.StorageTool", "format", "-t", _CLUSTER, "-c", str(config)]
        jvm.run(format_, classpath=self._classpath)
        self.process = self._started(config)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def stop(self) -> None:
        """Stop it."""
        jvm.stop_gracefully(self.process)

    def create_with_two_partitions(self, topic: str) -> None:
        self._run("TopicCommand", "--create", "--topic", topic, "--partitions", "2")

    def produce(self, topic: str, *partitions: Iterable[Mapping[str, object] | None]) -> None:
        """Append each partition's rows as JSON, creating the topic if needed.

        None is a tombstone.
        """
        lines = "".join(
            f"{_KEYS[partition]}\t{json.dumps(row)}\n"
            for partition, rows in enumerate(partitions)
            for row in rows
        )
        target = ["--bootstrap-server", self.address, "--topic", topic]
        tool = ["kafka.tools.ConsoleProducer", *target, "--producer-property", "acks=all"]
        tool += ["--property", "null.marker=null", "--property", "parse.key=true"]
        jvm.run(tool, classpath=self._classpath, text=lines)

    def delete_records(self, topic: str, *, before: int = -1) -> None:
        """Delete records of a topic's first partition, by default all, as its retention does."""
        offsets = self._log.with_name("offsets.json")
        partition = {"topic": topic, "partition": 0, "offset": before}
        offsets.write_text(json.dumps({"version": 1, "partitions": [partition]}))
        self._run("DeleteRecordsCommand", "--offset-json-file", str(offsets))

    def delete_topic(self, topic: str) -> None:
        self._run("TopicCommand", "--delete", "--topic", topic)

    def run_script(self, script: str, *options: str) -> str:
        """Run the class behind a script of Kafka's distribution, and return what it prints."""
        return jvm.run([_SCRIPTS[script], *options], classpath=self._classpath)

    def _run(self, tool: str, *options: str) -> None:
        main = [f"org.apache.kafka.tools.{tool}", "--bootstrap-server", self.address, *options]
        jvm.run(main, classpath=self._classpath)

    def _started(self, config: Path) -> Process:
        process = jvm.start(
            ["kafka.Kafka", str(config)],
            classpath=self._classpath,
            heap="256m",
            log=self._log,
        )
        try:
            process.wait_until(lambda: "Kafka Server started" in self._log.read_text(), timeout=60)
        except BaseException:
            process.kill()
            raise
        return process

    def _write_keystore(self) -> Path:
        """Write a certificate and its key to one file. Kafka reads only keys in PKCS #8."""
        files = self.authority.issue("broker", ips=["127.0.0.1"])
        key = serialization.load_pem_private_key(files.key.read_bytes(), None)
        pem = key.private_bytes(
            serialization.Encoding.PEM,
            serialization.PrivateFormat.PKCS8,
            serialization.NoEncryption(),
        )
        files.key.write_bytes(pem + files.cert.read_bytes())
        return files.key

    def _settings(self, data: Path, controller: int) -> dict[str, object]:
        listeners = (
            f"PLAINTEXT://{self.address}",
            f"SASL://{self.sasl_address}",
            f"CONTROLLER://127.0.0.1:{controller}",
        )
        protocols = "PLAINTEXT:PLAINTEXT,SASL:SASL_SSL,CONTROLLER:PLAINTEXT"
        users = f'{_LOGIN_MODULE} user_druid="{PASSWORD}";'
        return {
            "process.roles": "broker,controller",
            "node.id": 1,
            "controller.quorum.voters": f"1@127.0.0.1:{controller}",
            "controller.listener.names": "CONTROLLER",
            "listeners": ",".join(listeners),
            "listener.security.protocol.map": protocols,
            "sasl.enabled.mechanisms": "PLAIN",
            "listener.name.sasl.plain.sasl.jaas.config": users,
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": self._write_keystore(),
            "log.dirs": data,
            "offsets.topic.replication.factor": 1,
            "offsets.topic.num.partitions": 1,
            "transaction.state.log.replication.factor": 1,
            "transaction.state.log.num.partitions": 1,
            "transaction.state.log.min.isr": 1,
            "group.initial.rebalance.delay.ms": 0,
        }


def _text(settings: Mapping[str, object]) -> str:
    return "".join(f"{key}={value}\n" for key, value in settings.items())
