"""Ask the API server what a ServiceAccount may do, whichever roles grant it."""

import json
from collections.abc import Iterable
from dataclasses import dataclass

from hooks.core import messages
from hooks.plugin.kubectl import Failure, Kubectl
from hooks.shared.manifests import Manifest


@dataclass(frozen=True, slots=True, order=True)
class Account:
    """A ServiceAccount."""

    namespace: str
    name: str

    def __str__(self) -> str:
        return f"ServiceAccount {self.namespace}/{self.name}"


@dataclass(frozen=True, slots=True, order=True)
class Access:
    """A request of a ServiceAccount.

    Attributes:
        resource: the plural and any subresource, such as `serviceaccounts/token`.
        namespace: the namespace of the objects; empty for all namespaces.
        name: the name of one object; empty for all objects.
    """

    account: Account
    verb: str
    group: str
    resource: str
    namespace: str = ""
    name: str = ""

    def __str__(self) -> str:
        plural, slash, subresource = self.resource.partition("/")
        what = ".".join(filter(None, (plural, self.group))) + slash + subresource
        where = f"in {self.namespace}" if self.namespace else ""
        return " ".join(filter(None, (self.verb, what, self.name, where)))


def denied(kubectl: Kubectl, requests: Iterable[Access]) -> set[Access]:
    """Return the requests that are not allowed. Raise Failure if the user may not ask."""
    asked = sorted(set(requests))
    if not asked:
        return set()
    reviews = {"apiVersion": "v1", "kind": "List", "items": list(map(_review, asked))}
    options = "--filename=-", "--validate=false", "--output=jsonpath={.status.allowed} "
    answers = kubectl.run("create", *options, stdin=json.dumps(reviews)).split()
    if len(answers) != len(asked):
        raise Failure("the API server did not answer every SubjectAccessReview")
    return {each for each, answer in zip(asked, answers, strict=True) if answer != "true"}


def listed(requests: Iterable[Access]) -> str:
    """Name the first few requests."""
    return messages.few(sorted(map(str, requests)))


def _review(access: Access) -> Manifest:
    account = access.account
    prefix = "system:serviceaccount"
    resource, _, subresource = access.resource.partition("/")
    spec = {
        "user": f"{prefix}:{account.namespace}:{account.name}",
        "groups": [f"{prefix}s", f"{prefix}s:{account.namespace}", "system:authenticated"],
        "resourceAttributes": {
            "verb": access.verb,
            "group": access.group,
            "resource": resource,
            "subresource": subresource,
            "namespace": access.namespace,
            "name": access.name,
        },
    }
    return {"apiVersion": "authorization.k8s.io/v1", "kind": "SubjectAccessReview", "spec": spec}
