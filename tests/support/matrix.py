"""The pytest option --matrix, which runs tests on the servers that their `matrix` marker names.

Without the option, a marked test runs once: on the pinned PostgreSQL, the Druid simulator or the
in-memory cluster. With it, the fixtures that the test uses determine its servers:

- PostgreSQL: each major version from `since` to below `before`. A client test runs with each kind
  of admin role, unless `admin` names one. CI runs only the oldest supported version and the
  newest of that range; the others have the tier `release`.
- Druid: each real release in `druid`, or all of them.
- metalocal's `cluster` and `stage`: a real API server.

The marker `custom` takes the same versions, and runs the test on them with logins of access Custom.
"""

import pytest

from tests.support.postgres_versions import OLDEST, RELEASES

pytest.register_assert_rewrite(*(f"tests.support.{p}" for p in ("accounts", "druid", "postgres")))

DRUID = ("33.0.0", "27.0.0")
ADMINS = ("createrole", "superuser")
_MARKERS = ("matrix", "custom")


def pytest_addoption(parser):
    parser.addoption("--matrix", action="store_true", help="run marked tests on each real server")
    parser.addoption(
        "--server-version", type=int, help="with --matrix, run only the cases for this PostgreSQL"
    )


def pytest_generate_tests(metafunc):
    markers = [each for each in metafunc.definition.iter_markers() if each.name in _MARKERS]
    if not (markers and metafunc.config.getoption("matrix")):
        return
    wanted = {key: value for marker in reversed(markers) for key, value in marker.kwargs.items()}
    versions = [v for v in RELEASES if wanted.get("since", 0) <= v < wanted.get("before", 99)]
    on_each_change = {*DRUID, OLDEST, versions[-1]}
    for fixture, values in ("version", versions), ("druid_release", wanted.get("druid", DRUID)):
        if fixture in metafunc.fixturenames:
            cases = [_server(each, is_for_release=each not in on_each_change) for each in values]
            metafunc.parametrize(fixture, cases, indirect=True, scope="session")
    if "admin_kind" in metafunc.fixturenames:
        admins = [wanted["admin"]] if "admin" in wanted else ADMINS
        metafunc.parametrize("admin_kind", admins, indirect=True)


def _server(version, *, is_for_release):
    group = pytest.mark.xdist_group(str(version))  # with --dist loadgroup, one worker starts it
    return pytest.param(version, marks=[group, pytest.mark.release] if is_for_release else group)


def _versions_of(item):
    """Return the versions of a case: its `version`, or the pair `versions` of an upgrade."""
    parameters = item.callspec.params if hasattr(item, "callspec") else {}
    return parameters.get("versions", [parameters.get("version")])


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_collection_modifyitems(config, items):
    """Keep the tests of a server together, and otherwise those of a module.

    Within a module, pytest's order stays: it sets up each parameter of a shared fixture once.
    """
    if not config.getoption("matrix"):
        return (yield)
    if version := config.getoption("server_version"):
        others = [item for item in items if version not in _versions_of(item)]
        config.hook.pytest_deselected(items=others)
        items[:] = [item for item in items if version in _versions_of(item)]
    modules = {item.path: index for index, item in enumerate(items)}
    groups = {item: item.get_closest_marker("xdist_group") for item in items}
    for item in items:
        if groups[item] is None:
            item.add_marker(pytest.mark.xdist_group(item.path.stem))
    result = yield
    items.sort(key=lambda item: (groups[item].args if groups[item] else (), modules[item.path]))
    return result
