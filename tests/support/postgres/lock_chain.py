"""An idle transaction that blocks a migration, behind which a query waits."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from typing import NamedTuple

from tests.support.server.process import until


class Chain(NamedTuple):
    """The pids of the three sessions."""

    report: int
    migrate: int
    web: int


@contextmanager
def lock_chain(env, holder):
    """Yield while `holder` blocks two sessions of the owner, which are named as in Chain."""
    owner = env.owner_credentials()
    env.as_owner("CREATE TABLE public.busy (classified int)")
    with ExitStack() as stack, ThreadPoolExecutor() as pool:
        sessions = [stack.enter_context(env.session(each)) for each in (holder, owner, owner)]
        for name, session in zip(Chain._fields, sessions, strict=True):
            session.execute("SELECT set_config('application_name', %s, false)", [name])
        report, migrate, web = sessions
        chain = Chain(*(each.info.backend_pid for each in sessions))
        report.execute("BEGIN; SELECT classified FROM public.busy")
        try:
            pool.submit(migrate.execute, "ALTER TABLE public.busy ADD more int")
            until(lambda: is_waiting(env, chain.migrate))
            pool.submit(web.execute, "SELECT classified FROM public.busy")
            until(lambda: is_waiting(env, chain.web))
            yield chain
        finally:
            report.execute("ROLLBACK")


def is_waiting(env, pid):
    return bool(env.query_column("SELECT 1 FROM pg_locks WHERE NOT granted AND pid = %s", pid))
