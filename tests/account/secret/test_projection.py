"""Projection of the credential into the Secret: name conflicts, contents and repair."""

from base64 import b64encode
from copy import deepcopy
from dataclasses import replace
from pathlib import Path

import pytest
from psycopg import OperationalError, connect
from psycopg.conninfo import make_conninfo

from hooks.account.secret.external_secret import render
from hooks.commands.onboard import reader_policy
from hooks.settings.ca_files import MAX_CA_KIB, CaCertificates
from hooks.shared import manifests
from hooks.shared.manifests import Manifest
from hooks.tenant.hooks import TenantHooks
from hooks.tenant.spec import parse
from hooks_demo.external_secrets import EXTERNAL_SECRET
from hooks_demo.external_secrets.controller import KvStore, Projector
from hooks_demo.servers.certificates import Authority
from hooks_demo.servers.postgres import Credentials
from metalocal.cluster.kinds import SECRET, ApiKind
from tests.support.accounts.controller import INSTANCES, NAMESPACE
from tests.support.accounts.environment import NOTHING, TenantEnvironment
from tests.support.builders import CONFIG, CREDENTIAL, ENDPOINT, merged, spec, tenant
from tests.support.faults import FaultInjector

# Name conflicts

KINDS = pytest.mark.parametrize("kind", [SECRET, EXTERNAL_SECRET], ids=lambda kind: kind.kind)


def create_foreign(env: TenantEnvironment, kind: ApiKind) -> Manifest:
    """Create an unmanaged object with the name that the Tenant needs."""
    manifest: Manifest = {"apiVersion": kind.api_version, "kind": kind.kind}
    manifest["metadata"] = {"name": env.target, "namespace": NAMESPACE}
    if kind == EXTERNAL_SECRET:
        manifest["spec"] = {"target": {"name": "theirs"}, "secretStoreRef": {"name": "theirs"}}
    return env.cluster.create(manifest)


@KINDS
def test_unmanaged_object_causes_conflict_before_provisioning(
    env: TenantEnvironment, kind: ApiKind
) -> None:
    theirs = create_foreign(env, kind)
    env.make_tenant()
    response = env.sync()
    assert response.children == ()
    assert env.reason() == "Conflict"
    assert env.snapshot() == NOTHING
    assert env.get(kind, env.target, NAMESPACE) == theirs
    env.cluster.delete(kind, NAMESPACE, env.target)
    env.settle()
    assert env.reason() == "Ready"


@KINDS
def test_unmanaged_object_created_mid_sync_blocks_external_secret(
    env: TenantEnvironment, kind: ApiKind
) -> None:
    theirs: list[Manifest] = []

    def appear(write: str) -> None:
        if write == "open":  # the last write
            theirs.append(create_foreign(env, kind))

    env.make_tenant()
    response = env.sync(wrap=FaultInjector(before=appear).services)
    assert response.children == ()
    assert env.reason() == "Conflict"
    assert [env.get(kind, env.target, NAMESPACE)] == theirs


# Contents


def test_external_secret_specifies_every_default() -> None:
    """A default that the API server adds would look like a change in every sync."""
    name = "shared-orders-postgresql"
    labels = {
        "app.kubernetes.io/managed-by": "database-hooks",
        "database.ddupan.top/tenant": "orders",
    }
    defaults = {
        "conversionStrategy": "Default",
        "decodingStrategy": "None",
        "metadataPolicy": "None",
    }
    at = "postgresql.example.internal:5432"
    quoted = '{{ .password | urlquery | replace "+" "%20" }}'
    escaped = r'{{ .password | replace "\\" "\\\\" | replace ":" "\\:" }}'
    assert render(spec().account, (ENDPOINT, ENDPOINT), CREDENTIAL, "openbao") == {
        "apiVersion": "external-secrets.io/v1",
        "kind": "ExternalSecret",
        "metadata": {
            "name": name,
            "namespace": "team-a",
            "labels": labels | {"velero.io/exclude-from-backup": "true"},
            "annotations": {"force-sync": "v1"},
        },
        "spec": {
            "refreshPolicy": "OnChange",
            "refreshInterval": "0s",
            "secretStoreRef": {"kind": "SecretStore", "name": "openbao"},
            "target": {
                "name": name,
                "creationPolicy": "Owner",
                "deletionPolicy": "Retain",
                "template": {
                    "engineVersion": "v2",
                    "mergePolicy": "Replace",
                    "type": "Opaque",
                    "metadata": {"labels": labels},
                    "data": {
                        "username": "{{ .username }}",
                        "password": "{{ .password }}",
                        "host": "postgresql.example.internal",
                        "port": "5432",
                        "database": "orders",
                        "sslmode": "verify-full",
                        "uri": (
                            f"postgresql://{{{{ .username }}}}:{quoted}@{at}/orders"
                            "?sslmode=verify-full"
                        ),
                        "jdbc-uri": (
                            f"jdbc:postgresql://{at}/orders?user={{{{ .username }}}}"
                            f"&password={quoted}&sslmode=verify-full"
                        ),
                        "pgpass": f"{at}:orders:{{{{ .username }}}}:{escaped}",
                    },
                },
            },
            "data": [
                {
                    "secretKey": key,
                    "remoteRef": {"key": "postgresql/team-a/orders", "property": key, **defaults},
                }
                for key in ("username", "password")
            ],
        },
    }


