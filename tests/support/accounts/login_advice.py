"""Problems of a PostgreSQLLogin, each with the remediation that its message advises."""

from collections.abc import Callable

from hooks_demo.servers.openbao import MOUNT
from metalocal.cluster.kinds import SECRET
from tests.support.accounts.adoption import adopt
from tests.support.accounts.controller import LOGINS, NAMESPACE
from tests.support.accounts.environment import TenantEnvironment
from tests.support.docs.advice import follow


def open_schema(env: TenantEnvironment) -> None:
    for statement in (
        "ALTER SCHEMA public OWNER TO postgres",
        "GRANT CREATE ON SCHEMA public TO PUBLIC",
    ):
        env.as_superuser(statement, database=env.name)
    env.make_login()


def close_schema(env: TenantEnvironment) -> None:
    env.settle_login()
    message = env.status_of("reader").message
    follow(env.postgres, message)


def lose_owners_password(env: TenantEnvironment) -> None:
    env.kv.delete_latest_version_of_secret(env.path, mount_point=MOUNT)
    env.cluster.delete(SECRET, NAMESPACE, env.target)  # its password would do too
    env.make_login()


def restore_owners_password(env: TenantEnvironment) -> None:
    env.kv.undelete_secret_versions(env.path, versions=[1], mount_point=MOUNT)


def drop_role(env: TenantEnvironment) -> None:
    env.create_ready_login()
    env.as_superuser(f'DROP OWNED BY "{env.name}_reader"', database=env.name)
    env.as_superuser(f'REVOKE ALL ON DATABASE {{me}} FROM "{env.name}_reader"')
    env.as_superuser(f'DROP ROLE "{env.name}_reader"')


def create_again(env: TenantEnvironment) -> None:
    env.delete_login()
    env.make_login()


def another_instance(env: TenantEnvironment) -> None:
    env.create_ready_login()
    env.as_superuser("UPDATE tenant_registry.login SET instance_name = 'elsewhere'")


def same_role(env: TenantEnvironment) -> None:
    env.create_ready_login("worker")
    env.make_login(loginRole=f"{env.name}_worker")


def other_role(env: TenantEnvironment) -> None:
    env.edit_login("reader", loginRole=f"{env.name}_another")


def recreate_without_finalizing(env: TenantEnvironment) -> None:
    env.remove(LOGINS, env.create_ready_login())
    env.make_login()


def adopt_role(env: TenantEnvironment) -> None:
    env.settle_login()
    steps = env.status_of("reader").message.partition(" --apply ")[2]
    adoption = adopt(env, "--apply", steps)
    assert adoption.code == 0


Step = Callable[[TenantEnvironment], None]
CASES: dict[str, tuple[Step, Step]] = {
    "PUBLIC can create objects in schema": (open_schema, close_schema),
    "the password of the Tenant's own role is not at": (
        lose_owners_password,
        restore_owners_password,
    ),
    "was dropped. If you can, restore it. To recreate it": (drop_role, adopt_role),
    "the Tenant is on another one now": (another_instance, create_again),
    "is registered for a previous PostgreSQLLogin of this name": (
        recreate_without_finalizing,
        adopt_role,
    ),
    "choose another spec.loginRole": (same_role, other_role),
}
