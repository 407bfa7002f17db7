"""Creates Druid basic authentication users and grants their permissions."""

import secrets

from hooks.clients.druid.values import BasicAuth
from tests.support.druid.real.configuration import ADMIN
from tests.support.druid.real.server import DruidServer
from tests.support.server.process import until

_SECURITY = "/proxy/coordinator/druid-ext/basic-security"
_AUTHENTICATION = f"{_SECURITY}/authentication/db/passwords"
_AUTHORIZATION = f"{_SECURITY}/authorization/db/permissions"

Permission = tuple[str, str, str]
"""A resource's type, a regular expression for its name, and READ or WRITE."""

READS: Permission = ("DATASOURCE", ".*", "READ")
WRITES: Permission = ("DATASOURCE", ".*", "WRITE")
READS_EXTERNAL: Permission = ("EXTERNAL", ".*", "READ")
INGESTS = (READS, WRITES, READS_EXTERNAL)


def make_user(server: DruidServer, *permissions: Permission) -> BasicAuth:
    """Create a user with a unique name and these permissions."""
    login = BasicAuth(f"user_{secrets.token_hex(4)}", secrets.token_hex(12))
    add(server, login, *permissions)
    return login


def add(server: DruidServer, login: BasicAuth, *permissions: Permission) -> None:
    """Add a user with a role that has these permissions, and wait until it can authenticate.

    The admin already exists with all permissions, so only its password is set.
    """
    user = f"users/{login.username}"
    if login.username != ADMIN:
        server.call("POST", f"{_AUTHENTICATION}/{user}")
        server.call("POST", f"{_AUTHORIZATION}/{user}")
        server.call("POST", f"{_AUTHORIZATION}/roles/{login.username}")
        server.call("POST", f"{_AUTHORIZATION}/{user}/roles/{login.username}")
        permit(server, login, *permissions)
    set_password(server, login)


def permit(server: DruidServer, login: BasicAuth, *permissions: Permission) -> None:
    """Replace a user's permissions."""
    rules = [
        {"resource": {"type": type_, "name": name}, "action": action}
        for type_, name, action in permissions
    ]
    server.call("POST", f"{_AUTHORIZATION}/roles/{login.username}/permissions", rules)


def set_password(server: DruidServer, login: BasicAuth) -> None:
    """Set a user's password, and wait until the Router and the Broker accept it."""
    path = f"{_AUTHENTICATION}/users/{login.username}/credentials"
    server.call("POST", path, {"password": login.password})
    until(lambda: server.accepts(login))
