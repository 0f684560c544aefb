"""Times in seconds, milli- or microseconds where nanoseconds belong, by mistake.

A time is taken for another unit if, scaled, it lies in the years 2000 to 2099; the ranges
of the four units do not overlap, so at most one fits, and a time that was scaled once is
never scaled again. Each time is judged by itself, so one resource may mix units; what fits
no unit stays. The guard is what stands around it: where the file, the trace or the service
lies near 0 as a whole (tests, simulators), 1,500,000,000 is a second and a half, not 2017.
Source: docs/reference/normalisation.md.
"""

from __future__ import annotations

from typing import Any, Final

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int32, Int64, Mask, Nanoseconds
from spanproof.recording.rules.change import Change
from spanproof.recording.rules.pending_span import labelled
from spanproof.recording.rules.rewriting import with_times
from spanproof.table import Table, views
from spanproof.table.identity import Identity
from spanproof.table.part import Survey
from spanproof.table.schema import TIME_MAX
from spanproof.vocabulary.attributes import SERVICE_NAME
from spanproof.vocabulary.dialects import Dialect

UNITS: Final = {"s": 10**9, "ms": 10**6, "us": 10**3}  # nanoseconds
_SAYS: Final = {  # factor: what is noted on the span
    10**9: Dialect.SECONDS,
    10**6: Dialect.MILLISECONDS,
    10**3: Dialect.MICROSECONDS,
}
_LOW_S: Final = 946_684_800  # 2000-01-01T00:00:00Z
_HIGH_S: Final = 4_102_444_800  # 2100-01-01T00:00:00Z
_YEAR_S: Final = 366 * 86_400
_ODD, _HAS_START, _MODERN, _N_MARKS = range(6, 10)
TimeRanges = dict[object, Int64]
"""By service name, the marks of `_measure`."""
_TIMES: Final = (
    ("spans", "start_time_unix_nano"),
    ("spans", "end_time_unix_nano"),
    ("events", "time_unix_nano"),
)


def scale(identity: Identity) -> Change | None:
    """Scale starts, ends and event times to nanoseconds. O(spans + events)."""
    table = identity.table
    factors = {(batch, column): _factors(table.numbers(batch, column)) for batch, column in _TIMES}
    if all(factor is None for factor in factors.values()):
        return None
    near_zero = _near_zero(identity)
    touched = np.zeros(len(table), np.bool_)
    used: dict[int, Mask] = {}
    for (batch, column), factor in factors.items():
        if factor is None:
            continue
        owner = np.arange(len(table)) if batch == "spans" else table.numbers(batch, "parent_id")
        factor[near_zero[owner]] = 1
        rows = np.flatnonzero(factor > 1).astype(np.int32)
        touched[owner[rows]] = True
        for ns in np.unique(factor[rows]).tolist():
            used.setdefault(ns, np.zeros_like(touched))[owner[rows[factor[rows] == ns]]] = True
        table = with_times(table, batch, column, table.numbers(batch, column) * factor, rows)
    rows = np.flatnonzero(touched).astype(np.int32)
    if not rows.size:
        return None
    table = _noted(table, used)
    detail = {"factors": _told(used), "resources": _resources(identity, rows)}
    return Change(rows=rows, count=int(rows.size), detail=detail, table=table)


def _noted(table: Table, used: dict[int, Mask]) -> Table:
    """With the unit on each span: its times are no finer than that."""
    dialect = table.numbers("spans", "dialect").copy()
    for ns, spans in used.items():
        dialect[spans] |= np.uint16(_SAYS[ns])
    return table.with_columns("spans", {"dialect": views.column(dialect)})


def _factors(times: Nanoseconds) -> Nanoseconds | None:
    """int64[n]: what each time is to be multiplied by; None: all by 1."""
    low = times[times < _LOW_S * 10**9]
    if not low.size or low.max() == 0:
        return None
    factors = np.ones(times.size, np.int64)
    for ns in UNITS.values():
        factors[_within(times, ns)] = ns
    return factors if factors.max() > 1 else None


