"""Which traces a self-contained report has room for."""

from __future__ import annotations

import gzip
import io
from collections.abc import Mapping, Sequence
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Integers
from spanproof.findings.printable import printable
from spanproof.formats.otlp.json_writer import write_json
from spanproof.formats.otlp.protobuf_writer import Messages
from spanproof.order import build
from spanproof.order.names import Names
from spanproof.order.tree import reading_order
from spanproof.page.documents.embedded import Excerpt
from spanproof.page.documents.findings import Mark
from spanproof.page.trace.document import LOGS_MAX, describe_traces
from spanproof.page.trace.hiding import hide_in_table
from spanproof.page.trace.selection import find_spans, select_traces
from spanproof.recording import Recording
from spanproof.table import Table
from spanproof.table.logs import Logs
from spanproof.table.parts import take

SPANS_MAX: Final = 100_000  # with the examples of findings
FILL_MAX: Final = 10_000  # up to here, other traces are added
_ITEMS_A_SPAN: Final = 32  # so many attributes, events and links count as one more span
_ERRORS_MAX: Final = 50  # that a trace keeps where it is cut
_OTLP_BYTES_MAX: Final = 128 * 2**20
_PACKED_BYTES_MAX: Final = 8 * 2**20


def choose_excerpt(
    recording: Recording, examples: Sequence[str], marks: Mapping[str, list[Mark]]
) -> Excerpt | None:
    """The traces with the ids `examples`, then those with findings or errors, then the first.

    An example that is too large keeps its marked and failed spans, and those above them.
    """
    table, trace = recording.spans, recording.identity.trace + 1
    if not len(table):
        return None
    weight = _weigh_spans(table)
    sizes = np.bincount(trace, weight)
    ranked: list[Integers] = [
        trace[find_spans(table, "trace_id", list(marks))],
        trace[recording.call_attributes.failed],
        np.flatnonzero(sizes),
    ]
    others = [number for some in ranked for number in np.unique(some)[:FILL_MAX].tolist()]
    wanted = np.unique(trace[find_spans(table, "trace_id", examples)]).tolist() or others[:1]
    names, n_cut, room = Names(table), {}, float(SPANS_MAX)
    is_whole, keep = np.zeros(sizes.size, np.bool_), np.zeros(len(table), np.bool_)
    for n_done, number in enumerate(sorted(wanted, key=sizes.__getitem__)):
        share = room / (len(wanted) - n_done)
        room -= min(share, sizes[number])
        is_whole[number] = sizes[number] <= share
        if not is_whole[number]:
            rows = np.flatnonzero(trace == number)
            trace_id = printable(names.id_of(int(rows[0]), "trace_id"))
            alone = recording.with_spans(take(table, rows))
            kept = _cut_trace(alone, marks.get(trace_id, []), weight[rows], share)
            keep[rows[kept]], n_cut[trace_id] = True, rows.size - kept.size
    room -= SPANS_MAX - FILL_MAX
    for number in others:
        if not is_whole[number] and sizes[number] <= room:
            is_whole[number], room = True, room - sizes[number]
    spans, logs = select_traces(recording, keep | is_whole[trace])
    order = build(spans, temporal=recording.order.precedence is not None, vouched=recording.vouched)
    chosen = Recording(order, config=False)
    notes = (
        ["The input was read in parts, so log records are not shown."] if recording.is_part else []
    )
    traces = describe_traces(chosen, logs, marks, notes, n_cut, is_searched=True)
    return Excerpt(traces, _pack(spans, logs))


def _weigh_spans(table: Table) -> Int64:
    owners = (table.numbers(batch, "parent_id") for batch in ("span_attributes", "events", "links"))
    items = np.sum([np.bincount(owner, minlength=len(table)) for owner in owners], axis=0)
    return 1 + items // _ITEMS_A_SPAN


def _cut_trace(trace: Recording, marks: list[Mark], weight: Int64, room: float) -> Int32:
    """The rows that it keeps; with each span, its parent."""
    ids = [span_id for mark in marks for span_id in mark.span_ids]
    named = np.flatnonzero(find_spans(trace.spans, "span_id", ids)).tolist()
    failed = np.flatnonzero(trace.call_attributes.failed)[:_ERRORS_MAX].tolist()
    parent, is_needed = trace.identity.parent, np.zeros(weight.size, np.bool_)
    for lowest in named + failed:
        row = lowest
        while row >= 0 and not is_needed[row]:
            is_needed[row], row = True, parent[row]
    walk = reading_order(trace.order)[0]
    ranked = walk[np.argsort(~is_needed[walk], kind="stable")]
    return ranked[: max(int((np.cumsum(weight[ranked]) <= room).sum()), 1)]


def _pack(spans: Table, logs: Logs) -> bytes:
    if len(logs) > LOGS_MAX:
        return b""
    lines = io.BytesIO()
    for table in map(hide_in_table, filter(len, (spans, logs))):
        # A table holds a repeated text once, so its encoding can be far larger than it is.
        if Messages(table).requests.sizes.sum() > _OTLP_BYTES_MAX:
            return b""
        write_json(table, lines)
        lines.write(b"\n")
    if lines.tell() > _OTLP_BYTES_MAX:
        return b""
    packed = gzip.compress(lines.getbuffer(), 5, mtime=0)
    return packed if len(packed) <= _PACKED_BYTES_MAX else b""
