"""One trace or one span among many, by the first digits of its id."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace

import numpy as np

from spanproof.errors import UsageError
from spanproof.formats.readers import Reading
from spanproof.order.names import Names
from spanproof.table import Table
from spanproof.table.identity import Identity, identify
from spanproof.table.mixed import Mixed


def alone(identity: Identity, trace: str) -> Identity:
    """The only trace whose id begins so, by itself. Raises UsageError."""
    return identify(identity.table.keep(identity.trace == only(_ids(identity), trace, "trace")))


def keep_trace(readings: Sequence[Reading], trace: str) -> list[Reading]:
    """The inputs with only the spans and log records of the trace whose id begins with the text.

    The inputs are not repaired yet, so spans whose trace id was cut to 64 bits are kept too. An
    empty text keeps everything. Raises UsageError.
    """
    if not trace:
        return list(readings)
    spellings = spell_trace(list_traces(Table.concat(read.table for read in readings)), trace)
    return [keep_spellings(read, spellings) for read in readings]


def list_traces(table: Table) -> list[str]:
    """The distinct trace ids in order of appearance, with those of 64 bits padded."""
    return list(dict.fromkeys(map(_padded, _ids(identify(table)).values())))


def spell_trace(ids: Iterable[str], trace: str) -> set[str]:
    """The only id that begins with the text, and the same cut to 64 bits. Raises UsageError."""
    distinct = dict(enumerate(ids))
    chosen = distinct[only(distinct, trace, "trace")]
    return {chosen, _padded(chosen[16:])} if len(chosen) == 32 else {chosen}


def keep_spellings(read: Reading, spellings: set[str]) -> Reading:
    """The input with only the spans and log records that have one of these trace ids."""
    identity = identify(read.table)
    wanted = [n for n, name in _ids(identity).items() if _padded(name) in spellings]
    log_ids = read.logs.logs["trace_id"].to_pylist()
    in_trace = np.array([bool(id_) and id_.hex() in spellings for id_ in log_ids], np.bool_)
    spans = read.table.keep(np.isin(identity.trace, wanted), emptied=False)
    return with_records(read, Mixed(traces=spans, logs=read.logs.keep(in_trace, emptied=False)))


def with_records(read: Reading, records: Mixed) -> Reading:
    """The same input, as if it held only these records."""
    return replace(
        Reading.of(records),
        path=read.path,
        format=read.format,
        compression=read.compression,
        stored_bytes=read.stored_bytes,
        notes=read.notes,
        left_out=read.left_out,
        remarks=read.remarks,
    )


def _ids(identity: Identity) -> dict[int, str]:
    """The id of each trace, by its number."""
    names = Names(identity.table)
    numbers, first = np.unique(identity.trace, return_index=True)
    return {
        int(n): names.id_of(int(row), "trace_id") for n, row in zip(numbers, first, strict=True)
    }


def _padded(trace_id: str) -> str:
    return trace_id.zfill(32) if len(trace_id) == 16 else trace_id


def only(ids: dict[int, str], text: str, what: str) -> int:
    """The key of the only id that begins with a text. Raises UsageError."""
    found = [key for key, name in ids.items() if name.startswith((text.lower(), text))]
    exact = [key for key in found if ids[key] in {text, text.lower()}]
    found = exact or found
    if not found:
        first = next(iter(ids.values()), "")
        raise UsageError(f"there is no {what} {text!r}", f"the first is {first}" if first else "")
    if len(found) > 1:
        raise UsageError(f"{len(found)} {what}s begin with {text!r}", "give more digits")
    return found[0]
