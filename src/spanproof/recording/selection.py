"""One trace or one span among many, by the first digits of its id."""

from __future__ import annotations

from collections.abc import Sequence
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
    identity = identify(Table.concat(read.table for read in readings))
    ids = {n: _padded(name) for n, name in _ids(identity).items()}
    distinct = dict(enumerate(dict.fromkeys(ids.values())))
    chosen = distinct[only(distinct, trace, "trace")]
    spellings = {chosen, _padded(chosen[16:])} if len(chosen) == 32 else {chosen}
    wanted = np.isin(identity.trace, [n for n, name in ids.items() if name in spellings])
    masks = np.split(wanted, np.cumsum([len(read.table) for read in readings])[:-1])
    kept = []
    for read, mask in zip(readings, masks, strict=True):
        log_ids = read.logs.logs["trace_id"].to_pylist()
        in_trace = np.array([bool(id_) and id_.hex() in spellings for id_ in log_ids], np.bool_)
        part = Reading.of(
            Mixed(
                traces=read.table.keep(mask, emptied=False),
                logs=read.logs.keep(in_trace, emptied=False),
            )
        )
        kept.append(
            replace(
                part,
                path=read.path,
                format=read.format,
                compression=read.compression,
                stored_bytes=read.stored_bytes,
                notes=read.notes,
                left_out=read.left_out,
                remarks=read.remarks,
            )
        )
    return kept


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
