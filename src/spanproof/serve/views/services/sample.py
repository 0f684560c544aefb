"""A bounded sample of traces, chosen while the index is read, and its spans.

Traces that arrived together are chosen together, so that few records have to be read.
"""

from __future__ import annotations

import heapq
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
_BYTES_MAX: Final = 32 << 20
_ITEMS_MAX: Final = 4 * TRACE_SPANS_MAX
Trace = tuple[bytes, int]
"""Its id, and the number of its spans."""


class TraceSample:
    """Every trace of at most TRACE_SPANS_MAX spans has the same chance."""

    def __init__(self) -> None:
        self._runs: list[tuple[int, list[Trace]]] = []

    def add(self, trace_ids: np.ndarray, size: Int32) -> None:
        """The traces of a part, in the order of their arrival; those of size 0 do not count."""
        traces = np.flatnonzero((size > 0) & (size <= TRACE_SPANS_MAX))
        rank = hash_traces(trace_ids[traces[::_RUN_TRACES]])
        last = self._runs[-1][0] if len(self._runs) == _RUNS_MAX else np.iinfo(np.int64).max
        runs = np.flatnonzero(rank <= last)
        for run in runs[np.argsort(rank[runs])[:_RUNS_MAX]].tolist():
            own = traces[run * _RUN_TRACES :][:_RUN_TRACES]
            members = zip(trace_ids[own].view("V16").tolist(), size[own].tolist(), strict=True)
            self._runs.append((int(rank[run]), [*members]))
        self._runs = heapq.nsmallest(_RUNS_MAX, self._runs)

    def list_traces(self) -> list[Trace]:
        """Large traces take one of each run rather than a few whole runs."""
        turns = (run[nth : nth + 1] for nth in range(_RUN_TRACES) for _rank, run in self._runs)
        return take_traces(trace for turn in turns for trace in turn)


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
