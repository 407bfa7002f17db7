"""The values that the Kubernetes client takes and returns."""

from collections.abc import Mapping
from dataclasses import dataclass, field


@dataclass(frozen=True, slots=True)
class Resource:
    """A kind as the API server's paths name it."""

    group: str
    version: str
    plural: str


INSTANCES = Resource("database.ddupan.top", "v1alpha1", "postgresqlinstances")
TENANTS = Resource("database.ddupan.top", "v1alpha1", "postgresqltenants")
LOGINS = Resource("database.ddupan.top", "v1alpha1", "postgresqllogins")
EXTERNAL_SECRETS = Resource("external-secrets.io", "v1", "externalsecrets")


@dataclass(frozen=True, slots=True)
class Secret:
    """A Kubernetes Secret: its decoded data, its controller and its resourceVersion.

    Attributes:
        annotations: its annotations, with which its owner can allow other namespaces to use it.
    """

    name: str
    uid: str
    controller_uid: str | None
    data: Mapping[str, bytes] = field(repr=False)
    version: str = ""
    annotations: Mapping[str, str] = field(default_factory=dict)
