"""Tables of a text report: columns aligned, what was left out, and folding for narrow terminals."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Final

from spanproof.findings.durations import plural

_GAP: Final = re.compile(r"(?<=\S)  +(?=\S)")  # between two cells
_COMMAND: Final = re.compile(r"(^|: ) *spanproof [a-z].*(--|\.\w)")
_ADDED: Final = re.compile(r" +\+ ")  # a line that a diff adds
_COLUMN_MIN: Final = 24  # a last column with less room goes on lines of its own
_HANGING: Final = 4


def table(rows: Sequence[Sequence[str]], align: str = ">", indent: str = "  ") -> list[str]:
    """Lines with the cells in columns, of which the last stays as it is.

    `align` has "<" (left) or ">" (right) for each column; its last sign holds for the rest.
    """
    widths = [max(map(_cells, column)) for column in zip(*(row[:-1] for row in rows), strict=True)]
    sides = align.ljust(len(widths), align[-1])
    return [
        (indent + "  ".join([*map(_pad, row, widths, sides), row[-1]])).rstrip() for row in rows
    ]


def _pad(cell: str, width: int, side: str) -> str:
    spaces = " " * (width - _cells(cell))
    return cell + spaces if side == "<" else spaces + cell


def more(n: int, what: str) -> list[str]:
    """A line about rows that are not shown, if there are any."""
    return [f"… {plural(n, 'more ' + what)}: --top N shows N"] if n > 0 else []


def folded(text: str, width: int) -> str:
    """The text for a terminal of this width, which would cut longer lines in mid-word.

    All rows of a table are folded at the same column; other lines between words. A command and
    a line that a diff adds stay on one line, to be copied. So does a word longer than the width.
    """
    lines: list[str] = []
    for is_table, group in groupby(text.split("\n"), _is_row):
        if is_table:
            lines += (line for row in _rows(list(group), width) for line in row)
        else:
            lines += (part for line in group for part in _wrapped(line, width, _indent(line) + 2))
    return "\n".join(lines)


def _is_row(line: str) -> bool:
    return bool(_GAP.search(line)) and not _ADDED.match(line)  # indented code has a gap too


def _rows(rows: list[str], width: int) -> list[list[str]]:
    """The lines of each row."""
    if all(_cells(row) <= width for row in rows):
        return [[row] for row in rows]
    longest = max(map(len, rows))
    used = "".join(
        " " if not any(row[i : i + 1].strip() for row in rows) else "x"
        for i in range(min(longest, 2 * width))
    )
    indent = min(_indent(used) + _HANGING, width // 4)
    gaps = [gap for gap in _GAP.finditer(used) if gap.start() <= width and gap.end() > indent]
    if not gaps:
        return [list(_wrapped(row, width, indent)) for row in rows]
    cut = gaps[-1].end()
    rest = [row[cut:] for row in rows]
    room = max(_COLUMN_MIN, *(_cells(word) for cell in rest for word in cell.split()))
    if cut + room <= width and not any(_GAP.search(cell) for cell in rest):
        return [list(_wrapped(row, width, cut)) for row in rows]
    below = _rows([" " * indent + cell if cell else "" for cell in rest], width)
    return [
        [*_wrapped(row[:cut].rstrip(), width, indent), *filter(None, more_lines)]
        for row, more_lines in zip(rows, below, strict=True)
    ]


def _wrapped(line: str, width: int, indent: int) -> Iterator[str]:
    if _cells(line) <= width or _COMMAND.search(line) or _ADDED.match(line):
        yield line
        return
    current = ""
    for word in re.findall(r" *[^ ]+", line):
        if current and _cells(current + word) > width:
            yield current
            current = " " * min(indent, max(width - _cells(word.lstrip()), 0)) + word.lstrip()
        else:
            current += word
    yield current


def _indent(line: str) -> int:
    return len(line) - len(line.lstrip(" "))


def _cells(text: str) -> int:
    if text.isascii():
        return len(text)
    from rich.cells import cell_len

    return cell_len(text)
