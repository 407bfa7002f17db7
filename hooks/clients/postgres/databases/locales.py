"""The encoding and locale options of CREATE DATABASE, and the version of a collation."""

from collections.abc import Mapping
from dataclasses import asdict, dataclass
from string.templatelib import Template

from psycopg import sql

from hooks.clients.postgres.errors import SYSTEM, Meaning
from hooks.clients.postgres.registry.table import Table
from hooks.core.errors import Misconfigured

V15 = 150000
"""The server_version_num since which a database has a locale provider and a collation version."""
_FIX = "correct the Tenant's annotations"

ERRORS: Mapping[str, Meaning] = {
    "42809": Meaning(
        Misconfigured, "the server does not have the locale", f"{_FIX}, or have it installed"
    ),
    "22023": Meaning(
        Misconfigured,
        "the locale is invalid or does not fit the encoding",
        f"{_FIX}. Locale C fits any encoding",
    ),
}

# The server itself can accept an unknown language, and then sorts by the root locale. Only the
# language is checked, because pg_collation lacks valid tags such as zh-CN.
_ICU_LOCALE = "SELECT true FROM pg_collation WHERE collprovider = 'i' AND lower(collname) = %s"
# The function fails for a database that was dropped after the statement's snapshot. For that,
# has_database_privilege returns NULL.
_COLLATION_VERSIONS = """
    d.datcollversion AS recorded_collation_version,
    CASE WHEN d.datcollversion IS NOT NULL AND has_database_privilege(d.oid, 'CONNECT') IS NOT NULL
        THEN pg_database_collation_actual_version(d.oid) END AS actual_collation_version
"""
_NO_COLLATION_VERSIONS = "NULL AS recorded_collation_version, NULL AS actual_collation_version"


@dataclass(frozen=True, slots=True)
class Locale:
    """The options by name; None is the value of template0."""

    encoding: str | None = None
    lc_collate: str | None = None
    lc_ctype: str | None = None
    icu_locale: str | None = None

    @property
    def options(self) -> dict[str, str]:
        """The options that are set. Any provider but libc would ignore lc_collate."""
        options = asdict(self)
        if self.icu_locale:
            options["locale_provider"] = "icu"
        elif self.lc_collate:
            options["locale_provider"] = "libc"
        return {name: value for name, value in options.items() if value}


DEFAULT = Locale()


def clauses(locale: Locale, table: Table) -> Template:
    """Return the end of CREATE DATABASE; raise Misconfigured for an unusable ICU locale."""
    options = locale.options
    if not table.since(V15) and options.pop("locale_provider", "") == "icu":
        raise Misconfigured(SYSTEM, "an ICU locale requires PostgreSQL 15 or later", fix=_FIX)
    language = (locale.icu_locale or "").lower().partition("-")[0]
    if language and not table.connection.rows(_ICU_LOCALE, [f"{language}-x-icu"]):
        problem = f"the server does not have the ICU locale {locale.icu_locale!r}"
        raise Misconfigured(SYSTEM, problem, fix=f"{_FIX}. pg_collation lists the available ones")
    return sum((t" {sql.SQL(name):q} {value:l}" for name, value in options.items()), t"")


def collation_versions(*, since15: bool) -> sql.SQL:
    """Return the columns with the collation versions of the row `d` of pg_database."""
    return sql.SQL(_COLLATION_VERSIONS if since15 else _NO_COLLATION_VERSIONS)
