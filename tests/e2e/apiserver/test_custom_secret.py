"""Custom Secrets on a real API server, and on the real External Secrets if one is given."""

import json

import psycopg
from psycopg.conninfo import conninfo_to_dict

from hooks.core.options import PREFIX
from hooks.shared import manifests
from hooks_demo.servers.openbao import MOUNT
from tests.support.accounts.secret_templates import (
    assert_files_parse,
    documented_annotations,
    documented_files,
    random_texts,
)
from tests.support.cluster.installation import NAMESPACE
from tests.support.cluster.tenants import create_ready_tenant, tenant
from tests.support.cluster.third_party import BASE_PATH
from tests.support.docs.pages import commands
from tests.support.server.process import until

PASSWORD = "".join(map(chr, range(ord(" "), ord("~") + 1))) + "{{ .username }}$(host)"
DOUBLED_QUOTES = PASSWORD.replace('"', '""')


def example_with(texts):
    """Return the documented annotations, with these texts as further entries."""
    annotations = documented_annotations()
    keys = {key: text.replace("$(", "$$(") + "{$(username)}" for key, text in texts.items()}
    keys |= {"json": '{"p": $(password:json)}', "libpq": "password=$(password:libpq) port=1"}
    for part, entries in (("annotations", texts), ("keys", keys)):
        lines = (
            f"\n{key}: {json.dumps(text, ensure_ascii=False)}" for key, text in entries.items()
        )
        annotations[f"{PREFIX}secret-{part}"] += "".join(lines)
    return annotations


def test_entries_are_escaped_never_evaluated_and_removed(shared):
    name = manifests.name(create_ready_tenant(shared))
    installed = shared.installation
    target = f"shared-{name}-postgresql"
    standard = shared.secret("team-a", target).keys()
    texts = {f"text{n}": text for n, text in enumerate(["{{ . }}", "{", *random_texts(40)])}
    annotations = example_with(texts)
    kv = installed.openbao.client(installed.openbao.root_token).secrets.kv.v2
    kv.create_or_update_secret(
        f"{BASE_PATH}/team-a/{name}", {"username": name, "password": PASSWORD}, mount_point=MOUNT
    )
    annotate = ("annotate", "pgtenant", name, "-n", "team-a")

    shared.administrator.kubectl(*annotate, *map("=".join, annotations.items()))
    until(lambda: "connection" in shared.secret("team-a", target))
    shared.await_ready("pgtenant", name, "team-a")
    secret = shared.secret("team-a", target)
    found = shared.get("secret", target, "team-a")
    assert {key: secret[key] for key in texts} == {k: f"{v}{{{name}}}" for k, v in texts.items()}
    assert texts.items() <= manifests.annotations(found).items()
    assert found["metadata"]["labels"]["app.kubernetes.io/part-of"] == "shop"
    assert json.loads(secret["json"]) == {"p": PASSWORD}
    assert conninfo_to_dict(secret["libpq"]) == {"password": PASSWORD, "port": "1"}
    assert secret["ConnectionStrings__Default"].endswith(f'="{DOUBLED_QUOTES}";SSL Mode=VerifyFull')
    for key in ("connection", "GF_DATABASE_URL"):
        with psycopg.connect(
            secret[key], sslrootcert=str(installed.postgres.ca_file)
        ) as connection:
            assert connection.execute("SELECT current_user").fetchone() == (name,)

    shared.administrator.kubectl(*annotate, *(f"{key}-" for key in annotations))
    until(lambda: shared.secret("team-a", target).keys() == standard)
    found = shared.get("secret", target, "team-a")
    assert "app.kubernetes.io/part-of" not in found["metadata"]["labels"]
    assert not texts.keys() & manifests.annotations(found).keys()


def test_documented_commands_remove_what_external_secrets_keeps(shared):
    """The ExternalSecret's name is long enough for the fault of the releases before 3.0.0."""
    admin = shared.administrator
    wanted = tenant()
    wanted["metadata"] |= {"name": "inventory2", "annotations": documented_annotations()}
    admin.apply(wanted)
    shared.await_ready("pgtenant", "inventory2", "team-a")
    before = shared.get("secret", "shared-inventory2-postgresql", "team-a")
    removals = (f"{PREFIX}secret-labels-", f"{PREFIX}secret-annotations-")
    admin.kubectl("annotate", "pgtenant", "inventory2", "-n", "team-a", *removals)

    (block,) = commands("Remove a label or an annotation")
    shared.follow(block.replace("orders", "inventory2"))
    admin.kubectl("hooks", "sync", "pgtenant/inventory2", "-n", "team-a")
    after = shared.get("secret", "shared-inventory2-postgresql", "team-a")

    assert "reloader.stakater.com/match" in manifests.annotations(before)
    assert "reloader.stakater.com/match" not in manifests.annotations(after)
    assert "app.kubernetes.io/part-of" not in after["metadata"]["labels"]


def test_documented_files_parse_with_the_ca_and_any_password(shared):
    name = manifests.name(create_ready_tenant(shared))
    openbao = shared.installation.openbao
    target = f"shared-{name}-postgresql"
    openbao.client(openbao.root_token).secrets.kv.v2.create_or_update_secret(
        f"{BASE_PATH}/team-a/{name}", {"username": name, "password": PASSWORD}, mount_point=MOUNT
    )
    keys = f"{PREFIX}secret-keys={documented_files()}"

    shared.administrator.kubectl("annotate", "pgtenant", name, "-n", "team-a", keys)
    until(lambda: "database.json" in shared.secret("team-a", target))

    secret = shared.secret("team-a", target)
    assert secret["password"] == PASSWORD
    assert_files_parse(secret)


def test_ca_placeholder_follows_the_controllers_ca(shared):
    name = manifests.name(create_ready_tenant(shared))
    admin = shared.administrator
    target = f"shared-{name}-postgresql"
    keys = f"{PREFIX}secret-keys=root.crt: $(ca.crt)"
    ca = shared.installation.postgres.ca_file.read_text()
    admin.kubectl("annotate", "pgtenant", name, "-n", "team-a", keys)
    until(lambda: shared.secret("team-a", target).get("root.crt") == ca)

    deployment = admin.get("deployment", NAMESPACE, "-n", NAMESPACE)
    (container,) = deployment["spec"]["template"]["spec"]["containers"]
    variables = [each for each in container["env"] if each["name"] != "POSTGRES_CA_FILE"]

    def configure(ssl_mode, container):
        shared.pod.update(container)
        patch = json.dumps({"spec": {"endpoint": {"sslMode": ssl_mode}}})
        admin.kubectl("patch", "pginstance", "shared", "--type=merge", "-p", patch)
        shared.await_ready("pginstance", "shared")

    try:
        configure("require", container | {"env": variables})
        until(lambda: shared.secret("team-a", target).get("root.crt") == "")
        assert "ca.crt" not in shared.secret("team-a", target)
        shared.await_ready("pgtenant", name, "team-a")
    finally:
        configure("verify-full", container)
    until(lambda: shared.secret("team-a", target).get("root.crt") == ca)
    shared.await_ready("pgtenant", name, "team-a")
