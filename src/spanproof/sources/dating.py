"""The times by which a filter selects: in nanoseconds, as the checks will see them.

Whether a service's times are scaled depends on all its spans. So each piece of the input is
measured, the measures are merged, and only then are the times read.
"""

from __future__ import annotations

from collections.abc import Mapping
from itertools import compress
from typing import NamedTuple

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.formats.moments import find_latest_real_ns
from spanproof.table.copies import table_of
from spanproof.table.mixed import Mixed
from spanproof.table.schema import TIME_MAX
from spanproof.table.time_units import (
    N_MARKS,
    count_from_zero,
    find_factors,
    is_date,
    measure_times,
)
from spanproof.vocabulary.attributes import SERVICE_NAME

Measures = Mapping[object, Int64]
"""By service name: the marks of `measure_times`, then three ranges. They join by the maximum.

A range is its latest time, and how long before TIME_MAX its earliest is.
"""
_RAW, _DATES, _PAST, _N_COLUMNS = range(N_MARKS, N_MARKS + 8, 2)


class Dating(NamedTuple):
    """How to read the times of an input. The default is right for nearly every input."""

    has_dates: bool = True
    from_zero: tuple[object, ...] = ()
    """The services whose times look like another unit, but count from 0."""

    def read(self, held: Mixed, kind: str) -> tuple[Int64, Mask]:
        """By row of that batch: its time, and whether that is usable."""
        times, _end = _read_raw(held, kind)
        if (factors := find_factors(times)) is not None:
            names, rows = find_services(held, kind)
            is_kept = np.array([name in self.from_zero for name in names], np.bool_)[rows]
            times = np.where(is_kept, times, times * factors)
        return times, is_date(times) if self.has_dates else times < TIME_MAX


class Period(NamedTuple):
    """When the records of an input start, and how their times are read."""

    first_ns: int
    last_ns: int
    dating: Dating
    future_ns: int = 0
    """The latest date in the future, if there are others. `last_ns` leaves it out."""


def measure(held: Mixed, kind: str) -> Measures:
    """The measures of one batch."""
    start, end = _read_raw(held, kind)
    names, rows = find_services(held, kind)
    marks = np.zeros((len(names), _N_COLUMNS), np.int64)
    marks[:, :N_MARKS] = measure_times(start, end, rows, len(names))
    factors = find_factors(start)
    scaled = start if factors is None else start * factors
    for column, times, counts in (
        (_RAW, start, (start > 0) & (start < TIME_MAX)),
        (_DATES, scaled, is_date(scaled)),
        (_PAST, scaled, is_date(scaled) & (scaled <= find_latest_real_ns())),
    ):
        np.maximum.at(marks[:, column], rows[counts], times[counts])
        np.maximum.at(marks[:, column + 1], rows[counts], TIME_MAX - times[counts])
    measures: dict[object, Int64] = {}
    for name, own in zip(names, marks, strict=True):
        measures[name] = np.maximum(measures.get(name, own), own)
    return measures


def merge_measures(first: Measures, second: Measures) -> Measures:
    both = first.keys() & second.keys()
    return {**first, **second, **{name: np.maximum(first[name], second[name]) for name in both}}


def find_period(measures: Measures) -> Period:
    """Times that are no dates count only if there are no dates, and so do dates in the future."""
    marks = np.array([np.zeros(_N_COLUMNS, np.int64), *measures.values()])
    whole = marks.max(axis=0)
    is_raw = count_from_zero(marks) | count_from_zero(whole[None])
    dated = marks[~is_raw].max(axis=0, initial=0).tolist()
    would_scale = (is_raw & (marks[:, _DATES] > 0))[1:]
    from_zero = sorted(compress(measures, would_scale), key=repr)
    dating = Dating(bool(dated[_DATES]), tuple(from_zero))
    if not dating.has_dates:
        return Period(TIME_MAX - int(whole[_RAW + 1]), int(whole[_RAW]), dating)
    last_ns = dated[_PAST] or dated[_DATES]
    future_ns = dated[_DATES] if dated[_DATES] > last_ns else 0
    return Period(TIME_MAX - dated[_DATES + 1], last_ns, dating, future_ns)


def find_services(held: Mixed, kind: str) -> tuple[list[object], Int64]:
    """The service of each resource, and the resource of each row of that batch."""
    table = table_of(held, kind)
    column, batch = table.signal.parents[kind]
    rows = table.numbers(kind, column)
    while batch != "resources":
        column, parent = table.signal.parents[batch]
        rows, batch = table.numbers(batch, column)[rows], parent
    names = table.attribute("resources", SERVICE_NAME)
    return [name if isinstance(name, str) else None for name in names], rows


def _read_raw(held: Mixed, kind: str) -> tuple[Int64, Int64]:
    """Starts and ends. Among dates, a span without a start is placed by its end."""
    table = table_of(held, kind)
    if kind == "spans":
        start, end = (table.numbers(kind, f"{each}_time_unix_nano") for each in ("start", "end"))
        return np.where(((start == 0) | (start == TIME_MAX)) & is_date(end), end, start), end
    times = table.numbers(kind, "time_unix_nano")
    if kind == "logs":
        times = np.where(times > 0, times, table.numbers(kind, "observed_time_unix_nano"))
    return times, times
