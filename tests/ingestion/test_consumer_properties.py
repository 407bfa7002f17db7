"""Mappings in consumerProperties, which Druid resolves under only four keys."""

import json

from tests.support.druid.builders import spec
from tests.support.druid.environment import KAFKA, edited
from tests.support.tables import rows

VARIABLE = {"type": "environment", "variable": "KAFKA_JAAS_CONFIG"}
JAAS = {"sasl.jaas.config": VARIABLE}
SCHEMA = {"dataSchema": {"dataSource": "clicks"}}


def note(names):
    return (
        f"spec.ingestion.spec: consumerProperties has a mapping under {names}, which Druid passes"
        " to Kafka as text. Write a string, or name a variable in 'druid.dynamic.config.provider'."
        " See docs/guides/druid.md#log-in-to-kafka-with-sasl"
    )


def sections(properties):
    return SCHEMA | {"ioConfig": {"consumerProperties": properties}}


def supervisor(properties):
    return {"spec": sections(properties)}


def notes_of(document):
    return spec("kafka", json.dumps({"type": "kafka", **document})).warnings


@rows(
    ("document", "names"),
    {
        "a password provider": (supervisor(JAAS), "'sasl.jaas.config'"),
        "nested YAML": (supervisor({"sasl": {"mechanism": "PLAIN"}}), "'sasl'"),
        "no spec": (sections(JAAS), "'sasl.jaas.config'"),
        "an export": (sections(JAAS) | supervisor(JAAS), "'sasl.jaas.config'"),
        "a long key": (supervisor({"k" * 500: {}}), f"'{'k' * 100}'"),
        "many keys": (supervisor({key: {} for key in "edcba"}), "'a', 'b', 'c' and 2 more"),
    },
)
def test_keys_with_an_unresolved_mapping_are_named(document, names):
    assert notes_of(document) == (note(names),)


@rows(
    "document",
    {
        "the provider": supervisor({"druid.dynamic.config.provider": {"type": "environment"}}),
        "the key's password": supervisor({"ssl.key.password": VARIABLE}),
        "the keystore's password": supervisor({"ssl.keystore.password": VARIABLE}),
        "the truststore's password": supervisor({"ssl.truststore.password": VARIABLE}),
        "plain values": supervisor({"sasl.mechanism": "PLAIN", "max.poll.records": 1}),
        "properties that are no object": supervisor("text"),
        "an ioConfig that is no object": {"spec": SCHEMA | {"ioConfig": []}},
        "another extension": supervisor(JAAS) | {"type": "pulsar"},
    },
)
def test_spec_without_such_a_mapping_has_no_note(document):
    assert notes_of(document) == ()


def test_supervisor_is_submitted_with_the_note_in_accepted(env):
    env.start(
        edited(KAFKA, "spec", "ioConfig", "consumerProperties", *JAAS, value=VARIABLE), "kafka"
    )
    assert env.condition() == ("True", "SupervisorRunning")
    assert env.message("Accepted") == note("'sasl.jaas.config'")
    assert "Warning" not in env.conditions()
