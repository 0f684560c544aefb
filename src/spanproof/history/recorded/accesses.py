"""Recorded accesses of shared variables as operations on registers.

Decides when each took effect: after the access before it in its task, and before it was told. What
a variable held at first is what its first access read, if that was a read; it counts as written
before everything. An atomic access counts as its write. Refuses to know races.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

import numpy as np
import pyarrow as pa

from spanproof.arrays import Int32, Int64, Mask
from spanproof.execution.numbering import dense, distinct
from spanproof.execution.records import Records
from spanproof.history.operations import NIL, NOTHING, Assumed, History, Outcome
from spanproof.history.recorded.answer import Recorded, left
from spanproof.history.recorded.cells import Pool
from spanproof.table import views
from spanproof.table.identity import Identity
from spanproof.vocabulary import concurrency as names
from spanproof.vocabulary.attributes import THREAD_ID

NAME: Final = "shared variables"
NO_VALUE: Final = "accesses without a value"
UNKNOWN_CHANGE: Final = "accesses of variables that were changed in an unknown way"
_READ, _WRITE = 0, 1


def accesses(identity: Identity, records: Records | None = None) -> Recorded | None:
    """Every access whose value was recorded; None where there is none. O(n log n).

    Variables get the same values again and again, so in a window no value is taken to be unique.
    """
    records = Records(identity) if records is None else records
    if not len(records) or not (records.codes(names.MEMORY_VALUE) >= 0).any():
        return None
    task, where = records.codes(names.PROC), records.codes(names.MEMORY_LOCATION)
    task = np.where(task < 0, records.codes(THREAD_ID), task)
    made = records.named(names.MEMORY_ACCESS) & (task >= 0) & (where >= 0)
    rows = np.flatnonzero(made)
    who, at = (dense(records.process[rows], codes[rows]) for codes in (task, where))
    value = records.codes(names.MEMORY_VALUE)[rows]
    reads = records.has(names.MEMORY_OP, "read")[rows]
    number, turn = (records.numbers(key)[rows] for key in (names.SEQ, names.MEMORY_SEQ))
    unknown = np.isin(at, at[~reads & (value < 0)])
    kept = np.flatnonzero((value >= 0) & ~unknown)
    if (number < 0).any():  # times are the next best
        number = records.start[rows]
    order = kept[np.lexsort((number[kept], who[kept]))]
    history = _history(
        _Names(records, rows), order, who[order], at[order], value[order], reads[order], turn[order]
    )
    span = records.span[rows]
    return Recorded(
        name=NAME,
        of_one_process=True,
        history=replace(history, assumed=frozenset()) if records.is_window else history,
        spans=len(identity.table),
        left_out=left({NO_VALUE: span[value < 0], UNKNOWN_CHANGE: span[unknown & (value >= 0)]}),
    )


class _Names:
    """What records call tasks and variables, with their process where there are several."""

    def __init__(self, records: Records, rows: Int64) -> None:
        self.records, self.rows = records, rows

    def of(self, numbers: Int64, order: Int64, *keys: str) -> tuple[Int32, pa.StringArray]:
        """(the numbers made dense, a name each)."""
        known, place = distinct(numbers)
        first = np.zeros(known.size, np.int64)
        first[place[::-1]] = self.rows[order][::-1]
        several = len(self.records.instances) > 1
        names_ = []
        for record in first.tolist():
            codes = [int(self.records.codes(key)[record]) for key in keys]
            text = next((self.records.texts[code].as_py() for code in codes if code >= 0), "")
            process = self.records.instances[int(self.records.process[record])]
            names_.append(f"{text} of {process}" if several else text)
        return place.astype(np.int32), views.strings(names_)


def _history(
    texts: _Names, order: Int64, task: Int64, where: Int64, value: Int32, reads: Mask, turn: Int64
) -> History:
    records, n = texts.records, order.size
    time = records.start[texts.rows[order]]
    # An access is told after it was made, and its task's next one is made after that.
    told = time.copy()
    fresh = np.r_[True, np.diff(task) != 0][:n]
    ends = np.flatnonzero(np.r_[fresh[1:], [True]][:n])
    for begin, end in zip(np.flatnonzero(fresh).tolist(), ends.tolist(), strict=True):
        told[begin : end + 1] = np.maximum.accumulate(time[begin : end + 1])
    first_ns = int(told.min()) - 1 if n else 0
    before = np.r_[[first_ns], told[:-1]][:n]
    before[fresh] = first_ns
    keys, key_names = texts.of(where, order, names.MEMORY_LOCATION)
    process, task_names = texts.of(task, order, names.PROC, THREAD_ID)

    pool = Pool()
    used, place = distinct(value)
    cells = pool.cells([records.texts[code].as_py() for code in used.tolist()])
    (codes,), values = pool.coded(cells)
    value = codes[place]
    by_turn = np.lexsort((turn, keys))
    lead = by_turn[np.r_[True, np.diff(keys[by_turn]) != 0][:n]]
    held = lead[reads[lead] & (turn[lead] == 1)]  # what was there before anybody came
    m = held.size
    wrote = np.r_[~reads, np.ones(m, np.bool_)]
    value = np.r_[value, value[held]]
    made = [f"{name} at first" for name in views.taken(key_names, keys[held]).to_pylist()]
    return History(
        object="register",
        process=np.r_[process, len(task_names) + np.arange(m)].astype(np.int32),
        key=np.r_[keys, keys[held]].astype(np.int32),
        f=np.where(wrote, _WRITE, _READ).astype(np.uint8),
        arg=np.where(wrote, value, NOTHING).astype(np.int32),
        new=np.full(n + m, NOTHING, np.int32),
        ret=np.where(wrote, NOTHING, value).astype(np.int32),
        invoke=np.r_[before, np.full(m, first_ns - 2)],
        returned=np.r_[told, np.full(m, first_ns - 1)],
        outcome=np.full(n + m, Outcome.OK, np.uint8),
        values=values,
        functions=("read", "write"),
        initial=NIL,
        processes=pa.concat_arrays([task_names, views.strings(made)]),
        keys=key_names,
        row=np.r_[records.span[texts.rows[order]], records.span[texts.rows[order[held]]]].astype(
            np.int64
        ),
        complete=False,
        assumed=frozenset({Assumed.NO_REPEATS}),
    )
