"""Credentials in every position documented as masked are kept out of recordings."""

import base64
import json
from datetime import UTC, datetime

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from metalocal.masking import Masker
from metalocal.recording import Recorder, Recording

NOW = datetime(2026, 5, 4, tzinfo=UTC)
MARKER = "m4rk3r"
KEYS = ("password", "sasl.jaas.config", "secretAccessKey", "accessKeyId", "ssl.key.password")
KEYS += ("sessionToken", "sharedAccessStorageKey", "PASSPHRASE", "credentials", "api_key")

values = st.text(st.characters(min_codepoint=32, codec="utf-8"), max_size=6).map(
    lambda text: f"{MARKER}{text}{MARKER}"
)
members = st.builds(
    lambda key, value, nest: {key: nest(value)},
    st.sampled_from(KEYS),
    values,
    st.sampled_from([str, lambda value: [value], lambda value: {"type": "plain", "value": value}]),
)
statements = st.one_of(
    values.map(lambda value: "CREATE ROLE a PASSWORD '{}';".format(value.replace("'", "''"))),
    st.sampled_from(
        [
            f"alter role a with encrypted password\r\n  E'{MARKER}\\'{MARKER}'",
            f"ALTER ROLE a PASSWORD $x${MARKER}'\n{MARKER}$x$",
            f"EXECUTE 'ALTER ROLE a PASSWORD ''{MARKER}'''",
            f"CONNECTION 'host=db password={MARKER}'",
            f"jdbc:mysql://db/x?user=a&password={MARKER}&ssl=true",
            f"type: kafka\n  sasl.jaas.config: Module required x={MARKER}",
        ]
    ),
)
urls = st.sampled_from(
    [
        f"https://{MARKER}@example.com/a",
        f"https://{MARKER}:@example.com/a",
        f"amqp://me:p@{MARKER}@example.com:5672/a",
        f"s3a://me:a/{MARKER}+b@bucket/a",
        f"https://a:b@one.example.com,https://c:{MARKER}@two.example.com",
        f"https://example.com/a?X-Amz-Date=1&X-Amz-Signature={MARKER}",
        f"https://example.com/a?sv=1&sig={MARKER}#b",
        f"https://example.com/a?auth[token]=a;{MARKER}://{MARKER}&b=c",
        f"https://example.com/a?next=https://example.com/b#access_token={MARKER}",
        f"https://me:pw@example.com/a?token=a@{MARKER}",
        f"COPY a FROM PROGRAM 'curl https://example.com/?access_token={MARKER}'",
    ]
)
PEM = f"-----BEGIN EC PRIVATE KEY-----\n{MARKER}\nab/{MARKER}\n-----END EC PRIVATE KEY-----\n"
keys = st.sampled_from(
    [PEM, PEM.partition("-----END")[0], PEM.replace("KEY", "KEY BLOCK").replace("EC", "PGP")]
)
documents = st.recursive(
    members | statements | urls | keys,
    lambda inner: st.one_of(
        inner.map(lambda each: {"ioConfig": [each, "other"]}),
        inner.map(lambda each: json.dumps({"spec": each})),
        inner.map(lambda each: json.dumps({"spec": each}, indent=1, ensure_ascii=False)[:-2]),
        members.map(lambda each: "FROM EXTERN('{}')".format(json.dumps(each).replace("'", "''"))),
    ),
    max_leaves=4,
)


def request_with(spec):
    return {"parent": {"kind": "Thing", "metadata": {"name": "t"}, "spec": {"of": spec}}}


def recorded(spec, response=None):
    return Recording.of("/sync", request_with(spec), 200, json.dumps(response).encode(), now=NOW)


@settings(max_examples=300, derandomize=True, deadline=None, database=None)
@given(documents)
def test_marker_in_a_credential_position_is_not_recorded(document):
    recording = recorded(document, {"status": {"copy": document}})
    assert MARKER not in recording.text()
    assert recording.review()[0].startswith("masked parent.spec.of")


@pytest.mark.exhaustive
@settings(max_examples=300, derandomize=True, deadline=None, database=None)
@given(documents)
def test_masking_is_idempotent(document):
    once = Masker().masked(document)
    assert Masker().masked(once) == once


@pytest.mark.parametrize(
    "spec",
    [
        '{ "maxRows" : 1.50,\n "password": {"type": "environment", "variable": "PW"} }',
        {"credential": {"secretName": "orders"}, "auth": {"passwordKey": "pw"}},
        {"data": [{"secretKey": "username", "remoteRef": {"key": "a/b"}}]},
        {"secret": {"secretName": "tls", "items": [{"key": "ca.crt", "path": "ca"}]}},
        "postgresql://{{ .username }}:{{ .password }}@db:5432/a?sslmode=require&password={{ .a }}",
        ["ssh://git@example.com:22/a@b", "https://example.com:8443/a@b?page=2", "http://[::1]/@a"],
        {"config": {"mode": "fast"}, "headers": {"X-Team": "shop"}},
        base64.b64encode(PEM.replace("EC PRIVATE KEY", "CERTIFICATE").encode()).decode(),
        "user=a&password={{ .password | urlquery }}",
        "PGPASSWORD: $(password)\ndsn: password=$(password:libpq)\n",
        "SET password_encryption = 'scram-sha-256'; ALTER ROLE a PASSWORD NULL",
    ],
)
def test_references_templates_and_layout_are_kept(spec):
    assert recorded(spec).request == request_with(spec)


