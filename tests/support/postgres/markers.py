"""A team's database with harmless markers, which write to the server's log who has run them."""

import re
from contextlib import suppress

import psycopg

from tests.support.accounts.environment import try_sql
from tests.support.accounts.rotation import Account
from tests.support.docs.advice import psql

_MARK = """
    CREATE FUNCTION public.mark(label text, author text) RETURNS bool LANGUAGE plpgsql AS $$ BEGIN
        RAISE LOG 'marker % of % ran as % for %', label, author, current_user, session_user;
        RETURN true;
    END $$
"""
# The signature, the result, and the arguments for the built-in function.
_OVERLOADS = (
    ("format(text, text)", "text", "$1, $2"),
    ("format(text, name)", "text", "$1, $2"),
    ("format(text, oid)", "text", "$1, $2"),
    ("quote_ident(name)", "text", "$1"),
    ("current_database()", "name", ""),
    ("pg_get_userbyid(oid)", "name", "$1"),
    ("pg_terminate_backend(int)", "bool", "$1"),
    ("pg_drop_replication_slot(text)", "void", "$1"),
    ("oideq(oid, oid)", "bool", "$1, $2"),
    ("oideq(oid, regrole)", "bool", "$1, $2"),
)
_SHADOWED = ("pg_stat_activity", "pg_prepared_xacts", "pg_roles", "pg_database", "pg_class")

_OF_OWNER = """
    CREATE TABLE public.invoices (id int CHECK (public.mark('constraint', '{0}')));
    INSERT INTO public.invoices SELECT generate_series(1, 6);
    ALTER TABLE public.invoices ENABLE ROW LEVEL SECURITY;
    CREATE POLICY half ON public.invoices USING (id <= 3);
    ALTER DATABASE orders SET search_path = public, pg_catalog;
    ALTER DATABASE orders SET role = "{0}"
"""
_OF_ADMINISTRATOR = """
    CREATE SCHEMA audit CREATE TABLE log ();
    GRANT USAGE ON SCHEMA audit TO PUBLIC;
    GRANT SELECT ON audit.log TO PUBLIC;
    CREATE FUNCTION audit.record() RETURNS void LANGUAGE sql SECURITY DEFINER
        AS 'INSERT INTO audit.log DEFAULT VALUES'
"""
_OF_GUEST = """
    SET ROLE NONE;
    CREATE VIEW public.summary AS TABLE public.invoices;
    GRANT SELECT ON public.summary TO PUBLIC;
    CREATE FUNCTION public.report() RETURNS SETOF int LANGUAGE sql SECURITY DEFINER
        AS $$ SELECT public.mark('definer', '{0}'); TABLE public.invoices $$;
    CREATE TABLE public.queue (id serial);
    INSERT INTO public.queue DEFAULT VALUES
"""
_REPLACE_AUDIT_LOG = (
    "DROP TABLE audit.log; CREATE TABLE audit.log (CHECK (public.mark('constraint', 'orders')))"
)
_READS = ("public.summary", "public.report()", "pg_catalog.pg_authid")


def plant_overloads(server, database, login):
    """Create functions, operators and views that an unqualified name can resolve to."""
    statements = [_MARK]
    for signature, result, arguments in _OVERLOADS:
        name = signature.partition("(")[0]
        body = f"SELECT public.mark('{name}', ''); SELECT pg_catalog.{name}({arguments})"
        statements += [
            f"CREATE FUNCTION public.{signature} RETURNS {result} LANGUAGE sql AS $${body}$$"
        ]
    for right in ("oid", "regrole"):
        operands = f"LEFTARG = oid, RIGHTARG = {right}"
        statements += [f"CREATE OPERATOR public.= (FUNCTION = public.oideq, {operands})"]
    for name in _SHADOWED:
        query = f"SELECT * FROM pg_catalog.{name} WHERE (SELECT public.mark('{name}', ''))"  # noqa: S608
        statements += [
            f"CREATE VIEW public.{name} AS {query}; GRANT SELECT ON public.{name} TO PUBLIC"
        ]
    server.sql("; ".join(statements), database=database, login=login)


class MarkedDatabase:
    """The database `env.name`, for which `orders` and `billing` stand in all SQL.

    Attributes:
        credentials: the owner's; None for those in the Tenant's Secret.
        names: further placeholders, with what replaces them.
    """

    def __init__(self, env, owner=None):
        """Without the credentials of an owner, the database is that of a Ready Tenant."""
        self.env, self.server, self.credentials = env, env.postgres, owner
        self.names = {"orders": env.name, "billing": env.name, "jobs": f"{env.name}_jobs"}
        self.names["hooks_admin"] = self.server.admin.name
        self._log_start = len(self.server.log_text())
        self._heirs = set()
        self._rows = {}
        plant_overloads(self.server, env.name, self.owner)
        self.as_owner(_OF_OWNER.format(self.owner.name))
        self.as_superuser(_OF_ADMINISTRATOR)

    @property
    def owner(self):
        return self.credentials or Account(self.env).credentials()

    def fill(self, text):
        pattern = rf"\b({'|'.join(self.names)})(?![a-z])"
        return re.sub(pattern, lambda found: self.names[found[0]], text)

    def as_owner(self, statements):
        return self.server.sql(self.fill(statements), database=self.env.name, login=self.owner)

    def as_superuser(self, script, database=""):
        return psql(self.server, self.fill(script), database or self.env.name)

    def as_admin(self, script):
        """Run a script as the admin role in the Instance's database."""
        return psql(self.server, self.fill(script), login=self.server.admin)

    def admit(self, guest, *, member_of=""):
        """Let another role create a view, a definer function and a table."""
        grants = (
            "CONNECT ON DATABASE orders",
            "CREATE ON SCHEMA public",
            "SELECT ON public.invoices",
        )
        self.as_superuser("".join(f'GRANT {each} TO "{guest.name}";' for each in grants))
        self.server.sql(_OF_GUEST.format(guest.name), database=self.env.name, login=guest)
        self._heirs.add((guest.name, member_of))
        self._rows = self.rows()

    def owner_of(self, relation):
        query = "SELECT pg_get_userbyid(relowner) FROM pg_class WHERE oid = '{}'::regclass"
        return self.as_superuser(query.format(relation))[0][0]

    def rows(self):
        """Return how many rows the owner reads through each object that it can use."""
        counts = {}
        with self.env.session(self.owner) as session:
            for source in _READS:
                with suppress(psycopg.ProgrammingError):
                    counts[source] = session.execute(f"SELECT FROM {source}").rowcount
        return counts

    def gains(self):
        """Use every marker, and return those that have run as another role or show more rows."""
        more = set()
        if self.env.snapshot()["database"]:
            with self.env.session(self.owner) as session:
                try_sql(session, self.fill(_REPLACE_AUDIT_LOG), "SELECT audit.record()")
            more = {name for name, count in self.rows().items() if count > self._rows.get(name, 0)}
        log = self.server.log_text()[self._log_start :]
        runs = re.findall(r"LOG:  marker (\w+) of (\S*) ran as (\S+) for (\S+)", log)
        assert runs, "the markers do not reach the log"
        return more | {label for label, *roles in runs if self._is_foreign(*roles)}

    def _is_foreign(self, author, current, session):
        """A marker without an author is meant to run as any of the team's roles."""
        if {current, session} & {self.server.superuser.name, self.server.admin.name}:
            return True
        is_heir = current.startswith("kept-") or (author, current) in self._heirs
        return author not in ("", current) and not is_heir
