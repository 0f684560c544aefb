"""Which records a sample has, and how much memory they take to analyse.

Each record falls into one of `N_BUCKETS` by a hash, and a sample has the first buckets. So a
smaller sample is a part of every larger one, and neither depends on the order of the input. Ids are
hashed because they need not be random, and because a sampler may already have chosen traces by
their last 56 bits (OpenTelemetry specification, "TraceState: Probability Sampling").
"""

from __future__ import annotations

import re
from typing import Final, NamedTuple

import numpy as np
import pyarrow as pa

from spanproof.arrays import Int64, Mask
from spanproof.table import views
from spanproof.table.batches import Batches
from spanproof.table.copies import count_items, drop_items, hash_contents
from spanproof.table.hashes import hash_columns, id_words
from spanproof.table.metrics import POINTS, Metrics
from spanproof.table.mixed import Mixed
from spanproof.table.texts import Texts

N_BUCKETS: Final = 2**16
# The memory of `why`, as `benchmarks/run.py why_large` checks it.
MEMORY_PER_BYTE: Final = 3.5  # of a table
MEMORY_PER_RECORD: Final = 700
_OFFSET_BYTES: Final = 4


class Selection(NamedTuple):
    """How many buckets are kept, of spans and log records and of metric points.

    Unless it `is_whole`, only the number points of metrics whose name matches `metrics` are kept.
    """

    metrics: re.Pattern[str]
    is_whole: bool = True
    n_trace_buckets: int = N_BUCKETS
    n_point_buckets: int = N_BUCKETS

    def intersect(self, other: Selection) -> Selection:
        return Selection(
            self.metrics,
            self.is_whole and other.is_whole,
            min(self.n_trace_buckets, other.n_trace_buckets),
            min(self.n_point_buckets, other.n_point_buckets),
        )

    def apply(self, held: Mixed, *, has_short_ids: bool) -> Mixed:
        if self.is_whole:
            return held
        dropped = {kind: np.ones(count_items(held, kind), np.bool_) for kind in POINTS}
        dropped["number_points"] = ~mark_points(held.metrics, self.metrics)
        dropped["number_points"] |= place_points(held.metrics) >= self.n_point_buckets
        for kind in ("spans", "logs"):
            buckets = place_ids(read_ids(held, kind), has_short_ids=has_short_ids)
            dropped[kind] = buckets >= self.n_trace_buckets
        return drop_items(held, dropped)


def read_ids(held: Mixed, kind: str) -> Int64:
    """int64[n, 2]: the trace ids of "spans" or "logs". Without one, a hash of the record."""
    ids = id_words(held.traces if kind == "spans" else held.logs, kind, "trace_id")
    if (is_alone := ~ids.any(axis=1, keepdims=True)).any():
        ids = np.where(is_alone, hash_contents(held, kind)[:, None], ids)
    return ids


def place_ids(ids: Int64, *, has_short_ids: bool) -> Int64:
    """Their buckets. If some ids were cut to 64 bits, only those bits keep a trace together."""
    return hash_columns(*ids.T[int(has_short_ids) :]) % N_BUCKETS


def place_points(metrics: Metrics) -> Int64:
    """The buckets of the number points. They go by time, so every series keeps some."""
    return hash_columns(metrics.numbers("number_points", "time_unix_nano")) % N_BUCKETS


def mark_points(metrics: Metrics, names: re.Pattern[str]) -> Mask:
    """By number point, whether the name of its metric matches."""
    is_wanted = Texts(*metrics.codes("metrics", "name")).matches(names.search)
    return np.asarray(is_wanted[metrics.numbers("number_points", "parent_id")])


def estimate_memory(table: Batches, kind: str) -> Int64:
    """By row of that batch. It does not depend on the other rows, or on how they were batched."""
    return (MEMORY_PER_BYTE * _measure_rows(table, kind)).astype(np.int64) + MEMORY_PER_RECORD


def _measure_rows(table: Batches, name: str) -> Int64:
    """With the rows that belong to each. A value counts each time that it is used."""
    batch = getattr(table, name)
    sizes = np.zeros(batch.num_rows, np.int64)
    for field in batch.schema if sizes.size else ():
        if pa.types.is_binary(field.type):
            sizes += _OFFSET_BYTES + _measure_texts(batch[field.name])
            continue
        sizes += field.type.bit_width // 8
        if pa.types.is_dictionary(field.type) and field.name != "key":
            codes, texts = table.codes(name, field.name)
            sizes += np.append(_measure_texts(texts), 0)[codes]
    for child, (column, parent) in table.signal.parents.items():
        if parent == name and getattr(table, child).num_rows:
            below = np.bincount(
                table.numbers(child, column), _measure_rows(table, child), sizes.size
            )
            sizes += below.astype(np.int64)
    return sizes


def _measure_texts(texts: pa.Array) -> Int64:
    if texts.null_count == len(texts):
        return np.zeros(len(texts), np.int64)
    return views.values(views.computed("binary_length", texts), null=0).astype(np.int64)
