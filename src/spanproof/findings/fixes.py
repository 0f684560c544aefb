"""The fix of a finding, where a rule knows it exactly. A rule itself reads no source."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final, Literal, NamedTuple

from spanproof.findings.spans import SourceLine

LINE_MAX: Final = 1000  # characters of a line of a diff
UNREAD_RESPONSES: Final = (  # a detail, which the source replaces with an answer
    "Check the other routes' responses: without a response model, FastAPI sends what is loaded."
)
_FIX_AT: Final = "fix at "  # stored cards have it too


class Call(NamedTuple):
    """A call of a method, whose arguments are Python code."""

    method: str
    arguments: tuple[str, ...]

    def __str__(self) -> str:
        return f".{self.method}({', '.join(self.arguments)})"


class Batch(NamedTuple):
    """At this line of a loop, SQLAlchemy's `method` asks for the rows of one value of a column.

    It `is_exact` if Python compares such values as the database does.
    """

    line: int
    method: str
    model: str
    column: str
    is_primary: bool
    is_exact: bool
    has_joins: bool


class Edit(NamedTuple):
    """Calls to add to a query, or `batches` to load before a loop.

    position  "after" or "before" the call of the method `name`; or in a new `get_queryset` of the
              "view" or "admin" of that `name`; or "loop"
    end       the line and the byte at which that call ends, or zeros
    imports   the module and the name of each class and function that the calls need
    manager   if the query begins at that call: its model's manager, such as "Book.objects"
    setup     a statement that must run before the calls, each time and not during an import
    targets   the models whose rows the calls load
    """

    position: Literal["after", "before", "view", "admin", "loop"]
    name: str
    end: tuple[int, int]
    calls: tuple[Call, ...]
    imports: tuple[tuple[str, str], ...] = ()
    manager: str = ""
    setup: str = ""
    batches: tuple[Batch, ...] = ()
    targets: tuple[str, ...] = ()


class Insertion(NamedTuple):
    """Text to insert into a line, after its beginning `before`, in place of what is `removed`."""

    line: int
    before: str
    text: str
    removed: str = ""  # within that line; it may include the line's ending


class Fix(NamedTuple):
    """`summary` follows the place in a sentence. `n_expected` queries remain in the request.

    If the source may be read, `report/diffs/` turns the `edit` into `insertions` and a unified
    `diff`, or else into the `condition` that other code sets, which ends the advice. It also makes
    the place relative to the project.
    """

    place: SourceLine
    summary: str
    n_expected: int
    edit: Edit | None = None
    insertions: tuple[Insertion, ...] = ()
    diff: str = ""
    condition: str = ""

    def __str__(self) -> str:
        return f"{_FIX_AT}{self.place}, {self.summary}"


def parse_fix(stored: str) -> Fix | None:
    """Return the place and the summary of a fix from `str(fix)`, or None if there is no fix.

    That form is all that a stored card has, and releases have written it, so it must not change.
    """
    found = re.fullmatch(r"(.+?):([0-9]{1,9}), (.*)", stored.removeprefix(_FIX_AT))
    return Fix(SourceLine(found[1], int(found[2])), found[3], 0) if found else None


def list_changes(diff: str) -> Iterator[str]:
    """List the removed and added lines of a diff, without the indentation that a hunk shares.

    A line that begins with a dot or a bracket says little alone, so the lines above it come too.
    """
    for hunk in diff.split("\n@@")[1:]:
        rows = [line.rstrip() for line in hunk.split("\n")[1:] if line.strip()]
        lines = [
            line
            for at, line in enumerate(rows)
            if line[0] in "-+" or any(re.match(r"[-+]\s*[.)]", one) for one in rows[at : at + 3])
        ]
        codes = [line[1:].expandtabs(4) for line in lines]
        indent = min((len(code) - len(code.lstrip()) for code in codes if code), default=0)
        for line, code in zip(lines, codes, strict=True):
            if code:
                yield f"{line[0]} {code[indent:]}"
