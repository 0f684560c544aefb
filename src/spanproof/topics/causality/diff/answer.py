"""Two inputs → which of their traces to compare, and what differs between the orders."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from os import PathLike
from typing import Final, Unpack

import numpy as np

from spanproof.arrays import Int32
from spanproof.errors import UsageError
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable, shell_line
from spanproof.order import Order, build
from spanproof.order.comparison import PAIRS_MAX, Change, Comparison, compare
from spanproof.order.names import Names
from spanproof.order.order import CAUSAL, EVERY
from spanproof.order.tree import reading_order
from spanproof.recording import Options, Recording, Source
from spanproof.table.identity import MISSING, Identity
from spanproof.topics.causality.diff.report import (
    DIFFERENT,
    SAME,
    UNKNOWN,
    Both,
    DiffReport,
    Lone,
    PairChange,
    Spot,
    TraceDiff,
)

TRACES_MAX: Final = 1_000  # that are compared at once


def diff(
    a: Source,
    b: Source,
    *,
    trace: str = "",
    trace_b: str = "",
    match: str = "auto",
    causal: bool = False,
    every: bool = False,
    **options: Unpack[Options],
) -> DiffReport:
    """Compare two traces, and list the spans that vanished, appeared, moved or were reordered.

    `a` and `b` are files, directories, globs or tables. If each has one trace, those two are
    compared. Otherwise the traces whose id is in both are compared.

    - `trace`, `trace_b`: prefixes of the ids of the traces to compare.
    - `match`: pair spans by "id", by "place" (for two runs of one program), or "auto".
    - `causal`: compare only parents and links, and ignore times.
    - `every`: do not limit the lists.

    Raises UsageError and TraceError as `check` does, and UsageError if the choice of traces is
    ambiguous.
    """
    recordings = [Recording.of(source, **options) for source in (a, b)]
    if all(isinstance(each.source, str) and each.source == "-" for each in recordings):
        raise UsageError("standard input can be one of the two only", "name a file")
    sides, left_out = [], 0
    for each in recordings:
        recording = each.in_spans
        left_out += len(recording.left_out)
        sides.append(_Traces(recording.identity, _name(recording.source)))
    one, two = sides
    pairs, only_a, only_b = _chosen(one, two, trace, trace_b)
    recording.how.announce(f"comparing {plural(len(pairs), 'trace')}")
    limit = None if every else PAIRS_MAX
    relations = CAUSAL if causal else EVERY
    return DiffReport(
        a=one.path,
        b=two.path,
        traces=tuple(
            _Differences(
                compare(one.order(x), two.order(y), by=match, relations=relations, pairs_max=limit),
                limit,
            ).trace(x, y)
            for x, y in pairs
        ),
        only_a=only_a,
        only_b=only_b,
        left_out=left_out,
    )


def _name(source: Source) -> str:
    if not isinstance(source, str | PathLike | Iterable):
        return "a table"
    paths = [source] if isinstance(source, str) or not isinstance(source, Sequence) else source
    return ", ".join(map(str, paths))


# -- which traces


class _Traces:
    """The traces of one input, by id; spans without a trace id are one of the id ""."""

    def __init__(self, identity: Identity, path: str) -> None:
        self.path, self._identity = path, identity
        self._names = Names(identity.table)
        numbers, first = np.unique(identity.trace, return_index=True)
        self.ids = {
            self._names.id_of(row, "trace_id") if number >= 0 else "": number
            for number, row in sorted(zip(numbers.tolist(), first.tolist(), strict=True))
        }
        if not self.ids:
            raise UsageError(f"{path}: there are no spans to compare")

    def order(self, trace: str) -> Order:
        if len(self.ids) == 1:
            return build(self._identity)
        mine = self._identity.trace == self.ids[trace]
        return build(self._identity.table.keep(mine, emptied=False))

    def find(self, digits: str) -> str:
        """The only trace whose id begins so."""
        found = [name for name in self.ids if name.startswith((digits, digits.lower()))]
        if digits in found:
            return digits
        if len(found) == 1:
            return found[0]
        if found:
            raise UsageError(f"{len(found)} traces begin with {digits!r}", "give more digits")
        raise UsageError(
            f"{self.path}: there is no trace {digits!r}",
            f"spanproof show --list {shell_line(self.path)}",
        )

    def tops(self) -> dict[str, str]:
        """By trace, its first root: "service · operation"."""
        start = self._identity.table.numbers("spans", "start_time_unix_nano")
        roots = np.flatnonzero(self._identity.parent < 0)
        roots = roots[np.lexsort((roots, start[roots], self._identity.trace[roots]))]
        traces, first = np.unique(self._identity.trace[roots], return_index=True)
        top = dict(zip(traces.tolist(), roots[first].tolist(), strict=True))
        return {
            name: self._names(top[number]) for name, number in self.ids.items() if number in top
        }


_Chosen = tuple[list[tuple[str, str]], tuple[str, ...], tuple[str, ...]]


def _chosen(one: _Traces, two: _Traces, trace: str, trace_b: str) -> _Chosen:
    """(pairs of traces, those of the first alone, those of the second alone)."""
    x = one.find(trace) if trace else None
    y = two.find(trace_b) if trace_b else None
    if x is None and len(one.ids) == 1:
        x = next(iter(one.ids))
    if y is None and len(two.ids) == 1:
        y = next(iter(two.ids))
    if x is None and y is None:
        shared = [name for name in one.ids if name in two.ids]
        if not shared:
            raise _open(one, two, None)
        if len(shared) > TRACES_MAX:
            raise UsageError(
                f"{len(shared):,} traces are in both, and {TRACES_MAX:,} can be compared at once",
                "select one with --trace ID",
            )
        return (
            [(name, name) for name in shared],
            tuple(name for name in one.ids if name not in two.ids),
            tuple(name for name in two.ids if name not in one.ids),
        )
    x = y if x is None and y in one.ids else x
    y = x if y is None and x in two.ids else y
    if x is None or y is None:
        raise _open(one, two, x if y is None else None)
    return [(x, y)], (), ()


def _open(one: _Traces, two: _Traces, x: str | None) -> UsageError:
    """It is not known which traces are meant; the hint has two that begin alike, if any do."""
    found = f"no trace is in both: A holds {len(one.ids):,}, B {len(two.ids):,}"
    asked = "--trace ID selects one of A, --trace-b ID one of B"
    tops_a, tops_b = one.tops(), two.tops()
    for mine in [x] if x is not None else tops_a:
        for other, top in tops_b.items():
            if top == tops_a.get(mine):
                both = f"--trace {mine} --trace-b {other}"
                return UsageError(found, f"{asked}, such as {both}: both are {printable(top)}")
    return UsageError(found, f"{asked}; spanproof show --list FILE lists them")


# -- what differs, by name


class _Differences:
    """Rows of a comparison as a reader wants to see them."""

    def __init__(self, comparison: Comparison, limit: int | None) -> None:
        self._found, self._limit = comparison, limit
        self._names = Names(comparison.a.table), Names(comparison.b.table)

    def trace(self, id_a: str, id_b: str) -> TraceDiff:
        found = self._found
        verdict = {True: SAME, False: DIFFERENT, None: UNKNOWN}[found.same]
        lone_a = self._lone(found.a, 0, found.vanished)
        lone_b = self._lone(found.b, 1, found.appeared)
        return TraceDiff(
            id_a=id_a,
            id_b=id_b,
            verdict=verdict,
            matched_by=found.by,
            spans_a=len(found.a.table),
            spans_b=len(found.b.table),
            matched=int((found.partner >= 0).sum()),
            shifts_ns=self._shifts(),
            counts={
                "vanished": int(found.vanished.size),
                "appeared": int(found.appeared.size),
                "moved": int(found.moved.size),
                "renamed": int(found.renamed.size),
                **{change.value: found.n_changed[change] for change in Change},
            },
            direct={change.value: found.n_pairs[change] for change in Change},
            vanished=lone_a,
            appeared=lone_b,
            moved=tuple(map(self._both, self._first(found.moved))),
            renamed=tuple(map(self._both, self._first(found.renamed))),
            pairs={
                change.value: tuple(
                    PairChange(earlier=self._both(pair.earlier), later=self._both(pair.later))
                    for pair in found.pairs[change]
                )
                for change in Change
            },
            compared=found.compared,
        )

    def _first(self, rows: Int32) -> list[int]:
        """Rows of A by start, as many as are listed."""
        return rows[np.lexsort((rows, self._found.a.start[rows]))][: self._limit].tolist()

    def _shifts(self) -> tuple[int, int, int] | None:
        shifts = self._found.shifts_ns
        if not shifts.size:
            return None
        return int(shifts.min()), int(np.sort(shifts)[shifts.size // 2]), int(shifts.max())

    def _both(self, row: int) -> Both:
        found = self._found
        return Both(
            a=self._spot(found.a, 0, row),
            b=self._spot(found.b, 1, int(found.partner[row])),
            shift_ns=found.shift_ns(row),
        )

    def _spot(self, order: Order, side: int, row: int) -> Spot:
        names, parent = self._names[side], int(order.identity.parent[row])
        above = "" if parent == MISSING else None
        return Spot(
            span_id=names.id_of(row),
            service=names.service(row),
            name=order.table.spans.column("name")[row].as_py() or "",
            parent_id=names.id_of(row, "parent_span_id"),
            parent=names(parent) if parent >= 0 else above,
        )

    def _lone(self, order: Order, side: int, rows: Int32) -> tuple[Lone, ...]:
        """The topmost of the spans that one trace alone has, in reading order."""
        alone = np.zeros(len(order.table), np.bool_)
        alone[rows] = True
        walk = reading_order(order)[0]
        top: dict[int, int] = {}
        below: dict[int, int] = {}
        for row in walk[alone[walk]].tolist():
            top[row] = top.get(int(order.identity.parent[row]), row)
            below[top[row]] = below.get(top[row], -1) + 1
        return tuple(
            Lone(spot=self._spot(order, side, row), below=n)
            for row, n in list(below.items())[: self._limit]
        )
