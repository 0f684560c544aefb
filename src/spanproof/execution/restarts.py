"""Where a process was started again under the same name: its counters begin again.

Tasks, locks, variables and channels count their operations, so a number that comes twice belongs
to two lives. The restart is placed in the longest pause between the two, at which no span of the
process runs, no child is cut from its parent, and no counter goes on. Where there is no such
pause, the two ran at once and stay one process.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.execution.numbering import dense
from spanproof.table.identity import Identity
from spanproof.vocabulary import concurrency as names
from spanproof.vocabulary.attributes import THREAD_ID

if TYPE_CHECKING:
    from spanproof.execution.records import Records

PAUSE_MIN_NS: Final = 50_000_000
"""A shorter pause is no restart: whoever numbers operations by hand may repeat a number."""


class _Pairs(NamedTuple):
    """Records of one counter: those with the same number, and those where it goes on by one."""

    repeated: Int64  # [2, k], the earlier one first
    continued: Int64


def count_restarts(identity: Identity, records: Records, instance: Int32) -> Int32 | None:
    """int32[spans]: how often the span's instance had been started again; None where never.

    One sort of each kind of counter, and O(n log n) where a number comes twice.
    """
    repeated, continued = find_pairs(records, instance)
    if not repeated.size:
        return None
    burst, pause, owner = _find_bursts(identity, records, instance, continued)
    earlier, later = burst[repeated]
    latest = np.full(pause.size, -1, np.int64)  # the last burst before it with one of its numbers
    np.maximum.at(latest, later[earlier < later], earlier[earlier < later])
    begins, since = np.zeros(pause.size, np.bool_), 0
    for here in np.flatnonzero(latest >= 0).tolist():
        if (before := int(latest[here])) >= since:
            since = before + 1 + int(np.argmax(pause[before + 1 : here + 1]))
            begins[since] = True
    if not begins.any():
        return None
    total = np.cumsum(begins)
    return (total - total[np.searchsorted(owner, owner)])[burst].astype(np.int32)


def find_pairs(records: Records, instance: Int32) -> tuple[Int32, Int32]:
    """int32[2, k] each: spans at which a counter has the same number, and at which it goes on."""
    process = instance[records.span]
    found = [_pair(records, process, *counter) for counter in _counters(records)]
    repeated, continued = (records.span[np.hstack(part)] for part in zip(*found, strict=True))
    return repeated, continued


def _counters(records: Records) -> Iterator[tuple[Mask, Int32, Int64]]:
    """(the records that count, whose counter it is, the number) for each kind of counter."""
    task = records.codes(names.PROC)
    task = np.where(task >= 0, task, records.codes(THREAD_ID))
    yield records.known, task, records.numbers(names.SEQ)
    acquired = records.named(names.LOCK_ACQUIRE) & records.has(names.LOCK_OUTCOME, names.ACQUIRED)
    acquired &= records.has(names.LOCK_KIND, "mutex")
    yield acquired, records.codes(names.LOCK_ID), records.numbers(names.LOCK_SEQ)
    accessed = records.named(names.MEMORY_ACCESS)
    yield accessed, records.codes(names.MEMORY_LOCATION), records.numbers(names.MEMORY_SEQ)
    sent = records.named(names.CHANNEL_SEND) & records.has(names.CHANNEL_OUTCOME, "ok")
    yield sent, records.codes(names.CHANNEL_ID), records.numbers(names.MESSAGE_SEQ)


def _pair(records: Records, process: Int32, counts: Mask, owner: Int32, number: Int64) -> _Pairs:
    rows = np.flatnonzero(counts & (owner >= 0) & (number >= 0))
    counter, number, start = dense(process[rows], owner[rows]), number[rows], records.start[rows]
    key = dense(counter, number)
    if key.max(initial=-1) + 1 == key.size:
        return _Pairs(*np.zeros((2, 2, 0), np.int64))
    by_number, by_time = np.lexsort((start, key)), np.lexsort((number, start, counter))
    repeated = np.stack([by_number[:-1], by_number[1:]])[:, np.diff(key[by_number]) == 0]
    one, other = by_time[:-1], by_time[1:]
    goes_on = (counter[one] == counter[other]) & (number[other] == number[one] + 1)
    before = np.full(rows.size, -1, np.int64)  # the last record with the same number
    before[repeated[1]] = repeated[0]
    # Spans start in another order than they count: that one may be the successor instead.
    goes_on &= (before[other] < 0) | (start[one] - start[before[other]] > start[other] - start[one])
    return _Pairs(rows[repeated], rows[np.stack([one, other])[:, goes_on]])


def _find_bursts(
    identity: Identity, records: Records, instance: Int32, continued: Int32
) -> tuple[Int64, Int64, Int32]:
    """Stretches of work without a restart, by instance and time.

    (the burst of each span, the pause before each burst, its instance)
    """
    start = identity.table.numbers("spans", "start_time_unix_nano")
    reach = np.maximum(start, identity.table.numbers("spans", "end_time_unix_nano"))
    np.maximum.at(reach, records.span, records.start)  # a span without an end has its events
    child = np.flatnonzero(identity.parent >= 0)
    child = child[instance[identity.parent[child]] == instance[child]]
    for one, other in ((child, identity.parent[child]), continued):
        np.maximum.at(reach, one, start[other])
        np.maximum.at(reach, other, start[one])
    order, pause = measure_pauses(instance, start, reach)
    begins = pause >= PAUSE_MIN_NS
    burst = np.empty(order.size, np.int64)
    burst[order] = np.cumsum(begins) - 1
    return burst, pause[begins], instance[order][begins]


NO_PAUSE: Final = np.iinfo(np.int64).max


def measure_pauses(group: Int32 | Int64, start: Int64, end: Int64) -> tuple[Int64, Int64]:
    """(intervals by group and start; for each, how long after all before it had ended it began).

    Negative where one still runs; `NO_PAUSE` for the first of a group. O(n log n).
    """
    from spanproof.kernels.sweeps import measure_gaps

    order = np.lexsort((start, group))
    pause = np.empty(order.size, np.int64)
    ordered = (one[order].astype(np.int64, copy=False) for one in (group, start, end))
    measure_gaps(*ordered, NO_PAUSE, pause)
    return order, pause
