"""Role settings, as an application's session sees them."""

from hooks.account.options.setting_warnings import setting_warnings
from hooks.core.options import PREFIX
from tests.support.accounts.environment import major_version


def shown(account, *names, credentials=None):
    """Return the values that a new session with the Secret's credentials starts with."""
    columns = ", ".join(f"current_setting('{name}')" for name in names)
    with account.env.session(credentials or account.credentials()) as session:
        return session.execute(f"SELECT {columns}").fetchone()


def stored(account, role=""):
    """Return the entries of pg_db_role_setting for a role in the Tenant's database."""
    query = """
        SELECT unnest(setconfig) FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase
        WHERE pg_get_userbyid(setrole) = %s AND datname = %s
    """
    return set(account.env.query_column(query, role or account.role, account.env.name))


def warning(account):
    """Return the warning of an account that must be Ready."""
    assert account.condition("Ready").reason == "Ready", account.condition("Ready")
    return account.condition("Warning").message


def other_warnings(account):
    """Return what the warning has besides the one that `most_hostile` causes."""
    (expected,) = setting_warnings({"DateStyle": ("German, DMY",)})
    assert expected in warning(account)
    return warning(account).replace(f"annotation {PREFIX}role-settings: {expected}", "") or None


def assert_idle(account):
    """Assert that a sync takes no transaction ID, which any write or row lock would."""
    env = account.env
    query = "SELECT txid_snapshot_xmax(txid_current_snapshot())"
    before = env.query_column(query)
    env.effects.clear()
    first, second = (env.sync(account.name, kind=account.kind) for _ in range(2))
    assert first == second
    assert env.effects == []
    assert env.query_column(query) == before


def most_hostile(env):
    """Return an annotation with the most disruptive value of each parameter of the server."""
    since = {"idle_session_timeout": 14, "transaction_timeout": 17}
    timeouts = ("statement_timeout", "lock_timeout", "idle_in_transaction_session_timeout", *since)
    available = [name for name in timeouts if major_version(env) >= since.get(name, 0)]
    return "".join(f"{name}: 100ms\n" for name in available) + (
        "search_path: trap, pg_temp, pg_catalog\n"
        "TimeZone: Pacific/Kiritimati\n"
        "DateStyle: German, DMY\n"
        "IntervalStyle: sql_standard\n"
        "default_transaction_isolation: serializable\n"
        "default_transaction_read_only: on\n"
        "synchronous_commit: remote_apply\n"
        "work_mem: 64kB\n"
        "maintenance_work_mem: 1MB\n"
        "random_page_cost: 9999999999\n"
        "jit: on\n"
        "plan_cache_mode: force_custom_plan\n"
        "max_parallel_workers_per_gather: 1024\n"
    )
