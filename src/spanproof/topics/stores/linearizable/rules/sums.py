"""Fetch-and-add of amounts above zero: every answer tells its place.

Decides by sorting answers, and by replaying time in that order. Sound and complete where all
additions answered; where one did not, a gap in the sums is no violation, and the key is left.
O(n log n) time.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.history.operations import History, Outcome
from spanproof.topics.stores.linearizable.rules.line import line_of, n_keys
from spanproof.topics.stores.linearizable.rules.ruled import Ruled, said, violated

RULE: Final = "order of sums"
READ, ADD = range(2)


def sums(history: History) -> Ruled:
    """The rule for a number that is read, and that additions change and tell."""
    left = np.zeros(n_keys(history), np.bool_)
    values, f, key = history.values, history.f, history.key
    if values.dtype != np.int64 or history.initial < 0:
        return Ruled(np.ones_like(left), np.zeros(0, np.int64), (), "", RULE)
    sure = history.outcome == Outcome.OK
    adds = (f == ADD) & (history.outcome != Outcome.FAIL)
    strange = (sure & (history.ret < 0)) | (adds & (history.arg < 0))
    adds &= ~strange
    strange[adds] = values[history.arg[adds]] < 0
    left[key[strange]] = True
    open_ = np.full(left.size, not history.complete)  # sums may be missing
    open_[key[adds & ~sure]] = True
    line = line_of(history, np.flatnonzero(sure & ~left[key]), founders=False)
    found = values[history.ret[line.row]]
    amount = np.where(f[line.row] == ADD, values[np.maximum(history.arg[line.row], 0)], 0)
    order = np.lexsort((amount > 0, found, line.key))
    key, found, amount = line.key[order], found[order], amount[order]
    first = np.diff(key, prepend=-1) > 0
    due = np.where(first, values[history.initial], np.roll(found + amount, 1))
    row = line.row[order]
    if (twice := found < due).any():
        i = int(np.argmax(twice))
        if first[i]:
            return violated(
                left,
                [row[i]],
                f"{said(history, row[i])}: that is less than the initial value",
                RULE,
            )
        reason = (
            f"{said(history, row[i - 1])} left the counter higher than {said(history, row[i])} "
            "found it"
        )
        return violated(left, [row[i], row[i - 1]], reason, RULE)
    low, high = line.low[order], line.high[order]
    if (late := np.maximum.accumulate(low) > high).any():
        i = int(np.argmax(late))
        j = int(np.flatnonzero(low[:i] > high[i])[-1])
        reason = f"{said(history, row[i])} returned before {said(history, row[j])} began"
        return violated(
            left, [row[j], row[i]], f"{reason}, but must have taken effect after it", RULE
        )
    gap = found > due
    if (sure_gap := gap & ~open_[key]).any():
        i = int(np.argmax(sure_gap))
        return violated(
            left,
            [row[i]],
            f"{said(history, row[i])}: no sum of the additions gives that value",
            RULE,
        )
    left[key[gap]] = True
    return Ruled(left, row[~left[key]], (), "", RULE)
