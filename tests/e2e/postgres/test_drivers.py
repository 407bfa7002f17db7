"""Run the documented settings with each driver; skip a driver whose toolchain is missing."""

import os
import re
import shlex
import shutil
import subprocess
from functools import cache
from pathlib import Path

import pytest

from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.postgres import PACKAGE
from hooks_demo.servers.programs import programs
from tests.support.accounts import secret_templates
from tests.support.accounts.controller import INSTANCES
from tests.support.accounts.environment import TenantEnvironment
from tests.support.docs import timeouts
from tests.support.docs.examples import examples
from tests.support.docs.pages import DOCS, commands, rows, section
from tests.support.postgres import pooler_recipe
from tests.support.tools.programs import PYTHON

PAGE = DOCS / "guides" / "connect.md"
TABLE = {
    name: cells
    for names, *cells in rows(section(PAGE, "Configure your driver"))
    for name in names.split(", ")
}
PRINTABLE = "".join(map(chr, range(ord(" "), ord("~") + 1)))
VERIFIES = "; verifies a CA that you pass"
JDBC = "org.postgresql:postgresql:42.7.15"
COPY = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy"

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
REPEAT = {
    "asyncpg": ("python", f"{PYTHON} repeat.py"),
    "postgres.js 3": ("node", "node postgres-js-repeat.mjs"),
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
    _pod, *tenants = examples(PAGE)[:3]
    keys = "".join(text for each in tenants for text in each["metadata"]["annotations"].values())
    recipes = secret_templates.documented_annotations()
    env.annotate(secret_keys=keys + recipes["database.ddupan.top/secret-keys"])
    found = {}
    for mode in ("disable", "require", "verify-ca", "verify-full"):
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


def input_of(driver, url, secret):
    """Return what a driver's program reads. JDBC gets the credentials apart from the URL."""
    return f"{url}\n{secret['username']}\n{secret['password']}" if driver == "pgjdbc" else url


@pytest.fixture
def logs_in(secrets, build, authority):
    """Return whether a driver logs in with its key and these settings of the table."""

    def attempt(driver, mode, settings, ca=authority.ca_file):
        (key,) = re.findall("`(.+?)`", TABLE[driver][0])
        url = secrets[mode][key]
        if "sslrootcert" in settings:
            example = examples(PAGE)[0]["spec"]["containers"][0]["env"][1]["value"]
            url = example.replace("/etc/database/ca.crt", str(ca)).replace("$(LOGIN)", url)
        if "uselibpqcompat" in settings:
            url += "&uselibpqcompat=true"
        variables = {name: str(ca) for name in settings if name.isupper()}
        language, command = CONNECT[driver]
        ended = run(
            shlex.split(command), build(language), input_of(driver, url, secrets[mode]), **variables
        )
        print(ended.stderr)  # noqa: T201  shown if the test fails
        return ended.stdout.strip() == secrets[mode]["username"]

    return attempt


@pytest.fixture
def certificate_of_another_host(env, authority):
    server = env.postgres
    server.present(authority.issue("another", dns=["another.example"]))
    yield
    server.present(authority.issue("postgres", dns=[server.host], ips=[server.hostaddr, "::1"]))


def alternatives(cell):
    """Return each list of settings that a cell of the table offers."""
    return [re.findall("`(.+?)`", each) for each in cell.split(" or ")]


@pytest.mark.variants("release", keep="verify-full")
@pytest.mark.parametrize("mode", ["verify-full", "require", "disable"])
@pytest.mark.parametrize("driver", TABLE)
def test_documented_settings_are_necessary_and_sufficient(logs_in, driver, mode):
    _, verified, _, required = TABLE[driver]
    required = required.removesuffix(VERIFIES)
    cell = {"verify-full": verified, "require": required, "disable": "No change"}[mode]
    for settings in alternatives(cell):
        assert logs_in(driver, mode, settings), settings
    if cell != "No change":
        assert not logs_in(driver, mode, [])


@pytest.mark.variants("release", keep="psql")
@pytest.mark.parametrize("driver", TABLE)
def test_table_says_which_drivers_verify_a_ca_with_require(logs_in, driver, tmp_path):
    _, verified, _, required = TABLE[driver]
    for settings in alternatives(verified):
        is_accepted = logs_in(driver, "require", settings, Authority(tmp_path).ca_file)
        assert is_accepted is not required.endswith(VERIFIES), settings


@pytest.mark.variants("release", keep="node-postgres")
@pytest.mark.usefixtures("certificate_of_another_host")
@pytest.mark.parametrize("driver", TABLE)
def test_settings_for_verify_ca_check_the_ca_and_not_the_host(logs_in, driver, tmp_path):
    _, verified, cell, _ = TABLE[driver]
    if cell == "The same":
        cell = verified
    else:
        assert not logs_in(driver, "verify-ca", alternatives(verified)[0])
    for settings in filter(None, alternatives(cell)):
        assert logs_in(driver, "verify-ca", settings), settings
        assert not logs_in(driver, "verify-ca", settings, Authority(tmp_path).ca_file), settings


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
    assert ended.stdout.strip() == secret["username"]


@pytest.mark.variants("release", keep="asyncpg")
@pytest.mark.parametrize("driver", TABLE)
def test_timeout_in_the_connection_string_reaches_the_server(secrets, build, driver):
    """The programs print only their user, so the evidence is that the server rejects a value."""
    (key,) = re.findall("`(.+?)`", TABLE[driver][0])
    language, command = CONNECT[driver]
    url = secrets["disable"][key] + timeouts.advised("&options=").replace("10min", "long")
    ended = run(shlex.split(command), build(language), input_of(driver, url, secrets["disable"]))
    if driver == "SQLAlchemy with asyncpg":
        assert "unexpected keyword argument 'options'" in ended.stderr
    else:
        assert 'invalid value for parameter "statement_timeout": "long"' in ended.stderr


@pytest.fixture(scope="module")
def pooled_uri(openbao, authority, tmp_path_factory):
    """Leads to a pooler that tracks no statements, and uses each server connection only once."""
    settings = {"server_lifetime": 0}
    if pooler_recipe.version() >= (1, 21):
        settings["max_prepared_statements"] = 0
    directory = tmp_path_factory.mktemp("pooled")
    with (
        pooler_recipe.pooled_environment(openbao, authority, directory, 60) as env,
        pooler_recipe.Pooler(env.postgres, authority, **settings) as pooler,
    ):
        env.reset()
        env.annotate("shared", kind=INSTANCES, client_endpoint=pooler.address)
        env.create_ready_tenant()
        yield env.secret()["uri"]


@pytest.mark.parametrize("driver", REPEAT)
def test_repeated_query_needs_the_setting_for_poolers(pooled_uri, build, authority, driver):
    advice = dict(rows(section(pooler_recipe.PAGE, "Prepared statements")))[driver]
    setting = re.search(r"(\w+)(?:=|: )(\w+)", advice).groups()
    language, command = REPEAT[driver]
    words = shlex.split(command)
    variables = dict.fromkeys(("PGSSLROOTCERT", "NODE_EXTRA_CA_CERTS"), str(authority.ca_file))

    plain = run(words, build(language), pooled_uri, **variables)
    advised = run([*words, *setting], build(language), pooled_uri, **variables)

    assert re.search(r'prepared statement "\w+" does not exist', plain.stderr)
    assert advised.stdout.split() == ["0", "1", "2"], advised.stderr
