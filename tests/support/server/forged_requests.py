"""Helpers that forge requests with the hook token."""

import json
from copy import deepcopy
from typing import Any

import requests

from hooks.shared.manifests import Manifest
from tests.support.demo import DemoEnvironment
from tests.support.druid.environment import BATCH


def post(shared_env: DemoEnvironment, path: str, request: Manifest | bytes) -> requests.Response:
    """Call a hook with the token; the request may already be encoded."""
    sandbox = shared_env.sandbox
    return requests.post(
        f"{sandbox.app_url}/{path}",
        data=request if isinstance(request, bytes) else json.dumps(request),
        headers={"Authorization": f"Bearer {sandbox.connection.token}"},
        verify=str(sandbox.authority.ca_file),
        timeout=60,
    )


def request_for(parent: Manifest, **members: Any) -> Manifest:
    """Return Metacontroller's request for an object, with `members` overriding its fields."""
    group, _, _version = parent["apiVersion"].partition("/")
    controller = {"metadata": {"name": f"{parent['kind'].lower()}s.{group}"}}
    request = {"parent": parent, "children": {}, "related": {}, "finalizing": False}
    return request | {"controller": controller} | members


def changed(manifest: Manifest, **parts: Any) -> Manifest:
    """Return a copy with fields of the metadata, spec or status replaced."""
    copy = deepcopy(manifest)
    for part, members in parts.items():
        copy.setdefault(part, {}).update(members)
    return copy


def router(namespace: str, port: int, **spec: Any) -> Manifest:
    """Return a Router Service that points to a local port."""
    labels = {"druid_cr": "tiny", "component": "router"}
    ports = [{"name": "http", "port": port}]
    return {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": "router", "namespace": namespace, "labels": labels},
        "spec": {"type": "ExternalName", "externalName": "localhost", "ports": ports, **spec},
    }


def ingestion(
    namespace: str, text: str = BATCH, type_: str = "native-batch", **spec: object
) -> Manifest:
    """Return a DruidIngestion for the cluster of `router`."""
    return {
        "apiVersion": "druid.apache.org/v1alpha1",
        "kind": "DruidIngestion",
        "metadata": {"name": "load", "namespace": namespace},
        "spec": {"druidCluster": "tiny", "ingestion": {"type": type_, "spec": text}, **spec},
    }
