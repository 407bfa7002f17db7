"""Servers with extensions that PostgreSQL does not ship."""

import tempfile
from contextlib import contextmanager
from pathlib import Path

from hooks_demo.servers.postgres import PostgresServer
from hooks_demo.servers.programs import programs as download
from tests.support.accounts.environment import TenantEnvironment

POSTGIS = ["postgis", "postgis_topology", "fuzzystrmatch", "postgis_tiger_geocoder"]
POSTGIS_SOURCES = ("Debian", "conda-forge")
CREATE_PLACES = """
    CREATE TABLE places AS
    SELECT ST_Point(1, 2), (normalize_address('1 Main Street, Boston, MA 02109')).zip
"""
CREATE_ALL = """
    DO $$ DECLARE extension text; BEGIN
        FOR extension IN SELECT name FROM pg_available_extensions LOOP
            EXECUTE format('CREATE EXTENSION IF NOT EXISTS %I CASCADE', extension);
        END LOOP;
    END $$
"""
MEMBER_TABLES = {
    "pgmq.control": "default_version = '1' \n superuser = false",
    "pgmq--1.sql": "",
    "jobs.control": "default_version = '1' \n superuser = false",
    "jobs--1.sql": "CREATE TABLE registered (id int PRIMARY KEY);"
    " SELECT pg_extension_config_dump('registered', '')",
}
"""The files of extensions to which tests add tables. No package ships pgmq."""


def member(extension, table, rows=1):
    """Return the statements that create a table as pgmq creates a queue."""
    return f"""
        CREATE EXTENSION IF NOT EXISTS {extension};
        CREATE TABLE {table} (id int PRIMARY KEY);
        INSERT INTO {table} SELECT generate_series(1, {rows});
        ALTER EXTENSION {extension} ADD TABLE {table}
    """


@contextmanager
def programs_with(server, files):
    """Yield the bin directory of a private view of a server's installation, with these files.

    Only the binary is copied. Debian's finds its directories relative to its own path. That of
    conda-forge has absolute paths, which are padded so that an installer can replace them.
    """
    directories = dict(server.sql("SELECT name, setting FROM pg_config"))
    with tempfile.TemporaryDirectory(prefix="postgres-installation-") as root:
        programs, share, libraries = (
            Path(root + directories[name]) for name in ("BINDIR", "SHAREDIR", "PKGLIBDIR")
        )
        _link_entries(Path(directories["BINDIR"]), programs, without="postgres")
        binary = Path(directories["BINDIR"], "postgres").read_bytes()
        padded = directories["SHAREDIR"].encode().ljust(len(bytes(share)) + 1, b"\0")
        (programs / "postgres").write_bytes(binary.replace(padded, bytes(share) + b"\0"))
        _link_entries(Path(directories["SHAREDIR"]), share, without="extension")
        _link_entries(Path(directories["SHAREDIR"], "extension"), share / "extension")
        _link_entries(Path(directories["PKGLIBDIR"]), libraries)
        for name, text in files.items():
            with (share / "extension" / name).open("x") as file:  # never through a link
                file.write(text)
        for path in (Path(root), *Path(root).rglob("*")):
            if not path.is_symlink():
                path.chmod(0o755)  # the server may run as another account
        yield programs


def _link_entries(source, target, without=""):
    target.mkdir(parents=True)
    for entry in source.iterdir():
        if entry.name != without:
            (target / entry.name).symlink_to(entry)


@contextmanager
def superuser_environment(programs, openbao, authority, directory, **settings):
    """Yield an environment on a server of its own, whose admin role is the superuser."""
    with (
        PostgresServer.start(
            directory / "server", authority, programs=programs, settings=settings
        ) as server,
        TenantEnvironment(server, openbao, authority, directory) as env,
    ):
        env.make_instance(login=server.superuser)
        yield env


def postgis_programs(source):
    """Return the bin directory of a PostgreSQL with the PostGIS of "Debian" or "conda-forge"."""
    if source == "conda-forge":
        return download("postgis=3.6.3")
    libraries = sorted(Path("/usr/lib/postgresql").glob("*/lib/postgis-3.so"))
    assert libraries, "install the Debian or Ubuntu package postgresql-postgis"
    return libraries[-1].parents[1] / "bin"


def database_settings(env, database=""):
    """Return what ALTER DATABASE has set, by default for the Tenant's database."""
    query = """
        SELECT unnest(setconfig) FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase
        WHERE datname = %s AND setrole = 0
    """
    return env.query_column(query, database or env.name)
