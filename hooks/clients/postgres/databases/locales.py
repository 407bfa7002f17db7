"""The encoding and locale options of CREATE DATABASE."""

from collections.abc import Mapping
from dataclasses import asdict, dataclass
from string.templatelib import Template

from psycopg import sql

from hooks.clients.postgres.errors import SYSTEM, Meaning
from hooks.clients.postgres.registry.table import Table
from hooks.core.errors import Misconfigured

_LOCALE_PROVIDERS = 150000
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
    if not table.since(_LOCALE_PROVIDERS) and options.pop("locale_provider", "") == "icu":
        raise Misconfigured(SYSTEM, "an ICU locale requires PostgreSQL 15 or later", fix=_FIX)
    language = (locale.icu_locale or "").lower().partition("-")[0]
    if language and not table.connection.rows(_ICU_LOCALE, [f"{language}-x-icu"]):
        problem = f"the server does not have the ICU locale {locale.icu_locale!r}"
        raise Misconfigured(SYSTEM, problem, fix=f"{_FIX}. pg_collation lists the available ones")
    return sum((t" {sql.SQL(name):q} {value:l}" for name, value in options.items()), t"")