def _within(times: Nanoseconds, ns: int) -> Mask:
    unit = 10**9 // ns
    return (times >= _LOW_S * unit) & (times < _HIGH_S * unit)


def _near_zero(identity: Identity) -> Mask:
    """bool[n]: spans whose times count from 0, or may do so: by file, trace, or service."""
    by_service = TIME_RANGES.of(identity)
    names = identity.table.attribute("resources", SERVICE_NAME)
    none = np.zeros(_N_MARKS, np.int64)
    of_resource = _count_from_zero(np.array([by_service.get(name, none) for name in names]))
    of_trace = _count_from_zero(_measure(identity.table, identity.trace + 1))
    return (
        of_resource[identity.resource] | of_trace[identity.trace + 1] | _all_from_zero(by_service)
    )


def _measure(table: Table, group: npt.NDArray[Any]) -> Int64:
    """int64[groups, marks]: what the times of each group show. Groups join by the maximum.

    The first six are each unit's latest time, and how long before TIME_MAX its earliest is.
    """
    marks = np.zeros((int(group.max(initial=0)) + 1, _N_MARKS), np.int64)
    # Spans that pend are no witnesses: their rule, which comes later, may take them away.
    asked = ~labelled(table)
    start, end = (table.numbers(batch, column) for batch, column in _TIMES[:2])
    marks[group[asked & (_within(start, 1) | _within(end, 1))], _MODERN] = 1
    asked &= marks[group, _MODERN] == 0  # nothing else matters there
    start, end, group = start[asked], end[asked], group[asked]
    marks[group[start != 0], _HAS_START] = 1
    times, of = np.concatenate([start, end]), np.concatenate([group, group])
    odd = times != 0
    for nth, ns in enumerate(UNITS.values()):
        within = _within(times, ns)
        odd &= ~within
        np.maximum.at(marks[:, 2 * nth], of[within], times[within])
        np.maximum.at(marks[:, 2 * nth + 1], of[within], TIME_MAX - times[within])
    marks[of[odd], _ODD] = 1
    return marks


def _count_from_zero(marks: Int64) -> Mask:
    """Whether the times of each group of spans may count from 0.

    They do not if any start or end is a modern time in nanoseconds. Else every one must fit
    a unit (a 0 is no time then), there must be a start, and what is of one unit must lie
    within a year: simulated seconds, taken for seconds, would span decades.
    """
    near_zero = (marks[:, _ODD] > 0) | (marks[:, _HAS_START] == 0)
    for nth, ns in enumerate(UNITS.values()):
        last, first = marks[:, 2 * nth], TIME_MAX - marks[:, 2 * nth + 1]
        near_zero |= last - first > _YEAR_S * (10**9 // ns)
    return np.asarray(near_zero & (marks[:, _MODERN] == 0))


def _all_from_zero(by_service: TimeRanges) -> bool:
    marks = np.array([np.zeros(_N_MARKS, np.int64), *by_service.values()])
    return bool(_count_from_zero(marks.max(axis=0, keepdims=True))[0])


def _measure_services(identity: Identity) -> TimeRanges:
    names = identity.table.attribute("resources", SERVICE_NAME)
    marks = _measure(identity.table, identity.service + 1)
    resource = np.full(len(marks), -1)
    resource[identity.service + 1] = identity.resource
    return {names[row]: marks[k] for k, row in enumerate(resource.tolist()) if row >= 0}


def _join_ranges(first: TimeRanges, second: TimeRanges) -> TimeRanges:
    both = first.keys() & second.keys()
    return first | second | {name: np.maximum(first[name], second[name]) for name in both}


TIME_RANGES: Final = Survey("time ranges", _measure_services, _join_ranges)


def _told(used: dict[int, Mask]) -> dict[str, int]:
    """Factor → spans."""
    return {str(ns): int(mask.sum()) for ns, mask in sorted(used.items())}


def _resources(identity: Identity, rows: Int32) -> int:
    touched: npt.NDArray[Any] = np.unique(identity.resource[rows])
    return int(touched.size)
