"""Registers, maps without appends and compare-and-set, where no value is written twice.

Decides by clusters: a value's write and its readers, tied to others by compare-and-set. Sound and
complete where no compare-and-set failed; one that did is put where the order found allows it,
and where it does not, the key is left to a search. O(n log n) time, O(n) if sorted.
Source: Gibbons & Korach 1997.
"""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Bytes, Int32, Mask
from spanproof.history.operations import FALSE, NOTHING, TRUE, History, Outcome
from spanproof.topics.stores.linearizable.rules.chains import Chains, Conflict, arranged
from spanproof.topics.stores.linearizable.rules.line import Line, items_of, line_of, n_keys
from spanproof.topics.stores.linearizable.rules.ruled import Ruled, said, violated

RULE: Final = "cluster rule"
READ, WRITE, CAS = range(3)
ACCUSED: Final = 16  # failures without a place that are looked at
ORIGINS: Final = 20  # how many values back a core tells where one came from


class Seen(NamedTuple):
    """Operations on the line, with the number of the value that each found and wrote, or −1."""

    line: Line
    sees: Int32
    makes: Int32
    n_items: int
    kept: Bytes  # it took effect, and something depends on it
    extra: Int32  # operations that changed nothing, but had to happen: failed, or answer unknown


def registers(history: History) -> Ruled:
    """The rule for register, cas-register and kv."""
    from spanproof.kernels.rules_chains import chain

    left = np.zeros(n_keys(history), np.bool_)
    seen = _seen(history, left)
    line, n = seen.line, seen.line.row.size
    consumer, first = np.empty(seen.n_items, np.int32), np.empty(2 * seen.n_items, np.int32)
    following, order = np.empty(n, np.int32), np.empty(n, np.int32)
    begin = np.empty(n + 1, np.int32)
    scratch = consumer, first, following, order, begin
    chains = chain(seen.sees, seen.makes, seen.kept, *scratch)
    if chains < 0:
        return _twice(history, left, seen, -2 - chains, int(consumer[seen.sees[-2 - chains]]))
    unseen = np.flatnonzero((following == -2) & (seen.kept != 0))
    if unseen.size and history.complete:
        sure = unseen[history.outcome[line.row[unseen]] == Outcome.OK]
        return _nowhere(history, left, seen, int(sure[0]))
    left[line.key[unseen]] = True  # unless there is a violation without them
    begin = begin[: chains + 1]
    order = order[: begin[-1]]
    found = arranged(line, order, begin, _demands(seen, order, begin))
    if isinstance(found, Conflict):
        return _conflict(history, left, seen, order, begin, found)
    if not seen.extra.size:
        return _held(line, left, found.operations())
    placed = with_failures(line, seen.sees, seen.makes, seen.n_items, seen.extra, found)
    for i in placed.missing[:ACCUSED].tolist():
        if core := _always_there(seen, i):
            reason = (
                f"{said(history, int(line.row[i]))}: the register held the expected value the "
                "whole time"
            )
            return _violated(history, left, seen, core, reason)
    left[line.key[placed.missing]] = True
    return _held(line, left, placed.order)


def _held(line: Line, left: Mask, order: Int32) -> Ruled:
    row = line.row[order]
    kept = row >= 0
    if left.any():
        kept &= ~left[line.key[order]]
    return Ruled(left, row[kept], (), "", RULE)


def _always_there(seen: Seen, i: int) -> list[int]:
    """A failed compare-and-set, and what saw or wrote the value it expected, before it and after;
    nothing if that may have been away."""
    value, line = seen.sees[i], seen.line
    seers = np.flatnonzero((seen.sees == value) & (seen.kept != 0))
    writer = np.flatnonzero((seen.makes == value) & (seen.kept != 0))
    both = np.append(writer, seers)
    if not seers.size or not writer.size:
        return []
    first, last = int(both[np.argmin(line.high[both])]), int(seers[np.argmax(line.low[seers])])
    if line.high[first] > line.low[i] or line.low[last] < line.high[i]:
        return []
    return [i, first, last, *_causes(seen, last)[1:]]


