"""Format the tables that commands print."""

from collections.abc import Sequence

_UNITS = ("B", "KiB", "MiB", "GiB", "TiB", "PiB")


def size(count: int | None) -> str:
    """Format a number of bytes."""
    if count is None:
        return "unknown"
    power = max(count.bit_length() - 1, 0) // 10
    return f"{count / 1024**power:.1f}{_UNITS[power]}"


def table(rows: Sequence[Sequence[str]]) -> str:
    """Align the cells in columns."""
    # A name can contain line breaks and terminal escape sequences.
    cells = [[cell if cell.isprintable() else repr(cell) for cell in row] for row in rows]
    widths = [max(map(len, column)) for column in zip(*cells, strict=True)]
    return "\n".join("  ".join(map(str.ljust, row, widths, strict=True)).rstrip() for row in cells)
