"""Mutexes that are released by whoever acquired them.

Decides by holds: an acquisition and its release are a cluster, as a value and its reads are. Sound
and complete where every process acquires and releases in turn: of those that do, nobody can
release for another, since the first to acquire is the only one that has anything to release.
O(n log n) time.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int32
from spanproof.history.operations import History, Outcome
from spanproof.topics.stores.linearizable.rules.chains import Conflict, arranged
from spanproof.topics.stores.linearizable.rules.line import Line, line_of, n_keys
from spanproof.topics.stores.linearizable.rules.ruled import Ruled, said, violated

RULE: Final = "cluster rule"
ACQUIRE, RELEASE = range(2)


def holds(history: History) -> Ruled:
    """The rule for a mutex."""
    left = np.full(n_keys(history), not history.complete)
    f, key = history.f, history.key
    alive = (history.outcome == Outcome.OK) | ((history.outcome == Outcome.INFO) & (f == RELEASE))
    left[key[alive & (history.process < 0)]] = True
    line = line_of(history, np.flatnonzero(alive & ~left[key]), founders=False)
    order = np.lexsort((history.process[line.row], line.key)).astype(np.int32)
    f, key, process = f[line.row[order]], line.key[order], history.process[line.row[order]]
    first = (np.diff(key, prepend=-1) != 0) | (np.diff(process, prepend=-1) != 0)
    apart = np.append(line.high[order[:-1]] < line.low[order[1:]], True)
    wrong = np.where(first, f != ACQUIRE, f == np.roll(f, 1)) | ~(apart | np.roll(first, -1))
    left[key[wrong]] = True
    order = order[~left[key]]
    taken = np.flatnonzero(history.f[line.row[order]] == ACQUIRE)
    released = np.full(taken.size, -1, np.int32)  # −1: held until the end
    kept = np.diff(taken, append=order.size) == 2
    released[kept] = order[taken[kept] + 1]
    taken = order[taken]
    open_ = taken[~kept]
    if (twice := np.diff(line.key[np.sort(open_)], prepend=-1) == 0).any():
        pair = [np.sort(open_)[np.argmax(twice) - k] for k in (0, 1)]
        names = [said(history, int(line.row[i])) for i in pair]
        reason = f"{names[0]} and {names[1]} both returned, and neither was released"
        return violated(left, line.row[pair], reason, RULE)
    released[~kept] = line.row.size + np.arange(open_.size)
    pairs = np.stack([taken, released], axis=1).reshape(-1)
    begin = np.arange(0, pairs.size + 1, 2, dtype=np.int32)
    held = _until_the_end(line, open_)
    found = arranged(held, pairs, begin, np.zeros(0, np.int32))
    if isinstance(found, Conflict):
        one, two = (held.row[pairs[2 * hold : 2 * hold + 2]] for hold in found)
        names = [said(history, int(rows[0])) for rows in (one, two)]
        reason = f"{names[0]} and {names[1]} had both returned before either was released"
        return violated(left, [*one, *two], reason, RULE)
    rows = held.row[found.operations()]
    return Ruled(left, rows[rows >= 0], (), "", RULE)


def _until_the_end(line: Line, open_: Int32) -> Line:
    """The line with a release at the end of its key for each of these acquisitions."""
    end = line.end[line.key[open_]]
    return line._replace(
        row=np.concatenate([line.row, np.full(open_.size, -1)]),
        low=np.concatenate([line.low, end]),
        high=np.concatenate([line.high, end]),
    )
