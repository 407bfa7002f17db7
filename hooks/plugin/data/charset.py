"""Convert text between an archive's encoding and a Workspace, which takes any bytes for UTF-8."""

import codecs

_LOSSLESS = "surrogateescape"


def received(text: str, encoding: str) -> str:
    """Return what the output of a script means, given PostgreSQL's name of its encoding."""
    return text.encode(errors=_LOSSLESS).decode(_codec(encoding), _LOSSLESS)


def to_send(text: str, encoding: str) -> str:
    """Reverse `received`."""
    return text.encode(_codec(encoding), _LOSSLESS).decode(errors=_LOSSLESS)


def _codec(encoding: str) -> str:
    """In an encoding that Python lacks, names keep their bytes and only display wrongly."""
    name = encoding.replace("WIN", "cp").replace("KOI8", "koi8_").replace("SJIS", "cp932")
    try:
        return codecs.lookup(name).name
    except LookupError:
        return "utf-8"
