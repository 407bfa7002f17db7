"""The command lines that are measured."""

from dataclasses import dataclass
from typing import Literal

UNMEASURED = {
    "hooks serve": "python -m bench measures it",
    "hooks batch": "the plugin's commands for several objects run it",
    "hooks run-init-sql": "it needs the Pod of a PostgresCluster",
}


@dataclass(frozen=True, slots=True)
class Case:
    """A command line.

    Attributes:
        line: it can have TENANT, TENANTS, NAMESPACES, and the paths REQUEST, FINALIZE, CALLS,
            MANIFESTS, ARCHIVE and NEW.
        codes: the exit codes that it may have.
        needs: the state that must be arranged before each run.
    """

    line: str
    codes: tuple[int, ...] = (0,)
    needs: Literal["", "empty database", "recreated objects", "paused", "resumed"] = ""


CASES = (
    Case("hooks why pgtenant/TENANT -n team-a"),
    Case("hooks list"),
    Case("hooks adopt pginstance/shared"),
    Case("hooks onboard team-a"),
    Case("hooks self-check"),
    Case("hooks paused"),
    Case("hooks make-secrets database-hooks"),
    Case("hooks manifests NEW"),
    Case("hooks sync tenant REQUEST"),
    Case("hooks customize tenant REQUEST"),
    Case("hooks finalize tenant --local FINALIZE"),
    Case("hooks test CALLS"),
    Case("hooks demo --once MANIFESTS"),
    Case("kubectl hooks help"),
    Case("kubectl hooks version"),
    Case("kubectl hooks why -A"),
    Case("kubectl hooks why pgtenant TENANTS -n team-a"),
    Case("kubectl hooks list"),
    Case("kubectl hooks onboard ns NAMESPACES"),
    Case("kubectl hooks check", codes=(0, 1)),  # the cluster has no node
    Case("kubectl hooks sync --all -n team-a --timeout=10m"),
    Case("kubectl hooks adopt -l app=bench -n team-a"),
    Case("kubectl hooks psql pgtenant/TENANT -n team-a -- -l"),
    Case("kubectl hooks dump pgtenant/TENANT -n team-a -f NEW"),
    Case("kubectl hooks restore pgtenant/copy -n team-b -f ARCHIVE", needs="empty database"),
    Case("kubectl hooks pause", needs="resumed"),
    Case("kubectl hooks resume", needs="paused"),
    Case("kubectl hooks adopt -n team-a --apply=retained --timeout=10m", needs="recreated objects"),
)
