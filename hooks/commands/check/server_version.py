"""Check that the release of each Instance's server has the fixes that keep its teams apart."""

import re
from dataclasses import replace

from hooks.clients import INSTANCES, Services
from hooks.commands.check.results import SERVER_VERSION, Result, not_checked, passed
from hooks.core.conditions import READY
from hooks.core.errors import EffectError
from hooks.shared import manifests
from hooks.shared.manifests import Manifest

FIXED_RELEASES = {14: 25, 15: 20, 16: 16, 17: 12, 18: 7, 19: 0}
"""The first minor release of each major version in which an owner cannot become the superuser."""

_RELEASE = re.compile(r"(?P<major>\d+)(?:\.(?P<minor>\d+))?")
"""Matches `17.12`, and the `19` of `19beta1`, which has the same server_version_num as 19.0."""
_PAGE = "see docs/operate/security.md#postgresql"


def check(services: Services) -> list[Result]:
    """Check the version in each Instance's status."""
    try:
        names = sorted(map(manifests.name, services.kubernetes.list(INSTANCES)))
        instances = [services.kubernetes.get(INSTANCES, name) for name in names]
    except EffectError as error:
        return not_checked(error, SERVER_VERSION)
    return [replace(of_instance(each), subject=manifests.name(each)) for each in instances if each]


def of_instance(instance: Manifest) -> Result:
    """Evaluate a status. Unless it is Ready, its version can be that of a replaced server."""
    version = manifests.status(instance).get("postgresqlVersion")
    is_ready = manifests.condition(instance, READY).get("status") == "True"
    result = of_version(version) if version else None
    if result and (is_ready or result.state == "warning"):
        return result
    return Result(SERVER_VERSION, "not checked", "the Instance is not Ready")


def of_version(version: str) -> Result:
    """Evaluate a version as the server reports it."""
    release = _RELEASE.match(version)
    if release is None or int(release["major"]) > max(FIXED_RELEASES):
        unknown = f"this release of database-hooks does not know PostgreSQL {version}"
        return Result(SERVER_VERSION, "not checked", unknown)
    major = int(release["major"])
    fixed = FIXED_RELEASES.get(major)
    problem = f"PostgreSQL {version} lacks fixes that keep a team from becoming the superuser"
    if fixed is None:
        fix = f"no release of PostgreSQL {major} has them, so upgrade to a later major version"
    elif release["minor"] is None:
        problem = f"PostgreSQL {version} is a prerelease, which gets no security fixes"
        fix = f"install {major}.{fixed} or later"
    elif int(release["minor"]) < fixed:
        fix = f"install {major}.{fixed} or later, unless your provider has patched this build"
    else:
        return passed(SERVER_VERSION, f"PostgreSQL {version}")
    return Result(SERVER_VERSION, "warning", problem, (fix, _PAGE))
