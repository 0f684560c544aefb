"""Rows of a table → spans as reports and pictures name them."""

from __future__ import annotations

from functools import cached_property
from typing import Any

from spanproof.arrays import Int32
from spanproof.calls.attributes import CallAttributes
from spanproof.findings.spans import SourceLine, SpanLine
from spanproof.order.names import Names
from spanproof.table import Table
from spanproof.table.facts import has_start
from spanproof.table.schema import TIME_MAX
from spanproof.vocabulary.concurrency import STACK
from spanproof.vocabulary.otlp import SpanKind


class SpanLines:
    """Spans as a reader wants to see them, by row."""

    def __init__(self, table: Table) -> None:
        self._table, self._names, self._timed = table, Names(table), has_start(table)
        self._start = table.numbers("spans", "start_time_unix_nano")
        self._end = table.numbers("spans", "end_time_unix_nano")
        self._kind = table.numbers("spans", "kind")

    def trace_id(self, row: int) -> str:
        return self._names.id_of(row, "trace_id")

    def stack(self, row: int) -> tuple[str, ...]:
        """Who had called where the span stood, innermost first; as far as recorded."""
        return tuple(str(self._stacks[row] or "").splitlines())

    @cached_property
    def _stacks(self) -> list[Any]:
        return self._table.attribute("spans", STACK)

    def source(self, row: int) -> SourceLine | None:
        """The file and line that its attributes name."""
        return self._attributes.read_source(row)

    @cached_property
    def _attributes(self) -> CallAttributes:
        return CallAttributes(self._table)

    def extent(self, rows: Int32) -> tuple[int, int]:
        """(when the first of the spans starts, how long it is to the last end or start), in ns."""
        rows = rows[self._timed[rows]]
        if not rows.size:
            return 0, 0
        start, end = self._start[rows], self._end[rows]
        last = max(int(start.max()), int(end[end < TIME_MAX].max(initial=0)))
        return int(start.min()), last - int(start.min())

    def __call__(self, row: int) -> SpanLine:
        start = int(self._start[row]) if self._timed[row] else None
        end = int(self._end[row])
        ended = start is not None and start <= end < TIME_MAX and end != 0
        kind = int(self._kind[row])
        return SpanLine(
            span_id=self._names.id_of(row),
            service=self._names.service(row),
            name=self._table.spans.column("name")[row].as_py(),
            kind=SpanKind(kind).name.lower() if 0 <= kind <= 5 else f"kind {kind}",
            start_ns=start,
            duration_ns=end - start if ended and start is not None else None,
        )
