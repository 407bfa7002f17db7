"""Each mapped role reads the same in the copy of a random database, or the restore stops."""

import json
import re
from contextlib import ExitStack, suppress
from pathlib import Path

import psycopg
import pytest

from hooks.core.text import quote
from hooks.plugin.arguments import IMAGE_VERSION
from hooks.plugin.data import dump, image, restore
from hooks.plugin.data.account import Account
from hooks.plugin.kubectl import Failure
from hooks.plugin.objects import Reference
from tests.support.postgres.random_databases import DROP, SESSIONS, RandomDatabase

ATTEMPTS = 5
"""Another mapping can need another search path, and a wrongly declared one takes two more steps."""
IN_CI = range(10)
IN_RELEASE = [range(start, start + 38) for start in range(10, 200, 38)]


class Side:
    """A Tenant with logins and a running Pod. The seeds share it, because it is slow to create."""

    def __init__(self, team, stack, name, owner, logins):
        team.create(name)
        self._env = env = team.env
        self.name = name
        self._credentials = {each: team.login(each, access="ReadWrite") for each in logins}
        self.access = {each.name: "ReadWrite" for each in self._credentials.values()}
        self._credentials[owner] = env.owner_credentials()
        self.roles = {role: each.name for role, each in self._credentials.items()}
        self.superuser = stack.enter_context(env.session(env.postgres.superuser))
        server = env.tenant()["status"]["server"]
        account = Account(Reference.of(env.tenant()), env.target, server["host"], server["port"])
        pod = team.pods(None, account, None, image.of_version(IMAGE_VERSION))
        self.workspace = stack.enter_context(pod)

    def reset(self, paths):
        self.superuser.execute(DROP)
        for role, path in paths.items():
            self.set_path(self.roles[role], path)

    def set_path(self, name, path):
        self.superuser.execute(
            f"ALTER ROLE {name} IN DATABASE {self.name} SET search_path = {path}"
        )

    def read(self, role, queries):
        """Return the rows of each query that succeeds."""
        results = {}
        with self._env.session(self._credentials[role], self.name) as session:
            for query in queries:
                with suppress(psycopg.ProgrammingError, psycopg.DataError):
                    results[query] = sorted(session.execute(query))
        return results


class User:
    """Restores one database, and follows the printed remedies."""

    def __init__(self, database, source, target):
        self._database, self._source, self._target = database, source, target
        self._mapped = dict(database.mapped)
        self._forcing = ""

    def faults(self):
        for attempt in range(ATTEMPTS):
            refusal = self._restore()
            if not refusal:
                return list(self._differences())
            if self._database.is_own:
                break
            if "need a review" in refusal:
                return [] if attempt == 0 else [f"after a remedy: {refusal}"]
            self._follow(refusal)
        return [refusal]

    def _restore(self):
        target = self._target
        mapped = {self._source.roles[old]: target.roles[new] for old, new in self._mapped.items()}
        accepted = restore.Accepted(may_bypass=bool(self._forcing))
        try:
            with Path("a.dump").open("rb") as file:
                restore.restore(target.workspace, file, target.access, mapped, accepted)
        except Failure as error:
            return str(error)
        if self._forcing:
            self._target.superuser.execute(f"SET ROLE {target.name}; {self._forcing}; RESET ROLE")
        return ""

    def _follow(self, refusal):
        for name, value in re.findall(r"path of (\w+): add search_path: (.*) to the", refusal):
            self._target.set_path(name, ", ".join(map(quote, json.loads(value))))
        for name in re.findall(r"path for (\w+), if it differs from the declared", refusal):
            self._target.set_path(name, "DEFAULT")  # these archives record any other path
        for role, name in self._source.roles.items():
            if f"--role {name}={self._target.name}" in refusal:
                self._mapped[role] = "tenant"
            elif re.search(f"--role {name}=LOGIN|'{name}' .* create a login", refusal):
                self._mapped[role] = role
        self._forcing += refusal.partition("run as the Tenant's role: ")[2]

    def _differences(self):
        for old, new in self._mapped.items():
            expected = self._source.read(old, self._comparable_queries(old))
            assert expected or self._forcing
            copied = self._target.read(new, expected)
            for query, rows in expected.items():
                if copied.get(query) != rows:
                    yield f"{query} as {old}: {copied.get(query)} instead of {rows}"

    def _comparable_queries(self, role):
        """The guide states that forcing binds a table's owner."""
        database = self._database
        forced = re.findall(r"ALTER TABLE (\S+) FORCE", self._forcing)
        owned = (table for table in forced if database.owners[table] == role)
        bound = {query for table in owned for query in database.direct_queries[table]}
        return [each for each in database.queries if each not in bound]


def create_and_dump(team, database, source):
    source.reset(database.paths)
    script = "; ".join(database.statements)
    source.superuser.execute(script.format(views=f"{source.name}_views", **source.roles))
    if database.is_own:
        with Path("a.dump").open("wb") as file:
            dump.dump(source.workspace, file)
    else:
        team.pg_dump(source.name, "-Fc", "-f", "a.dump")


@pytest.mark.exhaustive
@pytest.mark.variants("release")
@pytest.mark.parametrize("seeds", [IN_CI, *IN_RELEASE], ids=lambda each: f"{each[0]}-{each[-1]}")
def test_copy_reads_like_its_source_or_the_restore_stops(team, seeds):
    faults = []
    with ExitStack() as stack:
        source = Side(team, stack, team.source, "app", ["api", "web"])
        target = Side(team, stack, team.target, "tenant", SESSIONS)
        source.superuser.execute(f"CREATE ROLE {source.name}_views")
        for seed in seeds:
            database = RandomDatabase(seed)
            create_and_dump(team, database, source)
            target.reset(database.target_paths)
            faults += (f"seed {seed}: {each}" for each in User(database, source, target).faults())
    assert not faults, "\n".join(faults)
