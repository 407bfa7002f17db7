"""Ingestion specs with credentials under keys whose names do not reveal them."""

from copy import deepcopy

MARKER = "m4rk3r"
NUMBER = 471108150042


def with_credentials(kafka):
    """Return a Kafka supervisor's spec with a schema registry and more consumer properties."""
    document = deepcopy(kafka)
    io_config = document["spec"]["ioConfig"]
    io_config["consumerProperties"] |= {"security.protocol": "SSL", "vendor.login": f"{MARKER}-1"}
    io_config["inputFormat"] = {
        "type": "avro_stream",
        "avroBytesDecoder": {
            "type": "schema_registry",
            "urls": [f"https://me:{MARKER}-2@registry:8081/?tenant={MARKER}-3"],
            "config": {"basic.auth.user.info": f"me:{MARKER}-4"},
            "headers": {"Authorization": f"Basic {MARKER}-5", "X-Account": NUMBER},
        },
    }
    return document
