"""The plugin on a test environment's simulated cluster, with the real hooks and commands."""

from functools import partial

from hooks.shared import manifests
from tests.support.accounts.adoption import run_cli
from tests.support.accounts.controller import LOGINS, TENANTS
from tests.support.results import CommandResult
from tests.support.server.process import open_pipe
from tests.support.simulated_kubectl import SimulatedKubectl


def sync_all(env):
    """Sync each object once, and run External Secrets."""
    env.sync_instance()
    for kind in (TENANTS, LOGINS):
        for each in env.cluster.list(kind):
            env.sync(manifests.name(each), kind=kind)
    env.project()


def simulated_kubectl(env):
    """Return a kubectl for `env`, whose objects are each synced once between two polls."""

    def hooks(arguments):
        with open_pipe() as (held_open, _):
            stdin = None if "--password-stdin" in arguments else held_open
            code, output = run_cli(env, *arguments, stdin=stdin)
        return CommandResult(code, output[output.index("{\n") :])

    simulated = SimulatedKubectl(env.cluster)
    simulated.between_polls = partial(sync_all, env)
    simulated.hooks = hooks
    return simulated
