"""Finds one trace in a feed of any size, so that it can be analysed in memory."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from functools import partial
from typing import Final, TypeVar

import numpy as np
import pyarrow as pa

from spanproof.arrays import Mask
from spanproof.errors import LimitError, UsageError
from spanproof.formats.reading import Reading
from spanproof.recording.files import is_whole_id
from spanproof.recording.selection import keep_spellings, list_traces, spell_trace, with_records
from spanproof.scale.engine import Engine, Stage, Task
from spanproof.scale.feed import Feed
from spanproof.scale.options import format_size
from spanproof.table import Table, views
from spanproof.table.batches import Batches
from spanproof.table.logs import Logs
from spanproof.table.metrics import Metrics
from spanproof.table.mixed import Mixed
from spanproof.table.parts import compacted

B = TypeVar("B", bound=Batches)
_IDS_MAX: Final = 1000  # that begin with the text, and are counted for the message
_MEMORY_PER_BYTE: Final = 4  # of the table, to analyse it

_Piece = tuple[Reading, Mixed]  # a reading with its tables emptied, and its records of the trace


def read_trace(engine: Engine, feed: Feed, trace: str) -> list[Reading]:
    """What `keep_trace` leaves of the feed's inputs. Raises UsageError, and LimitError.

    Unless the id is given in full, the feed is read twice: spans whose id was cut to 64 bits can
    only be recognised once the rest of the id is known.
    """
    is_whole = is_whole_id(trace)
    spellings = spell_trace([trace.lower()] if is_whole else _find_ids(engine, feed, trace), trace)
    stage = Stage("reading", len(feed.input_numbers), partial(_select, feed, spellings), feed.reads)
    emptied: list[list[Reading]] = []
    records: dict[int, list[Mixed]] = {number: [] for number in feed.input_numbers}
    n_bytes = 0
    for number, pieces in zip(feed.input_numbers, engine.run(stage), strict=True):
        emptied.append([reading for reading, _kept in pieces])
        records[number] += (kept for _reading, kept in pieces)
        n_bytes += _measure(pieces)
        _refuse_large(n_bytes, engine, trace)
    return [
        with_records(reading, Mixed.concat(records.get(number, ())))
        for number, reading in enumerate(feed.join(emptied))
    ]


def _find_ids(engine: Engine, feed: Feed, trace: str) -> list[str]:
    """Those that begin with the text, and the first of all, which a message may name."""
    stage = Stage("searching", len(feed.input_numbers), partial(_list_ids, feed, trace), feed.reads)
    ids: dict[str, None] = {}
    for found in engine.run(stage):
        _add_ids(ids, found, trace)
        if len(ids) > _IDS_MAX + 1 and not {trace, trace.lower()} & ids.keys():
            raise UsageError(f"over {_IDS_MAX:,} traces begin with {trace!r}", "give more digits")
    return list(ids)


def _list_ids(feed: Feed, trace: str, task: Task) -> list[str]:
    ids: dict[str, None] = {}
    for reading in feed.read(task):
        candidates = _may_begin(reading.table.spans["trace_id"], [trace.lower()])
        candidates[:1] = True
        found = list_traces(reading.table.keep(candidates))
        _add_ids(ids, found, trace)
        if len(ids) > _IDS_MAX + 1:
            break
    return list(ids)


def _add_ids(ids: dict[str, None], found: list[str], trace: str) -> None:
    for each in found:
        if not ids or each.startswith((trace, trace.lower())):
            ids[each] = None


def _select(feed: Feed, spellings: set[str], task: Task) -> list[_Piece]:
    pieces = []
    for reading in feed.read(task):
        spans, logs = reading.table, reading.logs
        candidates = Mixed(
            traces=spans.keep(_may_begin(spans.spans["trace_id"], spellings)),
            logs=logs.keep(_may_begin(logs.logs["trace_id"], spellings)),
        )
        kept = keep_spellings(Reading.of(candidates), spellings)
        emptied = replace(reading, table=Table.empty(), logs=Logs.empty(), metrics=Metrics.empty())
        pieces.append((emptied, Mixed(traces=_compact(kept.table), logs=_compact(kept.logs))))
    return pieces


def _may_begin(ids: pa.Array, beginnings: Iterable[str]) -> Mask:
    """Ids of another length are null in the column, so each of them may."""
    digits = np.frombuffer(views.id_bytes(ids).tobytes().hex().encode(), np.uint8).reshape(-1, 32)
    possible = ~views.valid(ids)
    for text in beginnings:
        wanted = np.frombuffer(text.encode(errors="replace")[:32], np.uint8)
        possible |= (digits[:, : wanted.size] == wanted).all(axis=1)
    return possible


def _compact(table: B) -> B:
    return type(table)(**compacted(table).batches) if len(table) else table.empty()


def _measure(pieces: list[_Piece]) -> int:
    return sum(table.nbytes for _reading, kept in pieces for table in kept.tables)


def _refuse_large(n_bytes: int, engine: Engine, trace: str) -> None:
    if n_bytes * _MEMORY_PER_BYTE > (room := engine.task_bytes * engine.n_workers):
        raise LimitError(
            f"trace {trace} takes more than the {format_size(room)} of memory that there is for it",
            hint="a trace is never split, so raise --memory",
        )
