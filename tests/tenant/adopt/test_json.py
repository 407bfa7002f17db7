"""`hooks adopt -o json`."""

import json
from typing import NamedTuple

import pytest

from hooks.shared import manifests
from hooks_demo.external_secrets import EXTERNAL_SECRET
from tests.support.accounts.adoption import run_cli
from tests.support.accounts.drill import as_velero_restores, rebuild


class Adoption(NamedTuple):
    code: int
    document: dict


def adopt(env, *arguments):
    code, output = run_cli(env, "adopt", *arguments, "-o", "json")
    return Adoption(code, json.loads(output[output.index("{\n") :]))


@pytest.mark.exhaustive
def test_external_secret_is_named_only_once_its_object_needs_no_step(env):
    def summary(document):
        (tenant,) = document["tenants"]
        keys = "result", "unapprovedSteps", "needsNoStep", "externalSecretToReplace"
        return [[each[key] for key in keys] for each in (tenant, *tenant["logins"])]

    target = f"team-a/{env.name}"
    env.create_ready_tenant()
    env.create_ready_login()
    code, document = adopt(env, target)
    assert code == 0
    assert summary(document) == [["nothing to adopt", [], True, None]] * 2
    backup = [as_velero_restores(each) for each in env.cluster.list(EXTERNAL_SECRET)]
    rebuild(env)
    of_login, of_tenant = (
        {"name": manifests.name(each), "uid": manifests.uid(each)}
        for each in map(env.cluster.create, backup)
    )
    code, document = adopt(env, target, "--apply=retained")
    assert code == 1
    assert summary(document) == [["not done", ["instance"], False, None]] * 2
    for result in ("done", "nothing to adopt"):
        expected = [[result, [], True, of_tenant], [result, [], True, of_login]]
        code, document = adopt(env, target, "--apply=retained,instance")
        assert code == 0
        assert summary(document) == expected


def test_document_is_printed_after_an_error(shared_env):
    empty = {"tenants": [], "complete": False, "toReview": [], "toApply": None}
    code, document = adopt(shared_env, "team-a", "--apply=typo")
    assert code == 2
    assert document == empty
