"""Counters whose additions are all alike: how many had taken effect when each read did?

Decides by filling slots, one for each addition, in the order of their effects. Sound and complete;
keys with different amounts are left. O(n log n) time.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.history.operations import History, Outcome
from spanproof.topics.stores.linearizable.rules.line import Line, line_of, n_keys
from spanproof.topics.stores.linearizable.rules.ruled import Ruled, said, violated

RULE: Final = "slot rule"
READ, ADD = range(2)
WIDEST: Final = 2**62  # of numbers whose differences fit into 64 bits


def counter(history: History) -> Ruled:
    """The rule for a counter that is read, and that additions of one amount change."""
    from spanproof.kernels.rules_counter import bounds, fill

    left = np.zeros(n_keys(history), np.bool_)
    alive = (history.outcome != Outcome.FAIL) & (
        (history.f == ADD) | (history.outcome == Outcome.OK)
    )
    step = _steps(history, alive, left)
    if step is None:
        return Ruled(np.ones_like(left), np.zeros(0, np.int64), (), "", RULE)
    line = line_of(history, np.flatnonzero(alive & ~left[history.key]), founders=False)
    reads, adds = (np.flatnonzero(history.f[line.row] == f) for f in (READ, ADD))
    n_adds = np.bincount(line.key[adds], minlength=left.size)
    begin = np.concatenate([[0], np.cumsum(n_adds + 1)]).astype(np.int32)
    risen = history.values[history.ret[line.row[reads]]] - history.values[history.initial]
    shown, rest = np.divmod(risen, step[line.key[reads]])
    if (wrong := (rest != 0) | (shown < 0)).any() and history.complete:
        row = int(line.row[reads[np.argmax(wrong)]])
        return violated(
            left, [row], f"{said(history, row)}: no sum of the additions gives that value", RULE
        )
    many = wrong | (shown > n_adds[line.key[reads]])
    if many.any():
        return _too_few(history, left, line, reads, shown, adds, int(np.argmax(many)))
    slot = (begin[line.key[reads]] + shown).astype(np.int32)
    bound, filled = np.empty(2 * begin[-1], np.int32), np.empty(begin[-1], np.int32)
    low, high = line.low, line.high
    if (stuck := bounds(slot, low[reads], high[reads], begin, line.end, bound)) >= 0:
        ended = reads[high[reads] == bound[2 * stuck + 1]]
        began = reads[low[reads] == bound[2 * stuck]]
        return _fallen(history, left, line.row[[*began, *ended]].tolist())
    by_high = np.argsort(high[adds]).astype(np.int32)
    rank = np.empty_like(by_high)
    rank[by_high] = np.arange(by_high.size)
    heap = np.empty_like(rank)
    stuck = fill(low[adds], high[adds], by_high, rank, bound, begin, heap, filled)
    if stuck >= 0 and filled[stuck] < 0:
        i = int(np.flatnonzero(high[reads] == bound[2 * stuck + 1])[0])
        return _too_few(history, left, line, reads, shown, adds, i)
    if stuck >= 0:
        return _missed(history, left, line, reads, adds, bound, filled, stuck, begin)
    place = np.empty(line.row.size, np.int32)
    taken = np.flatnonzero(filled >= 0)
    place[adds[filled[taken]]] = 2 * taken
    place[reads] = 2 * slot + 1
    return Ruled(left, line.row[np.argsort(place, kind="stable")], (), "", RULE)


def _steps(history: History, alive: Mask, left: Mask) -> Int64 | None:
    """The amount of each key's additions, keys where that is not one being left; None where
    values are no numbers, or too large to subtract."""
    step = np.ones(left.size, np.int64)
    values, key = history.values, history.key
    number = values.dtype == np.int64 and history.initial >= 0
    if not number or max(-int(values.min()), int(values.max())) >= WIDEST:
        return None
    asked = np.where(history.f == ADD, history.arg, history.ret)
    left[key[alive & (asked < 0)]] = True
    adds = np.flatnonzero(alive & (history.f == ADD) & (asked >= 0))
    amount = values[asked[adds]]
    step[key[adds]] = amount
    left[key[adds[(amount != step[key[adds]]) | (amount == 0)]]] = True
    return step


def _fallen(history: History, left: Mask, core: list[int]) -> Ruled:
    names = [said(history, row) for row in core[:2]]
    reason = f"{names[1]} had returned when {names[0]} began: the counter went backwards"
    return violated(left, core[:2], reason, RULE)


def _too_few(
    history: History, left: Mask, line: Line, reads: Int64, shown: Int64, adds: Int64, i: int
) -> Ruled:
    """A read shows more additions than had begun; since the latest read that makes it plain."""
    if not history.complete:  # some additions may be missing
        return Ruled(np.ones_like(left), reads[:0], (), "", RULE)
    read, key = reads[i], line.key[reads[i]]
    adds = adds[(line.key[adds] == key) & (line.low[adds] < line.high[read])]
    ended = np.searchsorted(np.sort(line.high[adds]), line.low[reads])
    plain = (line.key[reads] == key) & (line.low[reads] < line.high[read])
    plain &= shown + adds.size - ended < shown[i]
    core, since = [int(line.row[read])], -1
    if plain.any():
        before = reads[np.flatnonzero(plain)[-1]]
        core.append(int(line.row[before]))
        since = int(line.low[before])
    adds = adds[line.high[adds] > since]
    after = f" after {said(history, core[1])}" if since >= 0 else ""
    reason = f"{said(history, core[0])}: only {adds.size} additions can have taken effect{after}"
    return violated(left, core + line.row[adds].tolist(), reason, RULE)


def _missed(
    history: History, left: Mask, line: Line, reads: Int64, adds: Int64, bound: Int32,
    filled: Int32, stuck: int, begin: Int32,
) -> Ruled:  # fmt: skip
    """Additions that had all returned when a read of less began, and began after one of more."""
    high = line.high[adds]
    latest = high[filled[stuck]]
    first = int(begin[np.searchsorted(begin, stuck, "right") - 1])
    slot = stuck - 1
    while slot > first and high[filled[slot]] <= latest:
        slot -= 1
    late = reads[line.low[reads] == bound[2 * stuck]]
    core = line.row[late].tolist()
    early = reads[line.high[reads] == bound[2 * slot + 1]] if slot > first else reads[:0]
    between = filled[slot + 1 : stuck + 1]
    after = f" after {said(history, int(line.row[early[0]]))}" if early.size else ""
    reason = (
        f"{said(history, core[0])}: {between.size} additions had already begun and returned{after}"
    )
    return violated(
        left, [*core, *line.row[early].tolist(), *line.row[adds[between]].tolist()], reason, RULE
    )
