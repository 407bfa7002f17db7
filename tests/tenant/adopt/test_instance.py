"""`hooks adopt --instance`."""

import re
from typing import NamedTuple

import pytest

from hooks.shared import manifests
from tests.support.accounts.adoption import create_unmanaged, run_cli
from tests.support.accounts.drill import rebuild
from tests.support.faults import FaultInjector

COMMAND = "kubectl hooks adopt"
APPLY = ("--apply", "retained,instance")


class Adoption(NamedTuple):
    code: int
    results: dict[str, tuple[str, str]]  # the steps and the result, by name
    output: str


def adopt(env, *arguments, **options):
    code, output = run_cli(env, "adopt", "pginstance/shared", *arguments, **options)
    rows = re.findall(r"^pg\w+ +team-a/(\S+) +\S+ +\S+ +(\S+) +(.+)$", output, re.M)
    results = {name.replace(env.name, "NAME"): (steps, result) for name, steps, result in rows}
    return Adoption(code, results, output)


@pytest.mark.parametrize(
    "arguments",
    [
        (),
        ("team-a", "--instance", "shared"),
        ("--instance", "shared", "--password-stdin"),
        *(("--instance", "shared", "--apply", step) for step in ("moved", "lost", "credential")),
        ("pginstance/shared", "--apply", "revert"),
        ("pgtenant/orders", "-n", ""),
        ("pgtenant/", "-n", "team-a"),
    ],
)
def test_invalid_arguments_are_rejected(shared_env, arguments):
    adoption = run_cli(shared_env, "adopt", *arguments)
    assert adoption.code == 2


def test_missing_tenant_in_a_namespace_named_pginstance_is_not_an_instance(env):
    env.create_ready_tenant()
    code, output = run_cli(env, "adopt", "pgtenant/shared", "-n", "pginstance")
    assert code == 1
    assert env.name not in output


@pytest.mark.exhaustive
def test_dry_run_writes_nothing_and_ends_with_the_command(env):
    env.create_ready_tenant()
    env.create_ready_login()
    env.create_ready_login("absent")
    rebuild(env, without=["absent"])
    injector = FaultInjector()
    code, results, output = adopt(env, injector=injector)
    assert code == 0
    assert injector.writes == []
    assert results == {
        "NAME": ("retained,instance", "not done"),
        "absent": ("-", "no object"),
        "reader": ("retained", "not done"),
    }
    assert output.splitlines()[-1] == f"{COMMAND} pginstance/shared --apply retained,instance"
    partial = adopt(env, "--apply", "retained")
    assert partial.code == 1
    assert partial.results == results
    complete = adopt(env, *APPLY)
    assert complete.code == 0
    repeated = adopt(env, *APPLY)
    assert repeated.code == 0


@pytest.mark.exhaustive
def test_failing_objects_do_not_stop_the_others(env):
    name = env.name
    for suffix in ("a", "b", ""):
        env.name = name + suffix
        env.create_ready_tenant()
    for login in ("foreign", "reader"):
        env.create_ready_login(login)
    env.make_login("held", tenantRef=f"{name}a")
    env.make_login("later")
    env.make_login("invalid", loginRole="pg_reader")
    env.as_superuser(f"ALTER ROLE {name}a CREATEDB", f"DROP DATABASE {name}b")
    env.kv.update_metadata(f"{env.path}/foreign", custom_metadata={"tenant-uid": "another"})
    rebuild(env)
    code, results, output = adopt(env, *APPLY)
    assert code == 1
    assert results == {
        "NAME": ("retained,instance", "done"),
        "foreign": ("-", "failed"),
        "invalid": ("-", "skipped"),
        "later": ("-", "new"),
        "reader": ("retained", "done"),
        "held": ("-", "skipped"),
        "NAMEa": ("-", "failed"),
        "NAMEb": ("lost", "not done"),
    }
    assert f"pgtenant team-a/{name}a: role '{name}a' has the disallowed attribute" in output
    assert output.splitlines()[-1] == f"{COMMAND} pgtenant/{name}b -n team-a --apply lost"


@pytest.mark.exhaustive
def test_import_is_left_to_a_command_that_keeps_the_password(env):
    create_unmanaged(env)
    code, _, output = adopt(env, *APPLY)
    words = output.splitlines()[-1].split()
    assert code == 0
    assert "--password-stdin" in words
    adoption = run_cli(env, *words[words.index("adopt") :])
    assert adoption.code == 0
    env.settle()
    assert env.status().reason == "Ready"


@pytest.mark.exhaustive
def test_tenant_that_the_previous_cluster_is_syncing_is_adopted_afterwards(env, monkeypatch):
    monkeypatch.setattr("hooks.commands.adopt_tenants._PAUSE_SECONDS", 0)
    name = env.name
    previous = manifests.uid(env.create_ready_tenant())
    env.make_login()
    env.name = f"{name}z"
    env.create_ready_tenant()
    rebuild(env)
    with env.session(env.postgres.admin, "postgres") as sync:
        sync.execute("SELECT pg_advisory_lock(hashtextextended(%s, 0))", [previous])
        output = run_cli(env, "adopt", f"team-a/{name}", *APPLY).output
        assert re.search("try again\n.* reader: waits for its Tenant\n", output)
        unlock = FaultInjector(before=lambda _: sync.execute("SELECT pg_advisory_unlock_all()"))
        code, results, _ = adopt(env, *APPLY, injector=unlock)
    done = ("retained,instance", "done")
    assert code == 0
    assert list(results.values()) == [done, ("-", "new"), done]
