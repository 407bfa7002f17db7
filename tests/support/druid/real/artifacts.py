"""Download the jars of Druid and Kafka that the POMs in `maven` specify.

Each POM gets a directory in the user's cache. The directory is complete if it contains an identical
copy of the POM.
"""

import os
import shutil
import subprocess
import sys
from pathlib import Path

from hooks_demo.servers.programs import programs

_POMS = Path(__file__).parent / "maven"
_COPY = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies"


class NotInstalled(Exception):
    """A program or jar that the servers need is missing."""


def jars(name: str) -> Path:
    """Return the directory with a POM's jars; the name is the POM's path without its suffix.

    Raises:
        NotInstalled: they have not been downloaded for this version of the POM.
    """
    if not _complete(name):
        raise NotInstalled(f"the jars of {name} are missing; run make e2e-druid")
    return _directory(name)


def names() -> list[str]:
    """Return the names of all poms."""
    return sorted(str(pom.relative_to(_POMS).with_suffix("")) for pom in _POMS.rglob("*.xml"))


def java() -> str:
    """Return the path of Java 17, the newest that both versions of Druid support."""
    return str(programs("openjdk=17") / "java")


def resolve(name: str) -> None:
    """Download a POM's dependencies from Maven Central, unless they are cached.

    Raises:
        NotInstalled: Maven failed; the message has its output.
    """
    if _complete(name):
        return
    sys.stderr.write(f"Fetching {name} from Maven Central\n")
    target = _directory(name)
    target.parent.mkdir(parents=True, exist_ok=True)
    unfinished = target.with_name(f"{target.name}.{os.getpid()}")
    pom = _pom(name)
    options = ["-DincludeScope=runtime", f"-DoutputDirectory={unfinished}"]
    command = [_program("mvn"), "--batch-mode", "--quiet", "--file", str(pom), _COPY, *options]
    try:
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise NotInstalled(f"{name}: {done.stdout}{done.stderr}")
        shutil.copy(pom, unfinished / "pom.xml")
        shutil.rmtree(target, ignore_errors=True)
        unfinished.rename(target)
    finally:
        shutil.rmtree(unfinished, ignore_errors=True)


def _complete(name: str) -> bool:
    copy = _directory(name) / "pom.xml"
    return copy.exists() and copy.read_bytes() == _pom(name).read_bytes()


def _pom(name: str) -> Path:
    return _POMS / f"{name}.xml"


def _directory(name: str) -> Path:
    cache = os.environ.get("XDG_CACHE_HOME")  # noqa: TID251  the tests have no settings
    base = Path(cache) if cache else Path.home() / ".cache"
    return base / "database-hooks" / "druid" / name


def _program(name: str) -> str:
    found = shutil.which(name)
    if found is None:
        raise NotInstalled(f"{name} is not installed; run make e2e-druid as root")
    return found


if __name__ == "__main__":
    for each in names():
        resolve(each)
