"""Run the documented settings with each driver; skip a driver whose toolchain is missing."""

import os
import re
import shlex
import shutil
import subprocess
from functools import cache
from pathlib import Path

import pytest

from hooks_demo.servers.postgres import PACKAGE
from hooks_demo.servers.programs import programs
from tests.support.accounts import secret_templates
from tests.support.accounts.controller import INSTANCES
from tests.support.accounts.environment import TenantEnvironment
from tests.support.docs.examples import examples
from tests.support.docs.output import assert_shown
from tests.support.docs.pages import DOCS, commands, rows, section
from tests.support.tools.programs import PYTHON

PAGE = DOCS / "guides" / "connect.md"
TABLE = {name: cells for name, *cells in rows(section(PAGE, "Configure your driver"))}
PRINTABLE = "".join(map(chr, range(ord(" "), ord("~") + 1)))
JDBC = "org.postgresql:postgresql:42.7.8"
COPY = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy"

BUILD = {
    "java": f"mvn -B -q {COPY} -Dartifact={JDBC} -DoutputDirectory=. -Dmdep.stripVersion",
    "node": "npm ci --ignore-scripts --no-audit --no-fund",
    "go": "go build -o connect",
    "python": f"{PYTHON} -m pip install --target=. --require-hashes -r requirements.txt",
}
CONNECT = {
    "psql": ("python", "xargs -0 psql -Atc 'SELECT current_user'"),
    "psycopg": ("python", f"{PYTHON} connect_psycopg.py"),
    "asyncpg": ("python", f"{PYTHON} connect.py"),
    "SQLAlchemy with asyncpg": ("python", f"{PYTHON} connect_sqlalchemy.py"),
    "pgx": ("go", "./connect"),
    "pgjdbc": ("java", "java -cp postgresql.jar Connect.java"),
    "node-postgres": ("node", "node connect.mjs"),
    "postgres.js 3": ("node", "node postgres-js.mjs"),
}


@pytest.fixture(scope="module")
def env(postgres, openbao, authority, tmp_path_factory):
    with TenantEnvironment(
        postgres, openbao, authority, tmp_path_factory.mktemp("drivers")
    ) as environment:
        environment.make_instance()
        yield environment


@pytest.fixture(scope="module")
def secrets(env):
    """A Secret for each SSL mode, with a password of all allowed characters."""
    env.reset()
    env.create_ready_tenant()
    env.put(username=env.name, password=PRINTABLE)
    (keys,) = examples(PAGE)[1]["metadata"]["annotations"].values()
    recipes = secret_templates.documented_annotations()
    env.annotate(secret_keys=keys + recipes["database.ddupan.top/secret-keys"])
    found = {}
    for mode in ("disable", "require", "verify-full"):
        instance = env.get(INSTANCES, "shared")
        instance["spec"]["endpoint"]["sslMode"] = mode
        env.cluster.replace(instance)
        env.sync_instance()
        env.settle()
        found[mode] = env.secret()
        assert found[mode]["sslmode"] == mode
        assert found[mode]["password"] == PRINTABLE
    return found


@pytest.fixture(scope="module")
def build(tmp_path_factory):
    @cache
    def built(language):
        words = BUILD[language].split()
        directory = tmp_path_factory.mktemp("build") / language
        if shutil.which(words[0]) is None:
            pytest.skip(f"{words[0]} is not installed")
        shutil.copytree(Path(__file__).parent / "drivers" / language, directory)
        subprocess.run(words, cwd=directory, check=True, capture_output=True)
        return directory

    return built


def run(words, directory, stdin="", **variables):
    path = os.pathsep.join([str(programs(PACKAGE)), *os.get_exec_path()])
    env = {"PATH": path, "HOME": str(directory), **variables}
    return subprocess.run(
        words,
        cwd=directory,
        env=env,
        input=stdin,
        capture_output=True,
        text=True,
        check=False,
        timeout=120,
    )


@pytest.mark.variants("release", keep="verify-full")
@pytest.mark.parametrize("mode", ["verify-full", "require", "disable"])
@pytest.mark.parametrize("driver", TABLE)
def test_documented_settings_are_necessary_and_sufficient(secrets, build, authority, driver, mode):
    (key,), verified, required = (re.findall("`(.+?)`", cell) for cell in TABLE[driver])
    methods = {"verify-full": verified, "require": required, "disable": []}[mode]
    language, command = CONNECT[driver]
    secret = secrets[mode]
    ca = str(authority.ca_file)
    example = examples(PAGE)[0]["spec"]["containers"][0]["env"][1]["value"]
    strings = {
        "sslrootcert": example.replace("/etc/database/ca.crt", ca).replace("$(LOGIN)", secret[key]),
        "uselibpqcompat": f"{secret[key]}&uselibpqcompat=true",
    }
    for method in ("", *methods):
        variables = {method: ca} if method.isupper() else {}
        ended = run(
            shlex.split(command), build(language), strings.get(method, secret[key]), **variables
        )
        expected = secret["username"] if method or not methods else ""
        assert ended.stdout.strip() == expected, (method, ended.stderr)


@pytest.mark.parametrize(
    ("driver", "scheme"),
    [("psycopg", "postgresql"), ("SQLAlchemy with asyncpg", "postgresql+asyncpg")],
)
def test_airflow_recipe_serves_sync_and_async_drivers(secrets, build, authority, driver, scheme):
    secret, (language, command) = secrets["verify-full"], CONNECT[driver]
    url = secret["connection"].replace("postgresql", scheme, 1)
    variables = {"PGSSLMODE": secret["PGSSLMODE"], "PGSSLROOTCERT": str(authority.ca_file)}
    ended = run(shlex.split(command), build(language), url, **variables)
    assert ended.stdout.strip() == secret["username"], ended.stderr


def test_password_file_logs_in(secrets, authority, tmp_path):
    (tmp_path / "database").mkdir()
    secret = secrets["verify-full"]
    for key, value in (secret | {"ca.crt": authority.ca_file.read_text()}).items():
        (tmp_path / "database" / key).write_text(value)
    (script,) = commands("Password file", PAGE)
    ended = run(["sh", "-ec", script.replace("/etc/", f"{tmp_path}/")], tmp_path)
    assert ended.stderr == ""
    assert_shown(PAGE, "Password file", ended.stdout.replace(secret["username"], "orders"))