@pytest.mark.parametrize(
    ("template", "secret"),
    [
        ("PASSWORD'%s' LOGIN", "a''b"),
        ("PASSWORD U&'%s' LOGIN", r"a\0062"),
        ("PASSWORD E'%s' LOGIN", r"a''b\'c"),
        ("PASSWORD ''%s'' LOGIN", "a"),
        ("PASSWORD ''%s'' LOGIN", "a b"),
        ("PASSWORD '%s'", "***ab"),
        ('{"userNameAndPassword": "%s"}', "a:b"),
        ('{"apiVersion":"v1","kind":"Thing","spec":{"token":"%s"}}', "ab"),
        ("https://%s@example.com", "ab"),
        ("amqp://me:%s@example.com", "a?sig=b&c"),
        ("PASSWORD $$%s$$ LOGIN", "a\nb"),
        ("PASSWORD $tag$%s", "a$$b"),
        ("password  =  '%s' user=me", "a b"),
        ('required password="%s";', "a b"),
        ("password  =  %s user=me", "ab"),
        ("a=b\ntoken=%s\r\n", "c"),
        ("a:\n  - api-key: %s\n", "b c"),
        ("a=b\n\tapi.key \t= \t%s\n", "b c"),
        ("http://%s@example.com", "ab"),
        ("jdbc:sqlserver://db;pwd=%s;user=me", "a&b;c"),
        ("https://example.com/#code=%s", "ab"),
        ("https://example.com/?sig=%s&page=2", r"a'-\\b;c=d"),
        ("https://example.com/?sig=%s", "$ab"),
        ("curl 'https://example.com/?sig=%s' -s", "a''-b'c"),
        ("-----BEGIN PRIVATE KEY-----%s-----END PRIVATE KEY-----", r"\r\na\/b\\nc"),
        ("'-----BEGIN ED25519 PRIVATE KEY-----%s', 1", "\nab"),
        ("-----BEGIN PGP PRIVATE KEY BLOCK-----%s", "\nab"),
    ],
)
def test_whole_credential_in_a_text_is_masked_and_the_rest_is_kept(template, secret):
    assert Masker().masked(template % secret) == template % "***"


@pytest.mark.parametrize(
    "name", ["auth", "code", "JWT", "app_key", "db.pass", "_pwd", "sig", "X-Signature", "myToken"]
)
def test_parameter_that_is_named_like_a_credential_is_masked(name):
    url = f"https://example.com/?keys=a&{name}="
    assert Masker().masked(url + MARKER) == url + "***"


def test_password_that_equals_a_name_is_masked_only_as_a_password():
    recording = recorded("CREATE ROLE postgres PASSWORD 'postgres'", {"role": "postgres"})
    assert recording.request == request_with("CREATE ROLE postgres PASSWORD '***'")
    assert recording.answer == {"role": "postgres"}


@pytest.mark.parametrize("password", ["abc", "postgres", "t"])
def test_password_in_url_is_masked_even_if_short_or_equal_to_a_name(password):
    recording = recorded({"role": "postgres", "url": f"postgres://me:{password}@db/a"})
    assert recording.request["parent"]["spec"]["of"]["url"] == "postgres://me:***@db/a"


def test_private_key_in_base64_is_masked():
    bundle = PEM.replace("EC PRIVATE KEY", "CERTIFICATE") + PEM
    recording = recorded(f"client-key-data: {base64.b64encode(bundle.encode()).decode()}")
    assert recording.request == request_with("client-key-data: Kioq")


def test_private_key_in_base64_is_masked_with_every_character_of_the_alphabet():
    encoded = base64.b64encode(b"-----BEGIN PRIVATE KEY----->>>???abc").decode()
    assert Masker().masked(encoded) == "Kioq"


def test_every_url_of_a_text_is_masked():
    masked = Masker().masked("amqp://one?sig=a amqp://me:b@two")
    assert masked == "amqp://one?sig=*** amqp://me:***@two"


def test_copy_of_a_secret_in_its_annotation_is_masked():
    secret = {"apiVersion": "v1", "kind": "Secret", "stringData": {"old": MARKER}}
    annotated = {"kind": "Secret", "metadata": {"annotations": {"original": json.dumps(secret)}}}
    assert MARKER not in recorded(annotated).text()


def test_credential_in_the_query_of_the_hook_is_masked():
    recording = Recording.of(f"/sync?v=2&token=a'-{MARKER}", request_with(1), 200, b"{}", now=NOW)
    assert recording.path == "/sync?v=2&token=***"


def test_credential_copied_by_hook_is_masked_in_response():
    assert recorded({"accessKeyId": MARKER}, {"id": f"({MARKER})"}).answer == {"id": "(***)"}


def test_recorder_reports_each_masked_field_once(tmp_path):
    logged = []
    recorder = Recorder(tmp_path, logged.append)
    for size in (1, 2):
        recorder.write("thing", "/sync", request_with({"jaas": MARKER, "size": size}), 200, b"{}")
    assert logged == [
        "recording: masked parent.spec.of.jaas",
        "recording: review SQL and other free text for credentials before you commit it",
    ]
