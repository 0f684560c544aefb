"""The corrected table: each domain's offset taken off, and said on every span it moved.

Refuses to decide offsets, and to move a time to where OTLP cannot write it.
"""

from __future__ import annotations

from typing import Final

import numpy as np
import pyarrow as pa

from spanproof.arrays import Int32, Int64, Integers, Mask
from spanproof.errors import TraceError
from spanproof.findings.durations import plural
from spanproof.order.skew.answer import Domain, Skew
from spanproof.table import Table, views
from spanproof.table.building import batch
from spanproof.table.facts import started
from spanproof.table.marks import with_span_attributes
from spanproof.table.schema import TEXT, TIME_MAX
from spanproof.vocabulary.attributes import (
    SKEW_OFFSET_LEAST_NS,
    SKEW_OFFSET_MOST_NS,
    SKEW_OFFSET_NS,
)
from spanproof.vocabulary.otlp import ValueType

KEYS: Final = (SKEW_OFFSET_NS, SKEW_OFFSET_LEAST_NS, SKEW_OFFSET_MOST_NS)


def corrected(table: Table, skew: Skew) -> Table:
    """Return the table with each clock's offset subtracted from its span and event times.

    Each span whose clock has a `corrected_ns` gets the attribute `SKEW_OFFSET_NS`. It also gets
    `SKEW_OFFSET_LEAST_NS` and `SKEW_OFFSET_MOST_NS` if the range is bounded on that side. If the
    table was corrected before, the attributes record the sum of the corrections. Durations, invalid
    times (0, or too large to represent) and all other data are unchanged.

    Raises TraceError if a corrected time cannot be represented in OTLP. O(rows log rows).
    """
    fits = np.array([d.corrected_ns is not None for d in skew.domains], np.bool_)
    offset = _per_domain([d.corrected_ns for d in skew.domains])
    of_span = offset[skew.domain_of] if len(table) else np.zeros(0, np.int64)
    moved = _moved(table, of_span)
    return _marked(moved, skew, fits[skew.domain_of] if len(table) else np.zeros(0, np.bool_))


def _per_domain(values: list[int | None]) -> Int64:
    """int64; what no time can be moved by stands for what is larger still."""
    far = TIME_MAX
    return np.array([min(max(x or 0, -far), far) for x in values] or [0], np.int64)


# -- times


def _moved(table: Table, offset: Int64) -> Table:
    start = table.numbers("spans", "start_time_unix_nano")
    end = table.numbers("spans", "end_time_unix_nano")
    begun = started(table) & (start < TIME_MAX)
    ended = (end > 0) & (end < TIME_MAX)
    time = table.numbers("events", "time_unix_nano")
    owner = table.numbers("events", "parent_id")
    told = (time > 0) & (time < TIME_MAX)
    moved = {
        "start_time_unix_nano": _less(start, offset, begun),
        "end_time_unix_nano": _less(end, offset, ended),
    }
    spans = {name: pa.array(times) for name, times in moved.items()}
    events = {"time_unix_nano": pa.array(_less(time, offset[owner], told))}
    return table.with_columns("spans", spans).with_columns("events", events)


def _less(time: Int64, offset: Int64, moving: Mask) -> Int64:
    """time − offset where there is a time. Raises TraceError beyond [0, TIME_MAX)."""
    # Neither bound can overflow: time lies in [0, TIME_MAX), offset in ±TIME_MAX.
    below = moving & (offset > time)
    above = moving & (offset < 0) & (time >= TIME_MAX + np.minimum(offset, 0))
    n = int(below.sum() + above.sum())
    if n:
        raise TraceError(
            f"corrected, {plural(n, 'time')} would lie before 1970 or after 2262",
            hint="choose the --reference among the clocks that are right",
        )
    return np.where(moving, time - np.where(moving, offset, 0), time)


# -- attributes


def _marked(table: Table, skew: Skew, fits: Mask) -> Table:
    """With the attributes of each span, after those it has; earlier ones are added to them."""
    before, kept = _earlier(table)
    values = [
        [_value(domain, key) for domain in skew.domains] or [None] for key in range(len(KEYS))
    ]
    owners, keys, numbers = [], [], []
    for key, column in enumerate(values):
        there = np.array([x is not None and abs(x) < TIME_MAX for x in column], np.bool_)
        rows = np.flatnonzero(fits & there[skew.domain_of]) if fits.size else np.zeros(0, np.int64)
        owners.append(rows)
        keys.append(np.full(rows.size, key, np.int32))
        numbers.append(_per_domain(column)[skew.domain_of[rows]] + before[rows])
    added = _attributes(np.concatenate(owners), np.concatenate(keys), np.concatenate(numbers))
    return with_span_attributes(table, added, kept)


def _value(domain: Domain, key: int) -> int | None:
    if key == 0:
        return domain.corrected_ns
    return None if domain.offset_ns is None else domain.offset_ns[key - 1]


def _earlier(table: Table) -> tuple[Int64, Mask]:
    """(int64[spans]: what an earlier correction took off, attribute rows to keep)."""
    codes, texts = table.codes("span_attributes", "key")
    found = np.zeros(len(table), np.int64)
    known = [views.code_of(texts, key) for key in KEYS]
    marks = [(codes == code) & (code >= 0) for code in known]
    if marks[0].any():
        numbers = views.values(table.span_attributes.column("int"))
        owner = table.numbers("span_attributes", "parent_id")
        found[owner[marks[0]]] = numbers[marks[0]]
    return found, ~(marks[0] | marks[1] | marks[2])


def _attributes(owners: Integers, keys: Int32, numbers: Int64) -> pa.RecordBatch:
    return batch(
        "span_attributes",
        owners.size,
        parent_id=owners.astype(np.int32),
        key=pa.DictionaryArray.from_arrays(pa.array(keys), pa.array(list(KEYS))),
        type=int(ValueType.INT),
        str=pa.nulls(owners.size, TEXT),
        int=numbers,
    )
