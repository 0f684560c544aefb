"""Tables → what a drawing of a trace needs: bars in reading order, violating edges."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import chain
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.calls.label_words import shorten
from spanproof.calls.labels import Labels
from spanproof.drawing.spans import SpanLines
from spanproof.drawing.waterfall.model import Arrow, Bar, Drawing, Repeats
from spanproof.drawing.waterfall.siblings import group_siblings, sum_up
from spanproof.errors import UsageError
from spanproof.findings import Code, Finding
from spanproof.order import Order
from spanproof.order.tree import reading_order
from spanproof.table.identity import MISSING
from spanproof.table.schema import TIME_MAX
from spanproof.vocabulary.otlp import StatusCode

_LABEL_ROOM: Final = 32  # characters that a waterfall shows, about
_REVERSED: Final = "causality.reversed_edge"
_REPEATED: Final = "pattern.n_plus_one"  # names a request, then examples of the call it repeats
_OF_SERVICE: Final = "convention.unknown_service"  # its span is any one, and each bar has the name
_BETWEEN_STARTS: Final = {"parent_start": "parent", "link_start": "link"}  # kind: as arrows say


class TraceLine(NamedTuple):
    """A trace in a list of traces."""

    trace_id: str
    n_spans: int
    name: str  # of its first span: service · operation
    length_ns: int
    codes: tuple[str, ...]


class Drawer:
    """Draws the traces of one order; `n_unread` parts of the input are not in it."""

    def __init__(self, order: Order, legend: Mapping[str, Code], n_unread: int = 0) -> None:
        self.order, self.lines, self.n_unread = order, SpanLines(order.table), n_unread
        self.legend = legend

    @cached_property
    def _walk(self) -> tuple[Int32, Int32, Int64, Int32]:
        """(rows in reading order, depth by row, where each trace begins, its number)."""
        walk, depth = reading_order(self.order)
        trace = self.order.identity.trace[walk]
        begins = np.flatnonzero(np.diff(trace, prepend=-2))
        return walk, depth, begins, trace[begins]

    def traces(self, findings: Sequence[Finding]) -> Iterator[TraceLine]:
        """Every trace, a line each; those with findings first."""
        walk, _depth, begins, traces = self._walk
        codes: dict[int, list[str]] = defaultdict(list)
        for finding in findings:
            for trace in {int(self.order.identity.trace[row]) for row in finding.rows}:
                if finding.code not in codes[trace]:
                    codes[trace].append(finding.code)
        ends = np.append(begins, walk.size)[1:]
        listed = sorted(range(traces.size), key=lambda i: int(traces[i]) not in codes)
        for i in listed:
            rows = walk[begins[i] : ends[i]]
            first = self.lines(int(rows[0]))
            yield TraceLine(
                trace_id=self.lines.trace_id(int(rows[0])),
                n_spans=int(rows.size),
                name=" · ".join(part for part in (first.service, first.name) if part),
                length_ns=self.lines.extent(rows)[1],
                codes=tuple(codes.get(int(traces[i]), ())),
            )

    def find(self, trace_id: str) -> int:
        """The number of the only trace whose id begins with the text (none: the first trace).

        Raises UsageError where none or several do.
        """
        walk, _depth, begins, traces = self._walk
        if not traces.size:
            raise UsageError("there are no spans to draw")
        ids = {
            int(t): self.lines.trace_id(int(walk[b])) for t, b in zip(traces, begins, strict=True)
        }
        found = [t for t, name in ids.items() if name.startswith(trace_id.lower())] or [
            t for t, name in ids.items() if name.startswith(trace_id)
        ]
        if not found:
            raise UsageError(
                f"there is no trace {trace_id!r}", f"the first is {next(iter(ids.values()))}"
            )
        if len(found) > 1 and trace_id:
            raise UsageError(f"{len(found)} traces begin with {trace_id!r}", "give more digits")
        return found[0]

    def rows(self, trace: int) -> tuple[Int32, Int32]:
        """(a trace's rows in reading order; by row of the table, its depth)."""
        walk, depth, begins, traces = self._walk
        at = int(np.flatnonzero(traces == trace)[0])
        end = begins[at + 1] if at + 1 < begins.size else walk.size
        return walk[begins[at] : end], depth

    def draw(
        self,
        trace: int,
        findings: Sequence[Finding],
        room: int | None = None,
        *,
        labels: Labels,
        group: bool = False,
    ) -> Drawing:
        """One trace; at most `room` bars. A reversed edge that `skew` judges is told by that.

        Client spans show their `labels`, and a cut keeps failed spans. With `group`,
        equal siblings share a bar, unless they failed or a finding names them. A finding
        about the repetition itself is shown on the shared bar.
        """
        findings = _told_once(findings)
        whole, depth = self.rows(trace)
        failed = whole[labels.attributes.failed[whole]].tolist()
        apart = chain(failed, *(f.rows[:1] if f.code == _REPEATED else f.rows for f in findings))
        leader = self._leaders(whole, depth, labels, [*apart]) if group else whole
        shared = leader != whole
        moved = dict(zip(whole[shared].tolist(), leader[shared].tolist(), strict=True))
        findings = [replace(f, rows=tuple(moved.get(r, r) for r in f.rows)) for f in findings]
        named = [*chain(*(finding.rows for finding in findings), failed)]
        rows = whole[~shared]
        rows = self._cut(rows, named, room) if room and rows.size > room else rows
        order = self.order
        first, length = self.lines.extent(whole)
        repeats = self._repeats(whole, leader, rows, first, length)
        lines = [self.lines(row) for row in rows.tolist()]
        codes: dict[int, list[str]] = defaultdict(list)
        for finding in findings:
            for row in finding.rows:
                if finding.code not in codes[row]:
                    codes[row].append(finding.code)
        status = order.table.spans.column("status_code")
        number = {row: i for i, row in enumerate(rows.tolist())}
        bars = tuple(
            Bar(
                span=line,
                depth=int(depth[row]),
                offset_ns=None if line.start_ns is None else line.start_ns - first,
                missing_parent=bool(order.identity.parent[row] == MISSING),
                error=status[row].as_py() == StatusCode.ERROR
                or bool(labels.attributes.failed[row]),
                codes=tuple(codes[row]),
                label=shorten(labels.of(row), _LABEL_ROOM)
                if row in repeats or line.kind == "client"
                else "",
                repeats=repeats.get(row),
            )
            for row, line in zip(rows.tolist(), lines, strict=True)
        )
        arrows = tuple(
            Arrow(
                code=finding.code,
                kind=_edge(finding),
                cause=number[finding.rows[1]],
                effect=number[finding.rows[0]],
                early_ns=finding.evidence["early_ns"],
            )
            for finding in findings
            if _edge(finding) and all(row in number for row in finding.rows)
        )
        return Drawing(
            trace_id=self.lines.trace_id(int(whole[0])),
            start_ns=first,
            length_ns=length,
            bars=bars,
            arrows=arrows,
            n_spans=int(whole.size),
            n_unread=self.n_unread,
            legend=self.legend,
        )

    def _leaders(self, whole: Int32, depth: Int32, labels: Labels, apart: list[int]) -> Int32:
        """For each row of a trace, the first of the rows that share its bar."""
        identity, table = self.order.identity, self.order.table
        end = table.numbers("spans", "end_time_unix_nano")
        timed = self.order.timed & (self.order.start <= end) & (end != 0) & (end < TIME_MAX)
        timed[apart] = False
        key = np.zeros(whole.size, np.int64)
        for column in (identity.service, table.numbers("spans", "kind"), labels.code):
            distinct, code = np.unique(column[whole], return_inverse=True)
            key = np.unique(key * distinct.size + code, return_inverse=True)[1]
        place = np.full(len(table), -1, np.int32)
        place[whole] = np.arange(whole.size)
        parent = np.where(depth[whole] > 0, place[np.maximum(identity.parent[whole], 0)], -1)
        return whole[group_siblings(parent, np.where(timed[whole], key, -1))]

    def _repeats(
        self, whole: Int32, leader: Int32, rows: Int32, first_ns: int, length_ns: int
    ) -> dict[int, Repeats]:
        """By row, for those of `rows` that lead others: what they all add up to."""
        start, end = self.order.start, self.order.table.numbers("spans", "end_time_unix_nano")
        by = np.argsort(leader)
        low, high = (np.searchsorted(leader[by], rows, side) for side in ("left", "right"))
        found = {}
        for i in np.flatnonzero(high - low > 1).tolist():
            equal = whole[by[low[i] : high[i]]]
            times = start[equal] - first_ns, end[equal] - start[equal]
            found[int(rows[i])] = sum_up(*times, length_ns)
        return found

    def _cut(self, whole: Int32, named: Sequence[int], room: int) -> Int32:
        """The named rows with those above them, then the first ones, in order."""
        parent = self.order.identity.parent
        keep: set[int] = set()
        for lowest in named:
            row = lowest
            while row >= 0 and row not in keep and len(keep) < room:
                keep.add(row)
                row = int(parent[row])
        rows = whole.tolist()
        keep &= set(rows)
        for row in rows:
            if len(keep) >= room:
                break
            keep.add(row)
        return np.array([row for row in rows if row in keep], np.int32)


def _edge(finding: Finding) -> str:
    """ "parent" or "link" where a finding is about one reversed edge between starts, else ""."""
    if "early_ns" not in finding.evidence:
        return ""
    if "edge" in finding.evidence:
        return str(finding.evidence["edge"])
    constraints = finding.evidence.get("constraints") or []
    return _BETWEEN_STARTS.get(constraints[0]["kind"], "") if len(constraints) == 1 else ""


def _told_once(findings: Sequence[Finding]) -> list[Finding]:
    """Each reversed edge once, under the code of its cause where it has one; no service's name."""
    findings = [f for f in findings if f.code != _OF_SERVICE]
    judged = {(f.rows, _edge(f)) for f in findings if f.code != _REVERSED and _edge(f)}
    return [
        replace(f, code=f.explained_by or f.code) if f.code == _REVERSED else f
        for f in findings
        if f.code != _REVERSED or (f.rows, _edge(f)) not in judged
    ]
