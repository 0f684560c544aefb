"""Finds spans by their ids, and copies traces with their log records out of a recording."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Mask
from spanproof.findings.printable import printable
from spanproof.order.names import Names
from spanproof.recording import Recording
from spanproof.table import Table, views
from spanproof.table.batches import Batches
from spanproof.table.identity import raw_ids
from spanproof.table.logs import Logs
from spanproof.table.parts import compacted, take, take_groups


def find_spans(table: Table, column: str, ids: Sequence[str]) -> Mask:
    """The spans that have one of these ids, as `Names` spells them."""
    found, wanted = find_records(table, column, ids), set(ids)
    if odd := list(raw_ids(table, "spans", column)):
        names = Names(table)
        found[odd] = [printable(names.id_of(row, column)) in wanted for row in odd]
    return found


def find_records(table: Batches, column: str, ids: Sequence[str]) -> Mask:
    """The spans or log records that have one of these ids, in hex."""
    batch = table.signal.records
    own = _read_ids(table, batch, column)
    digits = 2 * own.itemsize
    plain = [one for one in set(ids) if len(one) == digits and not one.strip("0123456789abcdef")]
    keys = np.frombuffer(bytes.fromhex("".join(plain)), own.dtype)
    return _match_ids(own, keys) & views.valid(getattr(table, batch).column(column))


def select_traces(recording: Recording, chosen: Mask) -> tuple[Table, Logs]:
    """These spans, and the log records of their traces."""
    rows = np.flatnonzero(chosen)
    # Writers need ascending scopes, which the spans of several parts do not have.
    run = np.cumsum(np.diff(recording.spans.numbers("spans", "scope")[rows], prepend=-1) != 0)
    spans = compacted(take_groups(recording.spans, rows, run)[0])
    logs, ids = recording.logs, _read_ids(spans, "spans", "trace_id")
    own = _match_ids(_read_ids(logs, "logs", "trace_id"), ids[ids != b""])
    logs = compacted(take(logs, np.flatnonzero(own & views.valid(logs.logs.column("trace_id")))))
    return replace(spans, part=None), replace(logs, part=None)


def _read_ids(table: Batches, batch: str, column: str) -> npt.NDArray[np.bytes_]:
    ids = views.id_bytes(getattr(table, batch).column(column))
    return ids.reshape(-1).view(f"S{ids.shape[1]}")


def _match_ids(ids: npt.NDArray[np.bytes_], keys: npt.NDArray[np.bytes_]) -> Mask:
    """Their last eight bytes are compared first, since numbers sort faster than bytes."""
    n_words = ids.itemsize // 8
    ends, key_ends = (each.view(np.int64)[n_words - 1 :: n_words] for each in (ids, keys))
    found = np.isin(ends, key_ends)
    found[found] = np.isin(ids[found], keys)
    return found
