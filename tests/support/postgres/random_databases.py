"""Small random databases with row security, several owners, and equal names in two schemas.

The role `app` owns the database, `api` and `web` are logins, and `views` only owns objects. In SQL,
their names stand in braces.
"""

import random

SESSIONS = ("app", "api", "web")
DROP = """
    DROP SCHEMA IF EXISTS data, eu, tools CASCADE;
    DROP FUNCTION IF EXISTS public.rate; DROP TABLE IF EXISTS public.labels
"""
_PATHS = ("DEFAULT", "DEFAULT", "eu, public", "eu, public", "public, eu", "eu")
_FUNCTION = "CREATE FUNCTION {}() RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT {}'"


class RandomDatabase:
    """A source, and the choices with which a user first tries to restore it.

    Attributes:
        is_own: whether a Tenant could have created and dumped it. Its target has the same options.
        statements: create it, in one session of a superuser.
        queries: read all of it.
        direct_queries: by table, those that read it as the session's role.
        owners: the owner of each table with row security.
        paths: the search path of each role in the source.
        target_paths: the same in the target, whose roles are `tenant` and a login for each session.
        mapped: the role of the target for each role of the source that has one.
    """

    def __init__(self, seed):
        self._random = random.Random(seed)  # noqa: S311  seeded input
        self.is_own = seed % 4 == 0
        self.paths = {role: self._random.choice(_PATHS) for role in SESSIONS}
        self.queries = []
        self.direct_queries = {}
        self.owners = {}
        self.statements = [
            f"SET ROLE {{app}}; SET search_path = {self.paths['app']}",
            "CREATE SCHEMA data; CREATE SCHEMA eu; GRANT USAGE ON SCHEMA data, eu TO PUBLIC",
        ]
        self._add_equal_names()
        if self._chance(0.2):
            self._add_unsearched_extension()
        for number in range(self._random.choice((1, 1, 2))):
            self._add_secured_table(f"data.notes{number}")
        self.statements.append("RESET ROLE; GRANT SELECT ON ALL TABLES IN SCHEMA data TO PUBLIC")
        self._choose_target()

    def _chance(self, probability):
        return self._random.random() < probability

    def _choose_target(self):
        self.mapped = {"app": "tenant", "api": "api", "web": "web"}
        self.target_paths = {"tenant": self.paths["app"], **self.paths}
        if self.is_own:
            return
        other = self._random.choice(({"api": "tenant"}, {"app": "app"}, {"web": "api"}))
        if self._chance(0.3):
            self.mapped |= other
        elif self._chance(0.3):
            del self.mapped["api"]
        if self._chance(0.4):
            self.target_paths = {role: self._random.choice(_PATHS) for role in self.target_paths}

    def _add_equal_names(self):
        values = {"eu": 20, "public": 10}
        schemas = self._random.choice((["eu"], ["public"], ["eu", "public"], ["eu", "public"]))
        for schema in schemas:
            self.statements += [
                _FUNCTION.format(f"{schema}.rate", values[schema]),
                f"CREATE TABLE {schema}.labels AS SELECT {values[schema]} AS n",
            ]
        self.queries += ["SELECT rate()", "TABLE labels"]
        searched = self.paths["app"].replace("DEFAULT", "public").split(", ")
        if set(schemas).isdisjoint(searched):
            return
        uses = "GENERATED ALWAYS AS (data.tax()) STORED", "CHECK (data.tax() > 0)"
        self.statements += [
            _FUNCTION.format("data.tax", "rate()"),
            f"CREATE TABLE data.prices (id int, tax int {self._random.choice(uses)})",
            "INSERT INTO data.prices VALUES (1)",
        ]
        self.queries.append("TABLE data.prices")

    def _add_unsearched_extension(self):
        self.statements += [
            "CREATE SCHEMA tools; CREATE EXTENSION intarray SCHEMA tools",
            "CREATE TABLE data.posts AS SELECT ARRAY[1, NULL] AS tags",
            "CREATE VIEW data.tagged AS SELECT 1 AS n FROM data.posts WHERE tags && ARRAY[1]",
        ]
        self.queries.append("TABLE data.tagged")

    def _add_secured_table(self, table):
        """Each permissive policy shows another row, so the rows tell which policies apply."""
        self.statements += [
            f"CREATE TABLE {table} AS SELECT generate_series(0, 4) AS n",
            f"ALTER TABLE {table} ENABLE ROW LEVEL SECURITY",
        ]
        self.direct_queries[table] = [f"TABLE {table}"]
        for row, role in enumerate(("PUBLIC", "{app}", "{api}", "{web}")):
            if self._chance(0.5):
                rule = f"TO {role} USING (n = {row})"
                if self._chance(0.15):
                    rule = f"AS RESTRICTIVE TO {role} USING (n > 0)"
                self.statements.append(f"CREATE POLICY p{row} ON {table} {rule}")
        for number in range(self._random.choice((0, 1, 1, 1, 2))):
            self._add_reader(f"{table}_{number}", table)
        if not self.is_own and self._chance(0.5):
            self.statements.append(f"ALTER TABLE {table} FORCE ROW LEVEL SECURITY")
        self.owners[table] = self._give(f"TABLE {table}", ("app", "app", "app", "api", "views"))
        self.queries += self.direct_queries[table]

    def _add_reader(self, name, table):
        kind = self._random.choice(("VIEW", "VIEW", "FUNCTION"))
        if kind == "FUNCTION":
            definition = f"() RETURNS SETOF int SECURITY DEFINER LANGUAGE sql AS 'TABLE {table}'"
            self.queries.append(f"SELECT {name}()")
        elif self._chance(0.2):
            definition = f"WITH (security_invoker) AS TABLE {table}"
            self.direct_queries[table].append(f"TABLE {name}")
        else:
            definition = f"AS TABLE {table}"
            self.queries.append(f"TABLE {name}")
        self.statements.append(f"CREATE {kind} {name} {definition}")
        self._give(f"{kind} {name}", ("app", "api", "api", "views", "views"))

    def _give(self, what, candidates):
        owner = "app" if self.is_own else self._random.choice(candidates)
        self.statements.append(f"RESET ROLE; ALTER {what} OWNER TO {{{owner}}}; SET ROLE {{app}}")
        return owner
