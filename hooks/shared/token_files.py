"""Files that hold one token, which a person may have saved with any editor."""

import json
from pathlib import Path


def read_token(path: Path) -> str:
    """Return the text of a UTF-8 or UTF-16 file, without byte order mark and outer white space.

    Raises:
        OSError: the file cannot be read.
        UnicodeDecodeError: it has another encoding.
    """
    data = path.read_bytes()
    return data.decode(json.detect_encoding(data)).strip()
