"""Minimal configuration of each Druid service, on loopback and in one directory.

Delays that suit a large cluster are shortened.
"""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from tests.support.druid.real import artifacts
from tests.support.druid.real.releases import COORDINATOR, Release

ADMIN, INTERNAL = "admin", "druid_system"
"""The users that every Druid with basic authentication has."""

FLAGS = (
    "-Dzookeeper.sasl.client.canonicalize.hostname=false",
    "-Djava.util.logging.manager=org.apache.logging.log4j.jul.LogManager",
    "--add-exports=java.base/jdk.internal.misc=ALL-UNNAMED",
    "--add-exports=java.base/jdk.internal.ref=ALL-UNNAMED",
    "--add-opens=java.base/java.io=ALL-UNNAMED",
    "--add-opens=java.base/java.lang=ALL-UNNAMED",
    "--add-opens=java.base/java.nio=ALL-UNNAMED",
    "--add-opens=java.base/jdk.internal.ref=ALL-UNNAMED",
    "--add-opens=java.base/sun.nio.ch=ALL-UNNAMED",
    "--add-opens=jdk.management/com.sun.management.internal=ALL-UNNAMED",
)
"""The JVM flags that Druid needs on Java 17."""

_LOGGING = """\
<Configuration status="WARN">
  <Appenders>
    <Console name="Console"><PatternLayout pattern="%d{ISO8601} %p [%t] %c{1} - %m%n"/></Console>
  </Appenders>
  <Loggers><Root level="info"><AppenderRef ref="Console"/></Root></Loggers>
</Configuration>
"""

_PER_SERVICE = {
    COORDINATOR: {
        "druid.coordinator.asOverlord.enabled": "true",
        "druid.coordinator.asOverlord.overlordService": "druid/overlord",
        "druid.coordinator.startDelay": "PT5S",
        "druid.coordinator.period": "PT2S",
        # Seconds after each start, it would delete the configs of datasources without segments.
        "druid.coordinator.kill.compaction.on": "false",
        "druid.manager.segments.pollDuration": "PT1S",
        "druid.indexer.queue.startDelay": "PT1S",
        "druid.indexer.storage.type": "metadata",
        "druid.indexer.runner.type": "httpRemote",
    },
    "indexer": {
        "druid.worker.capacity": "4",
        # A stream's task keeps its slot until it sees the handoff: by default, a minute or more.
        "druid.segment.handoff.pollDuration": "PT1S",
    },
    "broker": {
        "druid.sql.enable": "true",
        "druid.sql.planner.metadataRefreshPeriod": "PT1S",
    },
    "router": {
        "druid.router.managementProxy.enabled": "true",
        "druid.router.defaultBrokerServiceName": "druid/broker",
        "druid.router.coordinatorServiceName": "druid/coordinator",
    },
    "historical": {"druid.server.maxSize": "1000000000"},
}


@dataclass(frozen=True, slots=True)
class Site:
    """The directory of one Druid, and the ports of its services, ZooKeeper and Derby."""

    directory: Path
    ports: Mapping[str, int]


def write(release: Release, site: Site, service: str, passwords: Mapping[str, str]) -> Path:
    """Write a service's configuration, and return the directory for its class path.

    `passwords` has those of ADMIN and INTERNAL.
    """
    specific = _PER_SERVICE[service] | {
        "druid.service": f"druid/{service}",
        "druid.plaintextPort": str(site.ports[service]),
    }
    settings = _common(release, site) | _paths(site.directory) | specific | dict(release.properties)
    if release.authenticated:
        settings |= _authentication(passwords)
    directory = site.directory / "conf" / service
    directory.mkdir(parents=True)
    (directory / "log4j2.xml").write_text(_LOGGING)
    properties = directory / "runtime.properties"
    properties.touch(mode=0o600)
    properties.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
    return directory


def _common(release: Release, site: Site) -> dict[str, str]:
    return {
        "druid.host": "127.0.0.1",
        "druid.bindOnHost": "true",
        "druid.extensions.directory": str(release.extension_directory),
        "druid.extensions.loadList": json.dumps(release.extensions),
        "druid.extensions.hadoopDependenciesDir": str(
            artifacts.jars("hadoop/hadoop-client-api/3.3.6").parents[1]
        ),
        "druid.zk.service.host": f"127.0.0.1:{site.ports['zookeeper']}",
        # How long a new leader waits after the previous one was killed.
        "druid.zk.service.sessionTimeoutMs": "12000",
        "druid.metadata.storage.type": "derby",
        "druid.metadata.storage.connector.host": "127.0.0.1",
        "druid.metadata.storage.connector.port": str(site.ports["derby"]),
        "druid.metadata.storage.connector.connectURI": (
            f"jdbc:derby://127.0.0.1:{site.ports['derby']}/{site.directory}/metadata;create=true"
        ),
        "druid.emitter": "noop",
        "druid.processing.buffer.sizeBytes": "10000000",
        "druid.processing.numMergeBuffers": "2",
        "druid.processing.numThreads": "1",
        "druid.server.http.numThreads": "20",
        "druid.server.http.gracefulShutdownTimeout": "PT1S",
        # The Indexer would wait 53 s for lookups that do not exist.
        "druid.lookup.enableLookupSyncOnStartup": "false",
    }


def _paths(directory: Path) -> dict[str, str]:
    cache = [{"path": f"{directory}/cache", "maxSize": 1_000_000_000}]
    return {
        "druid.storage.type": "local",
        "druid.storage.storageDirectory": f"{directory}/segments",
        "druid.indexer.logs.type": "file",
        "druid.indexer.logs.directory": f"{directory}/task-logs",
        "druid.indexer.task.baseDir": f"{directory}/tasks",
        "druid.indexer.task.baseTaskDir": f"{directory}/tasks",
        "druid.indexer.task.hadoopWorkingPath": f"{directory}/hadoop",
        "druid.segmentCache.locations": json.dumps(cache),
    }


def _authentication(passwords: Mapping[str, str]) -> dict[str, str]:
    return {
        "druid.auth.authenticatorChain": '["passwords"]',
        "druid.auth.authenticator.passwords.type": "basic",
        "druid.auth.authenticator.passwords.initialAdminPassword": passwords[ADMIN],
        "druid.auth.authenticator.passwords.initialInternalClientPassword": passwords[INTERNAL],
        "druid.auth.authenticator.passwords.credentialsValidator.type": "metadata",
        # Druid 27 hashes the password for every request, 10,000 times by default.
        "druid.auth.authenticator.passwords.credentialIterations": "100",
        "druid.auth.authenticator.passwords.skipOnFailure": "false",
        "druid.auth.authenticator.passwords.authorizerName": "permissions",
        "druid.auth.authorizers": '["permissions"]',
        "druid.auth.authorizer.permissions.type": "basic",
        "druid.auth.basic.common.pollingPeriod": "1000",
        "druid.auth.basic.common.maxRandomDelay": "100",
        "druid.escalator.type": "basic",
        "druid.escalator.internalClientUsername": INTERNAL,
        "druid.escalator.internalClientPassword": passwords[INTERNAL],
        "druid.escalator.authorizerName": "permissions",
    }
