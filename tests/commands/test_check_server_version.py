"""`check` warns of a release of PostgreSQL that does not keep the teams apart."""

import re

from hooks.commands.check import server_version
from hooks.commands.check.server_version import FIXED_RELEASES
from metalocal.http_server import Fault
from tests.support.accounts.environment import instance_message
from tests.support.docs.pages import DOCS, text
from tests.support.tables import rows

NO_FIX = "no release of PostgreSQL 13 has them"


@rows(
    ("version", "state", "fix"),
    {
        "last of 13": ("13.23", "warning", NO_FIX),
        "any of 13": ("13.99", "warning", NO_FIX),
        "before 14.25": ("14.24", "warning", "install 14.25 or later, unless"),
        "14.25": ("14.25", "passed", ""),
        "before 15.20": ("15.19", "warning", "install 15.20 or later"),
        "sorts after 15.20 as text": ("15.3", "warning", "install 15.20 or later"),
        "15.20": ("15.20", "passed", ""),
        "before 16.16": ("16.15", "warning", "install 16.16 or later"),
        "16.16": ("16.16", "passed", ""),
        "before 17.12": ("17.11", "warning", "install 17.12 or later"),
        "17.12": ("17.12", "passed", ""),
        "a provider's suffix": ("17.12-custom.1", "passed", ""),
        "before 18.7": ("18.6", "warning", "install 18.7 or later"),
        "18.7": ("18.7", "passed", ""),
        "after 18.7": ("18.10", "passed", ""),
        "beta of 18": ("18beta1", "warning", "install 18.7 or later"),
        "beta of 19": ("19beta4", "warning", "install 19.0 or later"),
        "release candidate": ("19rc2", "warning", "install 19.0 or later"),
        "19.0": ("19.0", "passed", ""),
        "newer than the table": ("20.0", "not checked", ""),
        "beta that is newer": ("20beta1", "not checked", ""),
        "no number": ("unknown", "not checked", ""),
    },
)
def test_release_is_compared_with_the_first_that_has_the_fixes(version, state, fix):
    result = server_version.of_version(version)
    assert result.state == state
    assert version in result.message
    assert "".join(result.fix).startswith(fix)
    assert bool(result.fix) == bool(fix)


@rows(
    ("ready", "version", "state"),
    {
        "Ready": ("True", "19.0", "passed"),
        "a server that may have been replaced": ("False", "19.0", "not checked"),
        "last seen without the fixes": ("False", "17.11", "warning"),
        "never reached": ("False", None, "not checked"),
    },
)
def test_only_a_ready_instance_passes(ready, version, state):
    status = {"conditions": [{"type": "Ready", "status": ready}], "postgresqlVersion": version}
    assert server_version.of_instance({"status": status}).state == state


def test_each_instance_is_checked_and_its_status_has_no_warning(env, monkeypatch):
    ((number,),) = env.postgres.sql("SELECT current_setting('server_version_num')::int")
    major, minor = divmod(number, 10_000)
    monkeypatch.setitem(FIXED_RELEASES, major, minor + 1)
    env.sync_instance()

    (result,) = server_version.check(env.services())

    assert result.subject == "shared"
    assert result.state == "warning"
    assert result.fix[0].startswith(f"install {major}.{minor + 1} or later")
    assert "superuser" not in instance_message(env)


def test_failed_list_is_not_checked(env):
    env.api.faults.append(Fault(path="/postgresqlinstances", times=1, status=403))
    (result,) = server_version.check(env.services())
    assert result.state == "not checked"


def test_security_page_names_the_releases_of_the_table():
    (listed,) = re.findall(r"Before (.*), a team can become", text(DOCS / "operate/security.md"))
    releases = [f"{major}.{minor}" for major, minor in FIXED_RELEASES.items()]
    assert re.split(", | and ", listed) == releases
