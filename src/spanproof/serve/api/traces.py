"""Whole traces for Jaeger's APIs, as they were sent but without copies, in OTLP's JSON.

The traces of an answer are fetched and written together, since they share their records.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import islice
from typing import Final

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.errors import LimitError
from spanproof.formats.otlp.json_parts import SpanTexts
from spanproof.formats.otlp.outline import read_outline, select_items
from spanproof.formats.store.reader import StoreReader
from spanproof.recording.rules.duplicate_exact import drop_copies
from spanproof.serve.api.budget import Deadline, Found, OutOfTimeError
from spanproof.serve.query.traces import decode_requests, fetch_traces
from spanproof.table.identity import identify

FETCH_BYTES_MAX: Final = 128 * 2**20
ANSWER_BYTES_MAX: Final = 64 * 2**20
BATCH_BYTES_MAX: Final = 24 * 2**20  # of protobuf; as JSON, it about fills an answer
_BATCH_TRACES_MAX: Final = 1024
_JOINED_BYTES: Final = 2**18


def collect_traces(
    reader: StoreReader,
    trace_ids: Iterator[bytes],
    deadline: Deadline,
    convert: Callable[[bytes], bytes],
) -> Found[bytes]:
    """The answer to a search: these traces in this order, as `convert` makes them of OTLP's JSON.

    The iterator gives distinct ids, and may raise OutOfTimeError or LimitError; the traces that
    it gave before are still returned. Memory: the answer, and the protobuf of one batch of traces.
    """
    advice = "narrow the time range, or name a service or an operation"
    too_slow = f"the search stopped after {deadline.seconds:g} s; {advice}"
    traces: list[bytes] = []
    waiting: list[bytes] = []
    size, n_at_once, gap = 0, _BATCH_TRACES_MAX, ""
    while True:
        is_late = bool(traces) and deadline.has_passed()
        try:
            for trace_id in islice(trace_ids, 0 if gap else max(n_at_once - len(waiting), 0)):
                waiting.append(trace_id)  # noqa: PERF402 - those before an exception must stay
        except OutOfTimeError:
            gap = too_slow
        except LimitError as error:
            gap = error.found
        if not waiting or is_late:
            return Found(traces, too_slow if waiting else gap)
        batch = waiting[:n_at_once]
        try:
            documents = render_traces(reader, batch, BATCH_BYTES_MAX if batch[1:] else None)
        except LimitError as error:
            if not batch[1:]:
                return Found(traces, error.found)
            n_at_once = max(len(batch) // 8, 1)
            continue
        for document in documents:
            if size > ANSWER_BYTES_MAX:
                return Found(
                    traces, f"it is cut after {ANSWER_BYTES_MAX >> 20} MiB; lower the limit"
                )
            traces.append(convert(document))
            size += len(traces[-1])
        del waiting[:n_at_once]
        n_at_once = min(2 * n_at_once, _BATCH_TRACES_MAX)


def render_traces(
    reader: StoreReader, trace_ids: Sequence[bytes], bytes_max: int | None = None
) -> Iterator[bytes]:
    """A document for each trace that is stored, once and in the order asked for. O(bytes).

    Raises LimitError at once if their protobuf exceeds `bytes_max`, by default FETCH_BYTES_MAX.
    """
    request, traces = _fetch_spans(reader, trace_ids, bytes_max or FETCH_BYTES_MAX)
    texts = SpanTexts(request)
    rows = np.flatnonzero(_mark_originals(request, traces, texts.span_ids))
    rows = rows[np.argsort(traces[rows], kind="stable")]
    return texts.write_documents(rows, traces[rows])


def _fetch_spans(
    reader: StoreReader, trace_ids: Sequence[bytes], bytes_max: int
) -> tuple[bytearray, Int64]:
    """One request of the traces' spans, and for each span the index of its trace."""
    request, traces, sizes = bytearray(), [np.zeros(0, np.int64)], np.zeros(len(trace_ids))
    for piece in fetch_traces(reader, trace_ids, joined_bytes=_JOINED_BYTES):
        request += piece.data
        traces.append(own := piece.traces[piece.is_wanted])
        np.add.at(sizes, own, len(piece.data) / own.size)
        if len(request) > bytes_max:
            largest = trace_ids[int(sizes.argmax())]
            raise LimitError(
                f"over {bytes_max >> 20} MiB of spans are too many for one answer;"
                f" read the trace {largest.hex()} from the directory with `spanproof show`"
            )
    return request, np.concatenate(traces)


def _mark_originals(request: bytearray, traces: Int64, span_ids: Int64) -> Mask:
    """False for each copy of an earlier span. Only spans that share their ids are decoded."""
    order = np.lexsort((span_ids, traces))
    repeats = np.flatnonzero((np.diff(span_ids[order]) == 0) & (np.diff(traces[order]) == 0))
    is_original = np.ones(traces.size, np.bool_)
    if not repeats.size:
        return is_original
    shares_id, data = ~is_original, bytes(request)
    shares_id[order[repeats]] = shares_id[order[repeats + 1]] = True
    data = select_items(data, read_outline("traces", data, bounded=False), shares_id)
    change = drop_copies(identify(decode_requests([data])))
    if change and change.kept is not None:
        is_original[shares_id] = change.kept
    return is_original
