"""Before the switch, the script names what the new server lacks, and runs no code of a team."""

from functools import partial

import pytest
from psycopg import sql

from hooks_demo.servers.postgres import PostgresServer
from tests.support.docs.check_move import check_move, losses, printed_options
from tests.support.postgres.extensions import (
    CREATE_ALL,
    CREATE_PLACES,
    POSTGIS_SOURCES,
    postgis_programs,
)
from tests.support.postgres.fixtures import programs_of
from tests.support.postgres.replication import REPLICATION_HBA, Copy, copy_by_dump, empty_server
from tests.support.postgres_versions import NEWEST, OLDEST
from tests.support.server.process import until

ODD = "it's $(touch ran) \\ * \t é\n"
CONTENT = """
    CREATE FUNCTION noted(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$
        BEGIN RAISE LOG 'code of a team'; RETURN $1; END $$;
    CREATE TABLE items AS SELECT 1 AS id;
    CREATE INDEX ON items ((id + public.noted(1)));
    CREATE TABLE json AS SELECT 1;  -- a keyword only in newer versions
    CREATE TABLE never_filled ();
    CREATE UNLOGGED TABLE cache AS SELECT 1;
    CREATE SEQUENCE tickets;
    CREATE TABLE parted (id int) PARTITION BY LIST (id);
    CREATE TABLE emptied AS SELECT 1;
    DELETE FROM emptied;
    CREATE TABLE rolled_back (id int);
    COMMIT;
    BEGIN; INSERT INTO rolled_back VALUES (1); ROLLBACK
"""
POSTGIS_OF_A_TENANT = """
    CREATE EXTENSION postgis_topology CASCADE;
    CREATE EXTENSION fuzzystrmatch;
    CREATE ROLE shop;
    ALTER DATABASE shop OWNER TO shop;
    SET ROLE shop;
    CREATE EXTENSION postgis_tiger_geocoder
"""
HAS_DEAD_ROWS = "SELECT count(*) = 2 FROM pg_stat_user_tables WHERE n_dead_tup > 0"


@pytest.fixture(scope="module")
def old(authority, tmp_path_factory):
    directory = tmp_path_factory.mktemp("old")
    options = {"programs": programs_of(OLDEST), "settings": {"autovacuum": "off"}}
    with PostgresServer.start(directory, authority, **options) as server:
        server.sql("CREATE DATABASE shop")
        server.sql(CONTENT, database="shop")
        until(lambda: server.sql(HAS_DEAD_ROWS, database="shop") == [(True,)])
        yield server


@pytest.fixture
def new(old, authority, tmp_path):
    with empty_server(old, tmp_path / "new", authority, NEWEST) as server:
        copy_by_dump(old, server)
        yield server


@pytest.fixture
def compare(old, new, tmp_path):
    return partial(check_move, old, tmp_path, new=new)


def test_complete_copy_passes_with_a_caution_and_runs_no_code(old, new, compare):
    before = (old.log_text() + new.log_text()).count("code of a team")

    result = compare("--route=dump")

    assert losses(result) == []
    assert result.returncode == 0
    assert "does not prove that the copy is complete" in result.stdout
    assert (old.log_text() + new.log_text()).count("code of a team") == before


def test_missing_relations_and_lost_rows_stop_the_switch_until_accepted(new, compare):
    new.sql("DROP TABLE json, never_filled, parted; DROP SEQUENCE tickets", database="shop")
    new.sql("TRUNCATE items, cache", database="shop")

    dump = compare("--route=dump")
    logical = compare("--route=logical")
    accepted = compare(f"--route=dump {printed_options(dump)}")

    assert losses(dump) == [
        "sequence shop.public.tickets",
        "rows of shop.public.cache",
        "rows of shop.public.items",
        "table shop.public.json",
        "table shop.public.never_filled",
        "table shop.public.parted",
    ]
    assert dump.returncode == 1
    assert set(losses(dump)) - set(losses(logical)) == {"rows of shop.public.cache"}
    assert accepted.returncode == 0


def test_lost_rows_are_named_although_the_statistics_began_again(old, new, compare):
    """After a failover, one UPDATE counts as a dead row and no live one."""
    dead = "SELECT n_dead_tup FROM pg_stat_user_tables WHERE relname = 'items'"
    old.sql("ANALYZE items", database="shop")
    old.sql("SELECT pg_stat_reset_single_table_counters('items'::regclass)", database="shop")
    old.sql("UPDATE items SET id = id", database="shop")
    until(lambda: old.sql(dead, database="shop") == [(1,)])
    new.sql("TRUNCATE items", database="shop")

    result = compare("--route=dump")

    assert losses(result) == ["rows of shop.public.items"]


def test_database_that_is_missing_or_unreadable_stops_the_switch(old, new, compare, tmp_path):
    new.sql("ALTER DATABASE shop ALLOW_CONNECTIONS false")
    old.sql(sql.SQL("CREATE DATABASE {}").format(sql.Identifier(ODD)))
    try:
        refused = compare("--route=dump")
        accepted = compare(f"--route=dump {printed_options(refused)}")
    finally:
        old.sql(sql.SQL("DROP DATABASE {} WITH (FORCE)").format(sql.Identifier(ODD)))

    assert '?": the new server lacks it.' in refused.stdout
    assert "database shop: it could not be read." in refused.stdout
    assert refused.returncode == 1
    assert accepted.returncode == 0
    assert not (tmp_path / "ran").exists()


@pytest.mark.parametrize(
    ("options", "problem"),
    [
        ("--new-host=localhost", "lead to the same server"),
        ("--new-host=", "pass --new-host"),
        ("--new-port={port}", "pass --new-host"),
        ("--new-host={directory}", "of the new server could not be listed"),
    ],
)
def test_comparison_without_a_second_server_is_refused(old, tmp_path, options, problem):
    options = options.format(port=old.port, directory=tmp_path)

    result = check_move(old, tmp_path, f"--route=dump {options}")

    assert problem in result.stderr
    assert result.stdout == ""
    assert result.returncode == 2


@pytest.mark.variants("release")
@pytest.mark.parametrize("source", ["PostgreSQL", *POSTGIS_SOURCES])
def test_extensions_need_no_flag_for_a_dump_or_a_standby(authority, tmp_path, source):
    has_postgis = source in POSTGIS_SOURCES
    options = {"programs": postgis_programs(source) if has_postgis else None}
    with (
        PostgresServer.start(tmp_path / "old", authority, hba=REPLICATION_HBA, **options) as old,
        empty_server(old, tmp_path / "new", authority) as restored,
    ):
        old.sql("CREATE DATABASE shop")
        as_superuser = partial(old.sql, database="shop")
        if has_postgis:
            as_superuser(POSTGIS_OF_A_TENANT)
        as_superuser(CREATE_PLACES if has_postgis else CREATE_ALL)
        check = partial(check_move, old, tmp_path)
        results = [check("--route=dump"), check("--route=standby")]
        copy_by_dump(old, restored)
        results.append(check("--route=dump", new=restored))
        with Copy(old, tmp_path / "standby.log") as standby:
            standby.promote()
            results.append(check("--route=standby", new=standby))

    assert [losses(each) for each in results] == [[]] * 4
    assert [each.returncode for each in results] == [0] * 4
