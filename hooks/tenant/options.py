"""The annotations of a PostgreSQLTenant."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Self

from hooks.account.options.model import AccountOptions
from hooks.account.options.schemas import parse_schemas
from hooks.clients.postgres.databases.locales import Locale
from hooks.core.options import PREFIX, option
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

# Guessed names of annotations, such as collation, charset or lc_all.
_ABOUT_LOCALE = re.compile("locale|collat|ctype|encod|charset|^icu|^lc[-_]", re.IGNORECASE)

# The server encodings that can be converted to UTF8, which the controller's sessions use. They are
# spelt as `_normalized` returns them, such as iso88595 for ISO_8859_5.
_ENCODING = re.compile(
    "utf8|sqlascii|latin([1-9]|10)|iso8859[5-8]|win(866|874|125[0-8])|koi8[ru]"
    "|euc(cn|jp|jis2004|kr|tw)"
)


def _normalized(name: str) -> str:
    """Return one spelling for names such as en_US.UTF-8 and en_US.utf8."""
    return "c" if name == "POSIX" else re.sub("[-_]", "", name.lower())


def _subtags(tag: str) -> list[str]:
    """Return the sorted subtags, so that equivalent language tags compare equal."""
    return sorted(each for each in re.split("[-_]", tag.lower()) if each != "true")


def _encoding(text: str) -> str:
    if not (text.isascii() and _ENCODING.fullmatch(_normalized(text))):
        raise ValueError("use PostgreSQL's name of a server encoding, such as UTF8 or LATIN1")
    return text.upper()


def _libc_locale(text: str) -> str:
    if not re.fullmatch("[A-Za-z][A-Za-z0-9_.@ -]*", text):
        raise ValueError("use a locale of the server's operating system, such as C or en_US.UTF-8")
    return text.upper() if text.upper() in ("C", "POSIX") else text


def _icu_locale(text: str) -> str:
    if not re.fullmatch("[A-Za-z]{2,3}([-_][A-Za-z0-9]{1,8})*", text):
        raise ValueError("use a language tag, such as de-DE or und-u-kn")
    return text.replace("_", "-")


@dataclass(frozen=True, slots=True)
class TenantOptions(AccountOptions):
    """The options of a PostgreSQLTenant; see docs/reference/annotations.md."""

    schemas: tuple[str, ...] | None = option(parse_schemas)
    """Up to 64 schemas that the Tenant's role owns. Missing ones are created, and none is ever
    dropped. Example: `keycloak, audit`
    """
    encoding: str | None = option(_encoding, limit=63)
    """The encoding of a new database. It must fit the locale; `C` fits any. Example: `UTF8`"""
    locale: str | None = option(_libc_locale, limit=63)
    """A locale of the server's operating system, for a new database. It selects the libc provider,
    unless `icu-locale` is set. Example: `en_US.UTF-8`
    """
    lc_collate: str | None = option(_libc_locale, limit=63)
    """Overrides `locale` for the sort order, and likewise selects libc. Example: `C`"""
    lc_ctype: str | None = option(_libc_locale, limit=63)
    """Overrides `locale` for character classification. Example: `C`"""
    icu_locale: str | None = option(_icu_locale, limit=63)
    """Selects the ICU provider for a new database, on PostgreSQL 15 or later. The language must be
    in `pg_collation`, here as `de-x-icu`. Example: `de-DE-u-co-phonebk`
    """

    @classmethod
    def of(cls, manifest: Manifest) -> Self:
        """Parse the annotations; a guessed name such as `collation` counts as a misspelt locale."""
        options = super(TenantOptions, cls).of(manifest)
        keys = manifests.annotations(manifest)
        names = {key.removeprefix(PREFIX) for key in keys if key.startswith(PREFIX)}
        if any(map(_ABOUT_LOCALE.search, names - cls.declared().keys())):
            return replace(options, invalid=options.invalid | {"locale"})
        return options

    @property
    def database_locale(self) -> Locale:
        """The requested encoding and locale."""
        collate = self.lc_collate or self.locale
        ctype = self.lc_ctype or self.locale
        return Locale(self.encoding, collate, ctype, self.icu_locale)

    def locale_differences(self, actual: Mapping[str, str]) -> list[str]:
        """Describe each requested option that a database does not have."""
        differences = []
        for name, wanted in self.database_locale.options.items():
            key = _subtags if name == "icu_locale" else _normalized
            if name in actual and key(actual[name]) != key(wanted):
                differences.append(f"{name.upper()} {actual[name]!r} instead of {wanted!r}")
        return differences
