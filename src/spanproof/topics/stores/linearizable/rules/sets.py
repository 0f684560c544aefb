"""Sets: each element is an object of its own, there or not.

Decides elements that come once and go once at most. Sound and complete for these; keys with others
are left. O(n log n) time, for the sorting. Refuses to know reads of a whole set.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.history.operations import FALSE, NOTHING, TRUE, History, Outcome
from spanproof.topics.stores.linearizable.rules.inside import (
    ADD,
    LOOK,
    MISS,
    TAKE,
    Accused,
    Inside,
    inside_of,
)
from spanproof.topics.stores.linearizable.rules.line import items_of, line_of, n_keys
from spanproof.topics.stores.linearizable.rules.ruled import Ruled, said, violated

RULE: Final = "element rule"
CONTAINS, READ = 2, 3


def elements(history: History) -> Ruled:
    """The rule for a set."""
    left = np.zeros(n_keys(history), np.bool_)
    unsure = history.outcome == Outcome.INFO
    alive = (history.outcome != Outcome.FAIL) & ~(unsure & (history.f >= CONTAINS))
    answered = (history.ret == TRUE) | (history.ret == FALSE)
    strange = (history.f == READ) | (history.arg == NOTHING) | ~(answered | unsure)
    left[history.key[alive & strange]] = True
    rows = np.flatnonzero(alive & ~strange)
    rows = rows[_once(history, rows, left)]
    if not rows.size:
        return Ruled(left, rows, (), "", RULE)
    line = line_of(history, rows, founders=False)
    f, seen = history.f[line.row], history.ret[line.row] != FALSE
    what = np.where(f == ADD, np.where(seen, ADD, LOOK), np.where(seen, f, MISS)).astype(np.uint8)
    inside = inside_of(history, line, what, history.arg[line.row])
    placed = inside if isinstance(inside, Accused) else _placed(history, inside)
    if isinstance(placed, Accused):
        if history.complete:
            return violated(left, placed.rows.tolist(), placed.reason, RULE)
        return Ruled(np.ones_like(left), rows[:0], (), "", RULE)
    return Ruled(left, placed[~left[history.key[placed]]], (), "", RULE)


def _once(history: History, rows: Int64, left: Mask) -> Mask:
    """Operations on elements that come once at most, and go once; keys with others are left.

    An operation of unknown outcome may be the one: it never returned, so that it can always
    take effect later than it matters. Where nothing goes, an addition beside a sure one is idle.
    """
    f, key = history.f[rows], history.key[rows]
    (item,), n_items = items_of(key, history.arg[rows], n_values=len(history.values))
    unsure = history.outcome[rows] == Outcome.INFO
    sure = ~unsure & (history.ret[rows] == TRUE)
    (added, maybe_added), (removed, maybe_removed) = (
        [np.bincount(item[(f == what) & which], minlength=n_items) for which in (sure, unsure)]
        for what in (ADD, TAKE)
    )
    gone = removed + maybe_removed
    idle = (added == 1) & (gone == 0)
    often = (added > 1) | (gone > 1) | (~idle & (added + maybe_added > 1))
    never = (added + maybe_added == 0) & (removed == 0)  # nothing is there to be removed
    left[key[often[item]]] = True
    kept: Mask = ~often[item] & ~(unsure & np.where(f == ADD, idle[item], never[item]))
    return kept


def _placed(history: History, inside: Inside) -> Int64 | Accused:
    """Rows in order, or one that missed an element while it must have been there."""
    line, item, what = inside.line, inside.item, inside.what
    comes = np.append(inside.since - 1, 2**31 - 1)[item]  # the last: of what never came
    goes = np.maximum(comes, np.append(inside.until, 0)[item])
    early = line.low <= comes
    at = np.where(early, line.low, np.maximum(line.low, goes))
    missed = np.flatnonzero((what == MISS) & (at >= line.high))
    if missed.size:
        i = int(missed[0])
        told = [i, *inside.seen[item[i]].tolist()]
        added, first, last = (told[k] for k in (1, 3, 4))
        early_one = added if line.high[added] == inside.since[item[i]] else first
        names = [said(history, int(line.row[k])) for k in (i, early_one, last)]
        until = (
            f" and {names[2]} began later" if told[2] >= 0 else ", and nothing removed the element"
        )
        core = line.row[[k for k in told if k >= 0]]
        return Accused(core, f"{names[0]} began after {names[1]} had returned{until}", least=True)
    at = np.where(what == MISS, at, np.where(what == TAKE, goes, np.clip(line.low, comes, goes)))
    at = np.where(what == ADD, comes, at).astype(np.int64)
    role = np.array([1, 3, 2, 0])[what] + np.where((what == MISS) & ~early, 4, 0)
    order = np.argsort((at * (inside.since.size + 1) + item + 1) * 5 + role, kind="stable")
    unseen = (what == ADD) & (item < 0)  # of unknown outcome, and nobody saw it
    rows: Int64 = line.row[order[~unseen[order]]]
    return rows
