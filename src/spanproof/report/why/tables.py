"""The tables by operation and by link: calls, errors, p50 and p99 in both periods."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from spanproof.diagnosis.why.model import Figures, OperationRow
from spanproof.drawing.waterfall.figure import service_name
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.report.why.figures import operation_name, quantile
from spanproof.report.why.neighbourhood import Call

OPEN_MAX: Final = 12  # rows that are shown from the start
ROWS_MAX: Final = 200
_TITLE_MAX: Final = 1000
_TONES: Final = {
    "slower": "warning",
    "more errors": "error",
    "faster": "holds",
    "new": "note",
    "gone": "note",
}


class Row(NamedTuple):
    """An operation or a link. `before` and `during` hold calls, errors, p50 and p99."""

    service: str
    rest: str  # what follows the service
    title: str
    change: str
    tone: str
    before: tuple[str, ...]
    during: tuple[str, ...]


class Table(NamedTuple):
    """The rows that are shown, those that are collapsed, and a sentence on those left out."""

    first: list[Row]
    rest: list[Row]
    left_out: str


def operation_table(operations: Sequence[OperationRow]) -> Table:
    """The operations, in the given order."""
    rows = []
    for row in operations[:ROWS_MAX]:
        name = operation_name(row.operation)
        title = printable(row.operation, _TITLE_MAX) if name != row.operation else ""
        rows.append(_row(row.service, f"· {name}", title, row.change, row.before, row.during))
    left_out = _left_out([row.change for row in operations[ROWS_MAX:]], "operation")
    return Table(rows[:OPEN_MAX], rows[OPEN_MAX:], left_out)


def link_table(calls: Sequence[Call]) -> Table:
    """The links, in the given order and all collapsed."""
    rows = [
        _row(link.caller, f"→ {service_name(link.callee)}", "", change, link.before, link.during)
        for link, change, _, _ in calls[:ROWS_MAX]
    ]
    return Table([], rows, _left_out([call.change for call in calls[ROWS_MAX:]], "link"))


def _row(service: str, rest: str, title: str, change: str, before: Figures, during: Figures) -> Row:
    tone = _TONES.get(change, "plain")
    return Row(
        service_name(service), rest, title, printable(change), tone, _cells(before), _cells(during)
    )


def _cells(figures: Figures) -> tuple[str, ...]:
    calls, errors, p50_ns, p99_ns = figures
    return f"{calls:,}", f"{errors:,}", quantile(p50_ns), quantile(p99_ns)


def _left_out(changes: list[str], noun: str) -> str:
    if not changes:
        return ""
    n_changed = sum(change in _TONES for change in changes)
    changed = f", of which {n_changed:,} changed" if n_changed else ""
    return f"Not listed: {plural(len(changes), noun)}{changed}."
