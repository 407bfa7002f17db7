"""Make untrusted text safe to put into a statement or on a terminal."""


def quote(name: str) -> str:
    """Return a name as an SQL identifier."""
    return '"' + name.replace('"', '""') + '"'


def printable(text: str) -> str:
    """Replace control characters, because teams can influence names and messages."""
    return "".join(each if each.isprintable() else " " for each in text)
