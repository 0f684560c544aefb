"""A bounded sample of traces, chosen while the index is read, and its spans.

Traces that arrived together are chosen together, so that few records have to be read.
"""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Integers
from spanproof.errors import LimitError
from spanproof.formats.store.reader import StoreReader
from spanproof.recording import Recording
from spanproof.serve.decoding import decode_messages
from spanproof.serve.query.spans import KeySet, hash_traces
from spanproof.serve.query.traces import fetch_traces
from spanproof.serve.views.services.groups import Example
from spanproof.serve.why.task import Task
from spanproof.table.hashes import hash_columns, id_words

SPANS_MAX: Final = 6000  # the last trace may exceed it
TRACE_SPANS_MAX: Final = 20_000
_RUNS_MAX: Final = 64
_RUN_TRACES: Final = 16
_RUN: Final = np.dtype(
    [("rank", "<i8"), ("ids", "V16", _RUN_TRACES), ("sizes", "<i4", _RUN_TRACES)]
)
_BYTES_MAX: Final = 32 << 20
_ITEMS_MAX: Final = 4 * TRACE_SPANS_MAX
Trace = tuple[bytes, int]
"""Its id, and the number of its spans."""


class TraceSample:
    """Every trace of at most TRACE_SPANS_MAX spans has the same chance."""

    def __init__(self) -> None:
        self.runs = np.zeros(0, _RUN)

    def add(self, trace_ids: np.ndarray, size: Int32) -> None:
        """The traces of a part, in the order of their arrival; those of size 0 do not count."""
        traces = np.flatnonzero((size > 0) & (size <= TRACE_SPANS_MAX))
        rank = hash_traces(trace_ids[traces[::_RUN_TRACES]])
        best = np.argsort(rank)[:_RUNS_MAX]
        places = best[:, None] * _RUN_TRACES + np.arange(_RUN_TRACES)
        members, runs = traces.take(places, mode="clip"), np.empty(best.size, _RUN)
        runs["rank"], runs["ids"] = rank[best], trace_ids.view("V16")[members]
        runs["sizes"] = size[members] * (places < traces.size)
        self.add_runs(runs)

    def add_runs(self, runs: np.ndarray) -> None:
        """Those of another sample."""
        runs = np.append(self.runs, runs)
        self.runs = runs[np.argsort(runs["rank"], kind="stable")[:_RUNS_MAX]]

    def list_traces(self) -> list[Trace]:
        """Large traces take one of each run rather than a few whole runs."""
        ids, sizes = (self.runs[field].T.reshape(-1) for field in ("ids", "sizes"))
        return take_traces(zip(ids[sizes > 0].tolist(), sizes[sizes > 0].tolist(), strict=True))


def take_traces(traces: Iterable[Trace], n_spans_max: int = SPANS_MAX) -> list[Trace]:
    """The first distinct ones, until they have so many spans."""
    taken: dict[Trace, None] = {}
    for trace in traces:
        if n_spans_max <= 0:
            break
        if trace not in taken and trace[1] <= TRACE_SPANS_MAX:
            taken[trace], n_spans_max = None, n_spans_max - trace[1]
    return list(taken)


class SampleReader:
    """Keeps the last sample, since a few new spans seldom change it. Not thread-safe."""

    def __init__(self, reader: StoreReader, task: Task) -> None:
        self.store, self.task = reader, task
        self._last: dict[frozenset[Trace], Recording] = {}

    def read(self, *lists: list[Trace]) -> Recording:
        """These traces. If they are too large, the first of each list."""
        if (key := frozenset(trace for traces in lists for trace in traces)) not in self._last:
            self._last.clear()
            self._last[key] = self.read_once(*lists)
        return self._last[key]

    def read_once(self, *lists: list[Trace]) -> Recording:
        """The same, without keeping them."""
        while True:
            with suppress(LimitError):
                ids = [trace_id for traces in lists for trace_id, _size in traces]
                pieces = fetch_traces(self.store, ids, bytes_max=_BYTES_MAX, items_max=_ITEMS_MAX)
                messages = [("traces", piece.data) for piece in pieces]
                return decode_messages(messages, self.task, is_partial=True)[0]
            lists = tuple(traces[: len(traces) // 4] for traces in lists)


def hash_own_traces(recording: Recording) -> Int64:
    """By row: the hash of its trace's id."""
    return hash_traces(id_words(recording.spans, "spans", "trace_id").reshape(-1))


def find_rows(recording: Recording, examples: list[Example]) -> Integers:
    """The row of each example, or −1."""
    traces = hash_traces(np.array([one.trace_id for one in examples], "S16"))
    wanted = KeySet(hash_columns(traces, np.array([one.span_id for one in examples], np.int64)))
    span_id = id_words(recording.spans, "spans", "span_id")[:, 0]
    number = wanted.find(hash_columns(hash_own_traces(recording), span_id))
    rows = np.full(len(wanted) + 1, -1)
    rows[number] = np.arange(number.size)
    return rows[wanted.number]