# The real External Secrets' output for the template above.
WRITTEN = {
    "k9/Zt+Q==": ("k9%2FZt%2BQ%3D%3D", "k9/Zt+Q=="),
    """ a b:c\\d%20&?#@[]{}'"`$<>|~^*!()_-.;, """: (
        "%20a%20b%3Ac%5Cd%2520%26%3F%23%40%5B%5D%7B%7D%27%22%60%24%3C%3E%7C~%5E%2A%21%28%29_-.%3B%2C%20",
        """ a b\\:c\\\\d%20&?#@[]{}'"`$<>|~^*!()_-.;, """,
    ),
    "{{ .username }}": ("%7B%7B%20.username%20%7D%7D", "{{ .username }}"),
    "\\:": ("%5C%3A", r"\\\:"),
}


@pytest.mark.variants("exhaustive")
@pytest.mark.parametrize("password", WRITTEN)
def test_connection_strings_work_with_manually_set_password(
    env: TenantEnvironment, authority: Authority, tmp_path: Path, password: str
) -> None:
    env.create_ready_tenant()
    env.put(username=env.name, password=password)
    env.settle()
    assert env.reason() == "Ready"
    secret = env.secret()
    quoted, escaped = WRITTEN[password]
    at = f"localhost:{env.postgres.port}"
    query = "sslmode=verify-full"
    assert {key: secret[key] for key in ("uri", "jdbc-uri", "pgpass")} == {
        "uri": f"postgresql://{env.name}:{quoted}@{at}/{env.name}?{query}",
        "jdbc-uri": (
            f"jdbc:postgresql://{at}/{env.name}?user={env.name}&password={quoted}&{query}"
        ),
        "pgpass": f"{at}:{env.name}:{env.name}:{escaped}",
    }
    passfile = tmp_path / "pgpass"
    passfile.write_text(secret["pgpass"])
    passfile.chmod(0o600)
    without = make_conninfo(
        host="localhost", port=secret["port"], user=env.name, dbname=secret["database"]
    )
    for string, given in ((secret["uri"], "/dev/null"), (without, passfile)):
        with connect(string, sslrootcert=str(authority.ca_file), passfile=str(given)) as connection:
            assert connection.info.user == env.name