def _seen(history: History, left: Mask) -> Seen:
    """What each operation found and wrote; keys for which the rule does not hold are `left`."""
    from spanproof.kernels.rules_chains import needed

    alive = history.outcome != Outcome.FAIL
    if history.object == "kv":  # append and delete
        left[history.key[alive & (history.f > WRITE)]] = True
    unknown = (history.f != READ) & (history.arg == NOTHING)
    if history.object == "cas-register":
        answer = (history.ret == TRUE) | (history.ret == FALSE) | (history.outcome != Outcome.OK)
        unknown |= (history.f == CAS) & ((history.new == NOTHING) | ~answer)
    left[history.key[alive & unknown]] = True
    line = line_of(history, np.flatnonzero(alive & ~left[history.key]), founders=True)
    row, founder = line.row, line.row < 0
    f, ret, outcome = (column[row] for column in (history.f, history.ret, history.outcome))
    f[founder], outcome[founder] = WRITE, Outcome.OK
    ok, failed = outcome == Outcome.OK, (f == CAS) & (ret == FALSE)
    sees = np.where(f == READ, ret, np.where(f == CAS, history.arg[row], NOTHING))
    makes = np.where(f == WRITE, history.arg[row], np.where(f == CAS, history.new[row], NOTHING))
    makes[founder], makes[failed] = history.initial, NOTHING
    sees[(f == READ) & ~ok] = NOTHING
    (sees, makes), n_items = items_of(line.key, sees, makes, n_values=len(history.values))
    _leave_repeated(line, sees, makes, n_items, left)
    live = ~left[line.key]
    extra = live & ok & (failed | ((f == READ) & (sees < 0)))
    kept = (live & ok & ~extra).astype(np.uint8)
    if not ok.all():
        needed(sees, makes, np.empty(n_items, np.int32), np.empty(row.size, np.int32), kept)
    return Seen(line, sees, makes, n_items, kept, np.flatnonzero(extra).astype(np.int32))


def _leave_repeated(line: Line, sees: Int32, makes: Int32, n_items: int, left: Mask) -> None:
    """Keys are left where a value that was seen was written twice, or was there at first too."""
    written = makes >= 0
    repeated = np.bincount(makes[written], minlength=n_items) > 1
    if not repeated.any():
        return
    found = np.zeros(n_items, np.bool_)
    found[sees[sees >= 0]] = True
    left[line.key[written][(repeated & found)[makes[written]]]] = True


def _demands(seen: Seen, order: Int32, begin: Int32) -> Int32:
    """Where a compare-and-set returned that failed on the last value of a chain; see `arrange`."""
    failed = seen.extra[seen.sees[seen.extra] >= 0]
    if not failed.size:
        return np.zeros(0, np.int32)
    written = np.flatnonzero(seen.makes[order] >= 0)
    last = written[np.searchsorted(written, begin[1:]) - 1]
    chain = np.full(seen.n_items, -1, np.int32)
    chain[seen.makes[order[last]]] = np.arange(last.size)
    since = np.full((seen.line.size, 2), -1, np.int32)
    since[seen.line.high[failed], 0] = seen.line.low[failed]
    since[seen.line.high[failed], 1] = chain[seen.sees[failed]]
    return since.reshape(-1)


def _twice(history: History, left: Mask, seen: Seen, second: int, first: int) -> Ruled:
    one, two = (said(history, int(seen.line.row[i])) for i in (first, second))
    reason = f"{one} and {two} both replaced the same value, which was written only once"
    return _violated(history, left, seen, [second, first, *_causes(seen, second)[1:]], reason)


