"""Operations that changed nothing, put into the order of those that did.

A compare-and-set that failed saw another value than it expected; a read whose answer nobody knows
saw any. Decides a place for each. Sound: what has none is accused only if its value was there all
the while. Not complete: chains are moved where that makes room, but not all ways are tried.
"""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32
from spanproof.topics.stores.linearizable.rules.chains import Chains
from spanproof.topics.stores.linearizable.rules.line import Line

ROUNDS: Final = 8
MOVES: Final = 64  # in a round


class Placed(NamedTuple):
    """All operations in order, and those without a place."""

    order: Int32
    missing: Int32


def with_failures(
    line: Line, sees: Int32, makes: Int32, n_items: int, extra: Int32, chains: Chains
) -> Placed:
    """The order of chains with the others. `extra`: their numbers; they `see` what was not there.

    O(n) for each of a few rounds.
    """
    extra = extra[np.argsort(line.low[extra])]
    for _ in range(ROUNDS):
        order = chains.operations()
        slot = _slots(line, sees, makes, n_items, extra, order)
        missing = extra[slot < 0]
        if not missing.size:
            break
        written = np.flatnonzero(makes[chains.order] >= 0)
        moved = False
        for i in missing[:MOVES].tolist():
            place = written[makes[chains.order[written]] == sees[i]]
            moved |= chains.part(chains.of(int(place[0])), int(line.high[i]), line)
        if not moved:
            break
    merged = np.argsort(np.concatenate([np.arange(order.size), slot]), kind="stable")
    return Placed(np.concatenate([order, extra])[merged], missing)


def _slots(
    line: Line, sees: Int32, makes: Int32, n_items: int, extra: Int32, order: Int32
) -> Int32:
    """The place in `order` that each follows; −1 for none."""
    from spanproof.kernels.rules_chains import insert

    place = np.full(line.row.size, -1, np.int32)
    place[order] = np.arange(order.size)
    writes = np.flatnonzero(makes[order] >= 0)
    lives = np.full((n_items + 1, 2), -1, np.int32)  # the last: of no value
    lives[makes[order[writes]], 0] = writes
    lives[makes[order[writes]], 1] = np.append(writes[1:], order.size)
    slot = np.empty(extra.size, np.int32)
    scratch = np.empty(line.size, np.int32), np.empty(line.size + 1, np.int32)
    not_here, until = lives[sees[extra]].T.copy()
    insert(line.low, line.high, place, not_here, until, extra, line.size, *scratch, slot)
    return slot
