"""The plugin on a test's simulated cluster, with the real hooks and commands behind it."""

import pytest

from hooks.shared import manifests
from tests.support.accounts.adoption import run_cli
from tests.support.accounts.controller import LOGINS, TENANTS
from tests.support.results import CommandResult
from tests.support.simulated_kubectl import SimulatedKubectl


@pytest.fixture
def kubectl(env):
    """A kubectl for `env`, whose objects are each synced once between two polls."""

    def sync_all():
        env.sync_instance()
        for kind in (TENANTS, LOGINS):
            for each in env.cluster.list(kind):
                env.sync(manifests.name(each), kind=kind)
        env.project()

    def hooks(arguments):
        code, output = run_cli(env, *arguments)
        return CommandResult(code, output[output.index("{\n") :])

    simulated = SimulatedKubectl(env.cluster)
    simulated.between_polls, simulated.hooks = sync_all, hooks
    return simulated