def _nowhere(history: History, left: Mask, seen: Seen, i: int) -> Ruled:
    causes = _causes(seen, i)
    if seen.sees[causes[-1]] in seen.makes[causes]:
        reason = (
            f"{said(history, int(seen.line.row[i]))} found a value that can only have been "
            "written after it"
        )
        return _violated(history, left, seen, causes, reason)
    reason = f"{said(history, int(seen.line.row[causes[-1]]))}: no client had written that value"
    return _violated(history, left, seen, causes[-1:], reason)


def _causes(seen: Seen, i: int) -> list[int]:
    """This operation, the one that wrote what it found, and so on, until there is none or again."""
    written = np.flatnonzero((seen.makes >= 0) & (seen.kept != 0))
    producer = dict(zip(seen.makes[written].tolist(), written.tolist(), strict=True))
    found = {i: None}
    while (at := producer.get(int(seen.sees[next(reversed(found))]))) is not None:
        if at in found:
            break
        found[at] = None
    return list(found)


def _conflict(
    history: History, left: Mask, seen: Seen, order: Int32, begin: Int32, conflict: Conflict
) -> Ruled:
    low, high = seen.line.low[order], seen.line.high[order]
    one, two = conflict
    told: list[int] = []
    if two < 0:  # `one` is a place: what its chain has before it began after its return
        start = int(begin[np.searchsorted(begin, one, "right") - 1])
        told = [start + int(np.flatnonzero(low[start:one] > high[one])[-1]), one]
    else:
        ours, theirs = (np.arange(begin[c], begin[c + 1]) for c in (one, two))
        first, last = high[theirs].min(), low[theirs].max()
        for side in (ours, theirs):  # of each chain, two operations that are near one another
            ended, began = side[high[side] < last][-1], side[low[side] > first][0]
            told = [*told, int(began), int(ended)]
            first, last = high[ended], low[began]
        told = [told[0], told[3], told[2], told[1]]
        for pair, chain in ((told[:2], one), (told[2:], two)):
            if seen.line.row[order[begin[chain]]] < 0:  # what was there at first came first
                told = [*pair, pair[1], int(begin[chain])]
    names = [said(history, int(seen.line.row[order[place]])) for place in told]
    reason = f"{names[1]} returned before {names[0]} began, "
    if two < 0:
        reason += "but must have taken effect after it"
    else:
        reason += (
            f"and {names[3]} returned before {names[2]} began: neither value can be the older one"
        )
    links = _links(seen.makes[order], begin, told)
    return _violated(history, left, seen, order[[*told, *links]].tolist(), reason)


def _links(makes: Int32, begin: Int32, places: list[int]) -> list[int]:
    """Places of what wrote the values that these places of chains found, and those between."""
    found: list[int] = []
    chains = (np.searchsorted(begin, places, "right") - 1).tolist()
    for chain in dict.fromkeys(chains):
        own = [place for place, of in zip(places, chains, strict=True) if of == chain]
        start = int(begin[chain])
        written = start + np.flatnonzero(makes[start : max(own) + 1] >= 0)
        first = int(np.searchsorted(written, min(own), "right")) - 1
        found += written[max(first - ORIGINS, 0) :].tolist()
    return found


def _violated(history: History, left: Mask, seen: Seen, core: list[int], reason: str) -> Ruled:
    """These operations, and for those of unknown outcome one that saw their effect."""
    told = list(core)
    for i in told:  # grows
        row, value = int(seen.line.row[i]), seen.makes[i]
        if row >= 0 and history.outcome[row] != Outcome.OK and value not in seen.sees[told]:
            told.append(int(np.flatnonzero((seen.sees == value) & (seen.kept != 0))[0]))
    return violated(left, [int(seen.line.row[i]) for i in told], reason, RULE)


# -- Operations that changed nothing, put into the order of those that did. A compare-and-set that
# failed saw another value than it expected; a read whose answer nobody knows saw any. Decides a
# place for each. Sound: what has none is accused only if its value was there all the while. Not
# complete: chains are moved where that makes room, but not all ways are tried.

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
