"""docs/guides/init-sql.md. No Pod runs, so each test runs the script and reports its outcome."""

import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

import pytest
import yaml

from tests.e2e.apiserver.init_sql_controllers import running_init_sql
from tests.e2e.apiserver.init_sql_objects import TEAM
from tests.support.cluster import control_plane
from tests.support.docs.output import assert_shown, own_blocks
from tests.support.docs.pages import INIT_SQL
from tests.support.initsql.container import run_script, trusting_server
from tests.support.server.process import until

RUN = "Run a script on a cluster"
PGO = "With Crunchy PGO"
WAIT = "Wait for the script"
FAILURE = "When it fails"


@pytest.fixture(scope="module")
def env(tmp_path_factory, authority):
    directory = tmp_path_factory.mktemp("init-sql")
    with (
        control_plane.started(directory / "control-plane", authority) as cluster,
        running_init_sql(cluster, directory, managed=False) as installation,
    ):
        installation.start("hippo")
        yield installation


@pytest.fixture(scope="module")
def server(tmp_path_factory, authority):
    with trusting_server(authority, tmp_path_factory.mktemp("primary")) as started:
        yield started


@pytest.fixture(autouse=True)
def cleanup(env):
    yield
    env.admin.kubectl("delete", "postgrescluster/hippo", "configmap/hippo-init-sql", "-n", TEAM)


def examples(title, language):
    """Return a section's blocks in a language, for the test's namespace."""
    return [
        block.text.replace("-n postgres", f"-n {TEAM}").replace(": postgres\n", f": {TEAM}\n")
        for block in own_blocks(INIT_SQL, title)
        if block.language == language
    ]


def request(env, title, script):
    """Request a script with the manifest of a section."""
    admin = replace(env.admin, checkout=env.directory)
    (admin.checkout / "init.sql").write_text(script)
    create_config_map, _ = examples(RUN, "sh")
    admin.run_shell(create_config_map)
    (manifest,) = examples(title, "yaml")
    admin.apply({"spec": {}} | yaml.safe_load(manifest))  # the example for PGO omits its spec


def complete_attempt(env, server, script):
    outcome = run_script(server, script)
    env.report_exit(env.attempt("hippo"), outcome, at="2100-01-01T00:00:00Z")  # no retry
    until(lambda: env.state("hippo").startswith(("Applied", "SQLFailed")), seconds=60)


def state_after_success(env, server, title):
    """Run the example's script as a section requests it, and return the state that it prints."""
    (script,) = examples(RUN, "sql")
    request(env, title, script)
    complete_attempt(env, server, script)
    (get,) = (command for command in examples(title, "sh") if " get " in command)
    return env.admin.run_shell(get)


def test_state_column_is_applied(env, server):
    printed = state_after_success(env, server, RUN)
    assert_shown(INIT_SQL, RUN, printed)


def test_state_annotation_is_applied_with_pgo(env, server):
    printed = state_after_success(env, server, PGO)
    assert printed.strip() == "Applied: the SQL was applied"


@pytest.mark.parametrize(("title", "waiting"), [(RUN, WAIT), (PGO, PGO)])
def test_pipeline_waits_until_the_script_is_applied(env, server, title, waiting):
    (wait,) = (command for command in examples(waiting, "sh") if " wait " in command)
    request(env, title, "SELECT 1;")
    before = env.admin.run_shell(f"{wait.replace('10m', '1s').strip()} 2>&1 || true")
    with ThreadPoolExecutor() as pool:
        pipeline = pool.submit(env.admin.run_shell, wait.replace("10m", "60s"))
        complete_attempt(env, server, "SELECT 1;")
    assert "timed out" in before
    assert "/hippo condition met" in pipeline.result()


@pytest.mark.postgresql(since=15)
def test_why_names_a_possible_cause(env, server):
    script = "CREATE EXTENSION timescaledb;"
    request(env, RUN, script)
    complete_attempt(env, server, script)
    (why,) = examples(FAILURE, "sh")
    printed = env.admin.run_shell(f"{sys.executable} -m {why.strip()} || [ $? = 1 ]")
    text = " ".join(printed.split())
    assert text.startswith(f"The SQL of PostgresCluster {TEAM}/hippo is not applied.")
    assert "ok SQLReadable ok PrimaryRunning -> SQLApplied" in text
    assert "(SQLSTATE 0A000). A possible cause is an extension that the server's image" in text
    assert text.endswith(
        f"Next: kubectl -n {TEAM} edit configmap hippo-init-sql"
        " docs/reference/init-sql-reasons.md#sqlfailed"
    )
