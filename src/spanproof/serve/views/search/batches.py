"""Records joined into batches, and the work on their ids and times that needs no decoding."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import astuple
from itertools import islice
from typing import Final

import numpy as np

from spanproof.arrays import Int64, Integers, Mask
from spanproof.errors import LimitError
from spanproof.formats.otlp.outline import Outline, read_outline
from spanproof.formats.store.reader import StoreReader
from spanproof.formats.store.records import Record
from spanproof.serve.api.matching import TIME_END
from spanproof.table import Table, views
from spanproof.table.facts import MODERN_NS
from spanproof.table.interning import Numbering
from spanproof.table.schema import TIME_MAX

BATCH_BYTES: Final = 8 << 20
TRACE_BATCHES_MAX: Final = 32  # one trace may be spread over the whole store
_RECORD_BYTES: Final = 4096  # reading a record takes about as long as searching this much
UNKNOWN: Final = -1  # a start or a duration


def read_traces(
    reader: StoreReader, trace_ids: np.ndarray
) -> Iterator[tuple[bytes, Outline, bool]]:
    """The first batches that may have these traces, each with whether no other is left."""
    records = reader.newest_spans(0, TIME_END, None, [*{*trace_ids.view("V16").tolist()}])
    for batch, is_last in islice(make_batches(records), TRACE_BATCHES_MAX):
        yield *join_records(batch), is_last


def read_ids(table: Table, column: str) -> np.ndarray:
    """One element of raw bytes for each span."""
    ids = views.id_bytes(table.spans[column])
    return ids.reshape(-1).view(f"V{ids.shape[1]}")


def make_batches(records: Iterable[Record]) -> Iterator[tuple[list[Record], bool]]:
    """Each batch, and whether it is the last."""
    batch: list[Record] = []
    size = 0
    for record in records:
        if size >= BATCH_BYTES:
            yield batch, False
            batch, size = [], 0
        batch.append(record)
        size += len(record.data) + _RECORD_BYTES
    yield batch, True


def join_records(records: list[Record]) -> tuple[bytes, Outline]:
    """One request with the spans of all."""
    data = b"".join(record.data for record in records)
    try:
        return data, read_outline("traces", data)
    except LimitError:  # the bound on rows holds for each request, but not for their sum
        outlines = (astuple(read_outline("traces", record.data)) for record in records)
        counts, *columns = zip(*outlines, strict=True)
        return data, Outline(sum(counts), *map(np.concatenate, columns))


def choose_best(trace_ids: np.ndarray, *merits: Integers | Mask) -> Int64:
    """For each trace, the first of its rows with the greatest merits; ascending. O(rows)."""
    trace = _number_ids(trace_ids)
    rows = np.arange(trace.size)
    for merit in (*merits, -rows):
        best, own = np.full(trace.size, np.iinfo(np.int64).min), merit[rows].astype(np.int64)
        np.maximum.at(best, trace[rows], own)
        rows = rows[own == best[trace[rows]]]
    return rows


def find_ids(trace_ids: np.ndarray, wanted: np.ndarray) -> Mask:
    """Which of the ids are among the wanted ones. O(both)."""
    numbers = _number_ids(np.concatenate([wanted.view("V16"), trace_ids.view("V16")]))
    return np.asarray(numbers[wanted.size :] <= numbers[: wanted.size].max(initial=-1))


def _number_ids(trace_ids: np.ndarray) -> Integers:
    """Numbers in the order of first appearance."""
    words = np.ascontiguousarray(trace_ids).view(np.int64)
    return Numbering(16, trace_ids.size).numbers(words, np.ones(trace_ids.size, np.bool_))


def measure_spans(raw_starts: Integers, raw_ends: Integers) -> tuple[Int64, Int64]:
    """Starts and durations. A start of 0 is a time only if the end counts from 0 too."""
    starts, ends = (np.minimum(t, TIME_MAX).astype(np.int64) for t in (raw_starts, raw_ends))
    has_end = (ends > 0) & (ends >= starts) & (ends < TIME_MAX)
    has_start = np.where(starts > 0, starts < TIME_MAX, has_end & (ends < MODERN_NS))
    durations = np.where(has_start & has_end, ends - starts, UNKNOWN)
    return np.where(has_start, starts, UNKNOWN), durations
