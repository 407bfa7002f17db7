"""The parsers for the password on stdin and for the server's SCRAM challenge."""

import base64
import io
import random

import pytest

from hooks.clients.postgres.connecting.challenge import Challenge, exchange
from hooks.commands.adopt import parse_password
from hooks.core.errors import EffectError, read_or_error


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le"])
def test_password_parses_in_any_encoding_and_line_ending(encoding):
    rng = random.Random(1)  # noqa: S311  reproducible input
    for _ in range(200):
        password = bytes(rng.choices(range(32, 127), k=rng.randint(1, 40))).decode()
        text = password + rng.choice(["", "\n", "\r\n"])
        assert parse_password(text.encode(encoding)) == password


@pytest.mark.parametrize(
    ("data", "problem"),
    [(b"\n", "add -i"), (b"a\nb", "one line"), (b"caf\xe9", "ASCII"), (b"x" * 1025, "1024 bytes")],
)
def test_unusable_password_is_rejected(data, problem):
    with pytest.raises(ValueError, match=problem):
        parse_password(data)


def parse_challenge(data):
    return read_or_error(lambda: exchange(lambda _: None, io.BytesIO(data).read, "app", "app"))


def test_scram_challenge_is_parsed_or_reported_as_error():
    rng = random.Random(1)  # noqa: S311  reproducible input
    for _ in range(500):
        salt = rng.randbytes(rng.randint(1, 40))
        count = rng.randrange(1, 2**31)
        first = b"\0\0\0\x0br=nonce,s=%s,i=%d" % (base64.b64encode(salt), count)
        bodies = b"\0\0\0\x0aSCRAM-SHA-256\0\0", first
        data = b"".join(b"R" + (len(body) + 4).to_bytes(4) + body for body in bodies)
        assert parse_challenge(data) == Challenge("scram", salt, count)
        at = rng.randrange(len(data))
        assert isinstance(parse_challenge(data[:at]), EffectError)
        damaged = parse_challenge(data[:at] + rng.randbytes(1) + data[at + 1 :])
        assert isinstance(damaged, Challenge | EffectError)
