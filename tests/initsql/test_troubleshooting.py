"""Failing scripts produce the messages of docs/operate/troubleshooting-init-sql.md."""

import re
import subprocess

import pytest

from hooks.core.conditions import format_time
from hooks.initsql.explain import diagnose
from hooks.initsql.spec import FROM
from hooks.initsql.status import STATE
from hooks_demo.servers.postgres import PostgresServer
from tests.support.builders import NOW
from tests.support.docs.pages import DOCS, rows, section, sql_blocks
from tests.support.docs.quotes import assert_quoted
from tests.support.initsql.builders import (
    cluster,
    config_map,
    created_children,
    job_pod,
    managed,
    pod,
    services,
    sync,
)
from tests.support.initsql.container import environment, run_script, trusting_server
from tests.support.kubernetes import SimulatedApi
from tests.support.postgres.fixtures import programs_of
from tests.support.server.process import until

PAGE = DOCS / "operate" / "troubleshooting-init-sql.md"
FAILED_STATEMENT = "A statement of the script fails"
MISSING_EXTENSION = "CREATE EXTENSION timescaledb;"
STALE_TEMPLATE = """
CREATE DATABASE stale TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE en COLLATION_VERSION '1';
CREATE DATABASE copy_of_stale TEMPLATE stale;
"""


@pytest.fixture(scope="module")
def server(authority, tmp_path_factory):
    with trusting_server(authority, tmp_path_factory.mktemp("primary")) as started:
        yield started


def run_and_sync(server, script):
    """Run a script, and return the state that the next sync reports."""
    observed = (cluster(), pod(), config_map(script))
    job, *_ = created_children(sync(*observed))
    outcome = run_script(server, script)
    exited = job_pod(job, "terminated", message=outcome.write(), finishedAt=format_time(NOW))
    return sync(*observed, job, exited).annotations[STATE]


def rows_for(state):
    """Return the page's rows for the error in a state."""
    (error,) = re.findall(r"\w+ \(SQLSTATE \w+\)", state)
    return [row for row in rows(section(PAGE, FAILED_STATEMENT)) if f"`{error}`" in row[0]]


@pytest.mark.postgresql(since=15)
def test_failed_statement(server):
    state = run_and_sync(server, MISSING_EXTENSION)
    assert_quoted(PAGE, FAILED_STATEMENT, state)


@pytest.mark.parametrize(
    ("script", "cause"),
    [
        pytest.param(
            MISSING_EXTENSION,
            "an extension that the server's image lacks",
            marks=pytest.mark.postgresql(since=15),
        ),
        ("TABLE country;", "a table in another schema or database"),
        ("GRANT USAGE ON SCHEMA public TO shop;", "a role or type that has not been created"),
        ("SELECT uuid_generate_v4();", "an extension that has not been created in this database"),
        (
            "DO $$BEGIN CREATE DATABASE shop; END$$;",
            "a statement that cannot run in a transaction or DO block",
        ),
        pytest.param(
            STALE_TEMPLATE,
            "a collation version mismatch of the template",
            marks=pytest.mark.postgresql(since=15),
            id="stale template",
        ),
    ],
)
def test_common_error_has_a_possible_cause_and_a_row(server, script, cause):
    state = run_and_sync(server, script)
    assert cause in state.partition("A possible cause is ")[2]
    assert rows_for(state)


@pytest.mark.parametrize(
    "like_pg_cron",
    ["SELECT current_setting('cron.database_name');", "DO $$BEGIN RAISE internal_error; END$$;"],
)
def test_extension_without_its_preloaded_library_has_that_possible_cause(server, like_pg_cron):
    state = run_and_sync(server, like_pg_cron)
    assert "an extension that is not in shared_preload_libraries" in state


@pytest.mark.exhaustive
@pytest.mark.postgresql(since=17)
def test_dump_of_a_newer_version_is_applied_without_the_setting(server, authority, tmp_path):
    command = [server.programs / "pg_dump", "template1"]
    dump = subprocess.check_output(command, env=environment(server), text=True)
    with trusting_server(authority, tmp_path, programs_of(16)) as older:
        state = run_and_sync(older, dump)
        (fix,) = (fix for _errors, fix in rows_for(state) if "`SET`" in fix)
        (line,) = re.findall(r"`(SET .*?)`", fix)
        outcome = run_script(older, dump.replace(line, ""))
    assert "a setting that this PostgreSQL version lacks" in state
    assert outcome.result == "applied"


