"""The tables of a sample: made small, and sorted so that the order of the input leaves no mark."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeVar

import numpy as np

from spanproof.table import views
from spanproof.table.batches import Batches
from spanproof.table.copies import hash_rows
from spanproof.table.mixed import Mixed
from spanproof.table.parts import compacted, order_texts, take_groups

B = TypeVar("B", bound=Batches)


def compact(held: Mixed) -> Mixed:
    """With equal scopes stored once. Otherwise each record of a thin sample would have its own."""
    return _map_tables(_compact, held)


def sort(held: Mixed) -> Mixed:
    """By scope and then by time, with ties broken by content. `held` is compact."""
    return _map_tables(_sort, held)


def _map_tables(change: Callable[[Any], Any], held: Mixed) -> Mixed:
    def apply(table: B) -> B:
        return type(table)(**change(table).batches) if len(table) else table.empty()

    return Mixed(traces=apply(held.traces), metrics=apply(held.metrics), logs=apply(held.logs))


def _compact(table: B) -> B:
    records = table.signal.records
    _hashes, first, same = np.unique(
        hash_rows(table, "scopes"), return_index=True, return_inverse=True
    )
    scope = first[same].astype(np.int32)[table.numbers(records, "scope")]
    return compacted(table.with_columns(records, {"scope": views.column(scope)}))


def _sort(table: B) -> B:
    records = table.signal.records
    scope = np.argsort(np.argsort(hash_rows(table, "scopes")))[table.numbers(records, "scope")]
    time = {"spans": "start_time_unix_nano", "logs": "time_unix_nano"}.get(records)
    times = [table.numbers(records, time)] if time else []
    order = np.lexsort((hash_rows(table, records), *times, scope))
    table = take_groups(table, order, scope[order])[0]
    requests = views.column(np.zeros(table.resources.num_rows, np.int32))
    return order_texts(table.with_columns("resources", {"request": requests}), all_columns=True)