def test_unprintable_password_is_reported_and_not_applied(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    before = env.owner_credentials()
    env.put(username=env.name, password="a-password\n")
    env.settle()
    assert env.status().reason == "ProvisioningFailed"
    assert env.status().message == (
        "checking role 'NAME' failed. PostgreSQL: a Tenant's password must be of printable ASCII"
        " characters. Store one without others, such as a trailing newline"
    )
    with env.session(before):
        assert env.secret()["password"] == before.password


def test_edited_secret_uri_is_not_ready_until_repaired(env: TenantEnvironment) -> None:
    env.create_ready_tenant()
    env.change_secret(uri="postgresql://localhost")
    env.sync()
    assert env.reason() == "Reconciling"
    env.settle()
    assert env.reason() == "Ready"


def test_projection_works_when_mount_name_equals_base_path(
    env: TenantEnvironment, tmp_path: Path
) -> None:
    """External Secrets strips the mount's name from a path that begins with it."""
    config = replace(CONFIG, mount="postgresql")
    env.openbao.run("secrets", "enable", "-path=postgresql", "kv-v2")
    parsed = parse(tenant(), config).account
    values = ("username=orders", "password=a-password")
    env.openbao.run("kv", "put", f"-mount={config.mount}", parsed.kv_path, *values)
    token = tmp_path / "token"
    token.write_text(env.openbao.token(reader_policy(config.mount, config.base_path)))
    store = KvStore(env.openbao.address, config.mount, token, env.openbao.ca_file)
    env.cluster.create(render(parsed, (ENDPOINT, ENDPOINT), CREDENTIAL, "openbao"))
    Projector(env.cluster, store, lambda: env.now).reconcile_all()
    secret = env.get(SECRET, parsed.secret_name, NAMESPACE)
    assert secret["data"]["password"] == b64encode(b"a-password").decode()


def test_status_reports_credential_location(env: TenantEnvironment) -> None:
    created = env.create_ready_tenant()
    assert created["status"]["credential"] == {
        "secretRef": {"name": env.target},
        "openBaoURL": f"{env.openbao.address}/v1/secret/data/{env.path}",
    }


# Changes


def test_edited_secret_is_reported_after_one_minute_and_repaired(
    env: TenantEnvironment,
) -> None:
    env.create_ready_tenant()
    before = env.snapshot()
    env.change_secret(password="anything")
    env.sync()
    assert env.reason() == "Reconciling"
    env.wait(61)
    env.sync()
    assert env.status().reason == "CredentialProjectionFailed"
    assert env.status().message == (
        "Secret shared-NAME-postgresql does not hold the current credential: waiting for a refresh"
    )
    env.project()
    env.settle()
    assert env.reason() == "Ready"
    assert env.snapshot() == before


def test_password_written_to_openbao_updates_role_and_secret(
    env: TenantEnvironment,
) -> None:
    env.create_ready_tenant()
    old = env.owner_credentials()
    new = Credentials(env.name, "written-by-hand")
    env.put(username=new.name, password=new.password)
    env.sync()
    assert env.reason() == "Reconciling"
    assert manifests.annotations(env.child())["force-sync"].startswith("v2 ")
    with env.session(new), pytest.raises(OperationalError):
        env.postgres.sql("SELECT 1", database=env.name, login=old)
    env.settle()
    assert env.reason() == "Ready"
    assert env.secret()["password"] == new.password


def test_new_external_secrets_defaults_are_kept_and_version_pin_is_removed(
    env: TenantEnvironment,
) -> None:
    env.create_ready_tenant()
    before = env.child()["spec"]
    for item in before["data"]:
        item["remoteRef"]["nullBytePolicy"] = "Ignore"
    pinned = deepcopy(before)
    pinned["data"][1]["remoteRef"]["version"] = "1"
    for found in (before, pinned):
        env.cluster.load(merged(env.child(), {"spec": found}))
        (child,) = env.sync().children
        assert child["spec"] == before
        assert env.child()["spec"] == before


def test_secret_holds_maximum_size_ca_bundle(
    env: TenantEnvironment, authority: Authority, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    certificate = authority.ca_file.read_text()
    bundle = certificate * (MAX_CA_KIB * 1024 // len(certificate))
    (tmp_path / "ca.crt").write_text(bundle)
    config = replace(env.config, authorities=CaCertificates(tmp_path / "ca.crt"))
    monkeypatch.setattr(env, "tenants", TenantHooks(config, lambda *_: None))
    env.create_ready_tenant()
    assert env.secret()["ca.crt"] == bundle


@pytest.mark.exhaustive
def test_endpoint_change_updates_secret(env: TenantEnvironment, authority: Authority) -> None:
    env.create_ready_tenant()
    password = env.secret()["password"]
    held = env.child()
    ips = ["127.0.0.1", "::1"]
    env.postgres.present(authority.issue("postgres", dns=["localhost", "db.internal"], ips=ips))
    moved = {"spec": {"endpoint": {"host": "db.internal"}}}
    env.cluster.replace(merged(env.get(INSTANCES, "shared"), moved))
    env.sync()
    assert env.reason() == "Ready"
    assert env.child() == held
    env.sync_instance()
    env.settle()
    assert env.reason() == "Ready"
    secret = env.secret()
    assert secret["host"] == "db.internal"
    assert secret["password"] == password
    assert secret["pgpass"].startswith(f"db.internal:{env.postgres.port}:{env.name}:")
