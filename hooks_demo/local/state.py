"""Read what a hook left on the servers, as lines that are the same in every run."""

import hashlib
import json
from collections.abc import Iterator

from hooks_demo.druid.server import DruidServer
from hooks_demo.local.servers import FIRST_USER_OID, credential_paths
from hooks_demo.servers.openbao import MOUNT, OpenBaoServer
from hooks_demo.servers.postgres import PostgresServer

_GRANTEE = "CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE pg_get_userbyid(a.grantee)::text END"
_PRIVILEGES = """
    string_agg(a.privilege_type || CASE WHEN a.is_grantable THEN '*' ELSE '' END, ', '
        ORDER BY a.privilege_type)
"""

# The admin role's memberships, and the initial privileges on schemas, depend on the server version.
_SERVER = f"""
    SELECT format('role %%s: %%s', rolname, concat_ws(', ',
        CASE WHEN rolcanlogin THEN 'LOGIN' ELSE 'NOLOGIN' END,
        CASE WHEN rolsuper THEN 'SUPERUSER' END, CASE WHEN rolcreatedb THEN 'CREATEDB' END,
        CASE WHEN rolcreaterole THEN 'CREATEROLE' END,
        CASE WHEN rolreplication THEN 'REPLICATION' END,
        CASE WHEN rolbypassrls THEN 'BYPASSRLS' END,
        'CONNECTION LIMIT ' || nullif(rolconnlimit, -1),
        (SELECT 'member of ' || string_agg(DISTINCT pg_get_userbyid(roleid)::text, ' and ')
            FROM pg_auth_members WHERE member = r.oid)))
    FROM pg_roles r WHERE oid >= {FIRST_USER_OID} AND rolname <> %s
    UNION ALL SELECT format('database %%s: owner %%s%%s', datname, pg_get_userbyid(datdba),
        CASE WHEN NOT datallowconn THEN ', no connections' END)
    FROM pg_database WHERE oid >= {FIRST_USER_OID}
    UNION ALL SELECT format('database %%s: %%s to %%s', datname, {_PRIVILEGES}, {_GRANTEE})
    FROM pg_database d, aclexplode(coalesce(datacl, acldefault('d', datdba))) a
    WHERE d.oid >= {FIRST_USER_OID} AND a.grantee <> datdba GROUP BY datname, a.grantee
"""  # noqa: S608  constants

_IN_DATABASE = f"""
    SELECT 'extension ' || extname FROM pg_extension WHERE oid >= {FIRST_USER_OID}
    UNION ALL SELECT format('%s on schema %s to %s', {_PRIVILEGES}, nspname, {_GRANTEE})
    FROM pg_namespace, aclexplode(nspacl) a
    WHERE a.grantee >= {FIRST_USER_OID} AND a.grantee <> nspowner GROUP BY nspname, a.grantee
    UNION ALL SELECT format('%s on new %s of %s%s to %s', {_PRIVILEGES},
        CASE defaclobjtype WHEN 'r' THEN 'tables' WHEN 'S' THEN 'sequences'
            WHEN 'f' THEN 'functions' WHEN 'n' THEN 'schemas' ELSE 'types' END,
        pg_get_userbyid(defaclrole), ' in schema ' || nullif(defaclnamespace, 0)::regnamespace,
        {_GRANTEE})
    FROM pg_default_acl, aclexplode(defaclacl) a
    WHERE a.grantee <> defaclrole GROUP BY defaclrole, defaclnamespace, defaclobjtype, a.grantee
    UNION ALL SELECT format('%s on %s to %s', {_PRIVILEGES}, c.oid::regclass, {_GRANTEE})
    FROM pg_class c, aclexplode(relacl) a
    WHERE a.grantee >= {FIRST_USER_OID} AND a.grantee <> relowner GROUP BY c.oid, a.grantee
"""  # noqa: S608  constants

_DATABASES = f"""
    SELECT datname FROM pg_database
    WHERE datallowconn AND (oid >= {FIRST_USER_OID} OR datname = current_database())
"""  # noqa: S608  a constant
_HAS_REGISTRY = "SELECT 1 WHERE to_regclass('tenant_registry.login') IS NOT NULL"
_REGISTRY = """
    SELECT format('registry row of Tenant %s/%s: %s', namespace, name, state)
    FROM tenant_registry.tenant
    UNION ALL SELECT format('registry row of login %s/%s: %s', namespace, name, state)
    FROM tenant_registry.login
"""


def of_postgres(server: PostgresServer) -> list[str]:
    """Return the roles, databases, privileges, extensions and registry rows."""
    lines = [str(line) for (line,) in server.sql(_SERVER, [server.admin.name])]
    for name in (str(name) for (name,) in server.sql(_DATABASES)):
        lines += [f"database {name}: {line}" for (line,) in server.sql(_IN_DATABASE, database=name)]
        if server.sql(_HAS_REGISTRY, database=name):
            lines += ["registry", *(str(line) for (line,) in server.sql(_REGISTRY, database=name))]
    return sorted(lines)


def of_openbao(server: OpenBaoServer) -> list[str]:
    """Return each path, with its current version and that version's keys."""
    lines = []
    store = server.client(server.root_token).secrets.kv.v2
    for path in credential_paths(server):
        version = store.read_secret_metadata(path, mount_point=MOUNT)["data"]["current_version"]
        found = version and store.read_secret_version(
            path, mount_point=MOUNT, raise_on_deleted_version=False
        )
        keys = sorted(found["data"]["data"] or ()) if found else []
        lines.append(f"{path}: version {version} with {', '.join(keys) or 'no keys'}")
    return sorted(lines)


def of_druid(druid: DruidServer) -> list[str]:
    """Return the writes that Druid received, in order, and its resulting state."""
    return [
        *(f"received {each}" for each in druid.seen if not each.startswith("GET ")),
        *sorted(_druid_contents(druid)),
    ]


def _druid_contents(druid: DruidServer) -> Iterator[str]:
    for each in druid.submissions:
        yield f"accepted {each.endpoint} {each.id}: spec {_digest(each.document)}"
    for task in druid.tasks.values():
        yield f"task {task.id}: {task.state}"
    for supervisor in druid.supervisors.values():
        yield f"supervisor {supervisor.id}: {'suspended' if supervisor.suspended else 'running'}"
    for datasource, rules in druid.coordinator.rules.items():
        yield f"rules of {datasource}: {json.dumps(rules, sort_keys=True)}"
    for datasource, config in druid.coordinator.compaction.items():
        yield f"compaction of {datasource}: {json.dumps(config, sort_keys=True)}"


def _digest(document: object) -> str:
    text = json.dumps(document, sort_keys=True, default=str)
    return hashlib.sha256(text.encode()).hexdigest()[:12]
