"""The secrets that are recognized in free text, such as a log line or an Event."""

import pytest

from hooks.core.redaction import mask_secrets
from tests.support.tables import rows


@rows(
    "secret",
    {
        "private key": "-----BEGIN EC PRIVATE KEY-----\nMII\n-----END EC PRIVATE KEY-----",
        "SCRAM verifier": "SCRAM-SHA-256$4096:c2FsdA==$c3RvcmVk:c2VydmVy",
        "MD5 verifier": "md5d41d8cd98f00b204e9800998ecf8427e",
        "Vault service token": "hvs.CAESIJ9-x_y",
        "Vault batch token": "hvb.AAAAAQ9-x_y",
        "Vault recovery token": "hvr.CAESIJ9-x_y",
        "OpenBao service token": "s.abcdefghijKLMNOPQ9-x_y",
        "OpenBao batch token": "b.abcdefghijKLMNOPQ9-x_y",
        "OpenBao recovery token": "r.abcdefghijKLMNOPQ9-x_y",
        "JWT": "eyJhb-GciOi.eyJpc-3Mi.c2-ln",
        "unsigned JWT": "eyJhbGciOi.eyJpc3Mi.",
    },
)
def test_secret_is_recognized_by_its_format(secret):
    assert (
        mask_secrets(f"""{secret} or '{secret}' or "{secret}".""") == """*** or '***' or "***"."""
    )


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("Basic YTp+i/c==", "Basic ***"),
        ("bearer  a.b~c-d_e", "bearer ***"),
        ("redis://:p@ss@cache/a@b", "redis://:***@cache/a@b"),
        ("postgres://me:p:ss@db as a@b", "postgres://me:***@db as a@b"),
        ("PGPASSWORD=p4ss psql", "PGPASSWORD=*** psql"),
        ("passwd  =  p4ss;user=u", "passwd  =  ***;user=u"),
        ("secret_id=p4ss&role_id=r", "secret_id=***&role_id=r"),
        ('{"token"  :  1234}', '{"token"  :  ***}'),
        ("password='p\\\n4ss'", "password=***"),
        (r"password='p\'4 ss' user='u'", "password=*** user='u'"),
        (r'{"password": "p\"4 ss\\", "token": "t"}', '{"password": ***, "token": ***}'),
        ("password='p''4 ss' user='u'", "password=*** user='u'"),
        (r"{\"password\":\"p\\\"4 ss\\\\\",\"a\":1}", r"{\"password\":***,\"a\":1}"),
        (r"token='t\' password='p4 ss' user='u'", "token=*** user='u'"),
        (r'token="t\" password="p4 ss" user="u"', 'token=*** user="u"'),
    ],
)
def test_secret_is_recognized_by_its_position(text, expected):
    assert mask_secrets(text) == expected


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("-----BEGIN PRIVATE KEY-----\nMII\nEv", "***"),
        ("password='p4 s", "password=***"),
        ('{"password": "p4 s', '{"password": ***'),
        (r"{\"password\": \"p4 s", r"{\"password\": ***"),
    ],
)
def test_secret_is_masked_although_its_end_is_cut_off(text, expected):
    assert mask_secrets(text) == expected
