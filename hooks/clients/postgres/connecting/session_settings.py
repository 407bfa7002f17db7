"""The settings of the controller's sessions.

An owner can attach settings to its role and its database. Startup options take precedence over
both, so every setting that could end a session or change a statement's meaning is sent as one.
"""

import re

SEARCH_PATH = b"pg_catalog,pg_temp"
PLAN_CACHE_MODE = "force_generic_plan"
STATEMENT_MILLISECONDS = 4500
LOCK_MILLISECONDS = 3000
IDLE_MILLISECONDS = 15000

_ALWAYS = (
    "default_transaction_isolation=read committed",
    f"statement_timeout={STATEMENT_MILLISECONDS}",
    f"lock_timeout={LOCK_MILLISECONDS}",
    f"idle_in_transaction_session_timeout={IDLE_MILLISECONDS}",
    # If the controller's node dies, the server releases the session's locks after a minute.
    "tcp_keepalives_idle=30",
    "tcp_keepalives_interval=10",
    "tcp_keepalives_count=3",
    "tcp_user_timeout=60000",
    "exit_on_error=off",
    "client_min_messages=warning",
    "standard_conforming_strings=on",
    "quote_all_identifiers=off",
    "array_nulls=on",
    f"plan_cache_mode={PLAN_CACHE_MODE}",  # plan prepared statements once
    "jit=off",  # with thousands of tenants, queries would be compiled on every run
)

# The admin session has the server's values for these, and decides whether anything is written. A
# write in a tenant's database is replicated with the registry's next commit, or else repeated.
_IN_TENANT_DATABASES = (
    "default_transaction_read_only=off",
    "synchronous_commit=local",
    # These decide what the literals in an extension's install script mean.
    "TimeZone=GMT",
    "DateStyle=ISO,MDY",
    "IntervalStyle=postgres",
    # With other values, a query on a large catalog could time out or exhaust the server's memory.
    "work_mem=4MB",
    "maintenance_work_mem=64MB",
    "random_page_cost=4",
    "max_parallel_workers_per_gather=0",
)

_SINCE = {140000: "idle_session_timeout=0", 170000: "transaction_timeout=0"}


def startup_options(
    server_version: int, role: str | None, *, is_tenant_database: bool, search_path: bytes | None
) -> bytes:
    """Return libpq's `options`; a server rejects settings that are newer than it is.

    The server does not convert them, so `search_path` must be in the encoding of the database.
    """
    newer = [setting for since, setting in _SINCE.items() if server_version >= since]
    switch = [] if role is None else [f"role={role}"]
    overrides = _IN_TENANT_DATABASES if is_tenant_database else ()
    path = [] if search_path is None else [b"search_path=" + search_path]
    others = [setting.encode() for setting in (*_ALWAYS, *overrides, *newer, *switch)]
    return b" ".join(b"-c " + _escaped(setting) for setting in path + others)


def _escaped(setting: bytes) -> bytes:
    """Put a backslash before whitespace and backslashes, so that a value stays one option.

    In the server's locale, any byte outside ASCII could be whitespace too.
    """
    return re.sub(rb"[\s\\\x80-\xff]", rb"\\\g<0>", setting)