@pytest.mark.postgresql(since=15)
def test_template_can_be_copied_after_its_collation_version_is_refreshed(server):
    create, copy = STALE_TEMPLATE.replace("stale", "outdated").strip().splitlines()
    state = run_and_sync(server, create + copy)
    (fix,) = (fix for _errors, fix in rows_for(state) if "collation" in fix)
    reindex, refresh = re.findall(
        r"`((?:REINDEX|ALTER) .*?)`", fix.replace("template1", "outdated")
    )
    server.sql(reindex, database="outdated")
    server.sql(refresh, database="outdated")
    outcome = run_script(server, copy)
    assert outcome.result == "applied"


@pytest.mark.parametrize("name", ["internal_error", "unterminated_c_string"])
def test_error_has_the_name_that_postgresql_gives_it(server, name):
    outcome = run_script(server, f"DO $$BEGIN RAISE {name}; END$$;")
    assert outcome.detail.endswith(f" failed: {name}")


def test_error_of_an_external_routine_has_no_suffix(server):
    outcome = run_script(server, "DO $$BEGIN RAISE SQLSTATE '39004'; END$$;")
    assert outcome.detail.endswith(" failed: null_value_not_allowed")


def test_connect_in_a_dump(server):
    state = run_and_sync(server, "\\restrict k\n\\c postgres\nSELECT 1;\n\\unrestrict k\n")
    assert_quoted(PAGE, "A dump does not allow a meta-command", state)


def test_connect_above_a_dump_is_applied(server):
    outcome = run_script(server, "\\c postgres\n\\restrict k\nSELECT 1;\n\\unrestrict k\n")
    assert outcome.result == "applied"


def test_missing_file_has_a_possible_cause(server):
    state = run_and_sync(server, "SELECT pg_read_file('missing.csv');")
    assert "(SQLSTATE 58P01). A possible cause is an extension or file" in state


@pytest.mark.postgresql(since=15)
def test_error_text_is_in_the_server_log(server):
    run_script(server, MISSING_EXTENSION)
    *_, line = (line for line in server.log_text().splitlines() if "ERROR:" in line)
    assert_quoted(PAGE, "Find the error text", line[line.index("ERROR:") :])


@pytest.mark.exhaustive
def test_query_names_the_file_of_the_logging_collector(authority, tmp_path):
    (query,) = sql_blocks("Find the error text")
    with PostgresServer.start(tmp_path, authority, settings={"logging_collector": "on"}) as server:
        until(lambda: server.sql(query) != [(None,)])
        [(path,)] = server.sql(query)
    assert path.startswith("log/postgresql-")


def test_missing_config_map():
    api = SimulatedApi(cluster())
    response = sync(cluster(), pod(), api=api)
    assert_quoted(PAGE, "The script's ConfigMap is missing", response.annotations[STATE])


def test_image_that_cannot_be_pulled():
    observed = (cluster(), pod(), config_map())
    job, *_ = created_children(sync(*observed))
    response = sync(*observed, job, job_pod(job, "waiting", reason="ErrImagePull"))
    assert_quoted(PAGE, "The Job's image cannot be pulled", response.annotations[STATE])


def test_record_of_another_config_map():
    response = sync(cluster(status={"databaseInitSQL": "older"}), pod(), config_map())
    assert_quoted(PAGE, "The record names another ConfigMap", response.annotations[STATE])


def test_spec_field_is_left_to_pgo():
    parent = managed(spec=cluster()["spec"], metadata={"annotations": {FROM: None}})
    response = sync(parent, pod(), config_map())
    assert_quoted(PAGE, "PGO runs the script instead", response.annotations[STATE])


def test_missing_label():
    diagnosis = diagnose(cluster(), services().kubernetes, NOW)
    assert_quoted(PAGE, "A PostgresCluster has no state", diagnosis.ready.message)


def test_job_without_a_pod():
    response = sync(cluster(), pod(), config_map())
    assert_quoted(PAGE, "The Job gets no Pod", response.annotations[STATE])


def test_pod_without_a_node():
    observed = (cluster(), pod(), config_map())
    job, *_ = created_children(sync(*observed))
    unscheduled = {
        "type": "PodScheduled",
        "status": "False",
        "reason": "Unschedulable",
        "message": "0/3 nodes are available: 3 Insufficient cpu.",
    }
    pending = job_pod(job, "waiting") | {"status": {"conditions": [unscheduled]}}
    response = sync(*observed, job, pending)
    assert_quoted(PAGE, "The Job's Pod cannot be scheduled", response.annotations[STATE])
