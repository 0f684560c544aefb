"""Who asked, one thing after the other; and whether that is so.

Decides which attribute names the session. A client does one thing at a time, so operations of one
session that overlap show that the name is that of something else (a pool, a service). Touching
intervals are in order here: clocks are coarse.
"""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np
import pyarrow as pa

from spanproof.arrays import Int32, Int64, distinct
from spanproof.history.recorded.mapping import Mapping, source
from spanproof.history.recorded.places import Places
from spanproof.table import views
from spanproof.vocabulary import operations as names

USUAL: Final = (
    source(f"attr:{names.SESSION}"),
    source("attr:session.id"),
    source("attr:spanproof.proc"),
    source("resource:service.instance.id+attr:thread.id"),
    source("span:trace"),
)
"""Where a mapping names nothing: the first that a span has; if its sessions overlap, the next."""


class Sessions(NamedTuple):
    """Who asked for each operation.

    process   int32[c]  row of `names`; −1 where nobody can tell, or not in which order
    overlaps  int64[k, 2]  pairs of operations that one session did at once; then nothing can be
                           said of sessions
    """

    process: Int32
    names: pa.StringArray
    overlaps: Int64


def sessions(places: Places, mapping: Mapping, rows: Int64, begin: Int64, end: Int64) -> Sessions:
    """The sessions of the operations told by these spans. O(n log n)."""
    first: Sessions | None = None
    options = mapping.process or USUAL
    for i in range(1 if mapping.process else len(options)):
        process = np.full(rows.size, -1, np.int32)
        known: dict[str, int] = {}
        for option in options[i:]:
            missing = np.flatnonzero(process < 0)
            if not missing.size:
                break
            codes, texts = places.names(option)
            codes = codes[rows[missing]]
            used = distinct(codes[codes >= 0])
            number = np.full(len(texts) + 1, -1, np.int32)
            number[used] = [known.setdefault(texts[code], len(known)) for code in used.tolist()]
            process[missing] = number[codes]
        at_once = overlaps(process, begin, end, places.coarse_ns[rows])
        found = Sessions(untied(process, begin), views.strings(known), at_once)
        if not found.overlaps.size:
            return found
        first = first or found
    return first or Sessions(np.full(rows.size, -1, np.int32), views.strings(()), rows[:0])


def overlaps(process: Int32, begin: Int64, end: Int64, coarse_ns: Int64) -> Int64:
    """int64[k, 2]: neighbours in a session of which the second certainly began before the first
    had ended.

    If any two operations of a session overlap, two neighbours do. Those that began in one tick of
    the clock are no proof. O(n log n).
    """
    before, after = _neighbours(process, begin, end)
    at_once = (begin[after] > begin[before]) & (begin[after] + coarse_ns[after] <= end[before])
    return np.stack([before[at_once], after[at_once]], axis=1)


def untied(process: Int32, begin: Int64) -> Int32:
    """The sessions, but for operations that began at one time with another: nobody can tell which
    came first. O(n log n)."""
    before, after = _neighbours(process, begin, begin)
    tied = begin[after] == begin[before]
    found = process.copy()
    found[before[tied]] = found[after[tied]] = -1
    return found


def _neighbours(process: Int32, begin: Int64, end: Int64) -> tuple[Int64, Int64]:
    """Operations of one session and the next ones there, by their beginnings."""
    order = np.lexsort((end, begin, process))
    order = order[process[order] >= 0]
    before, after = order[:-1], order[1:]
    same = process[before] == process[after]
    return before[same], after[same]


def left_alone(process: Int32, unknown: Int64, begin: Int64, known: pa.StringArray) -> Sessions:
    """The sessions without what may still go on while they do: those are sessions of their own.

    `unknown`: operations without an answer. Whoever gave one up and went on does not wait for it,
    so nothing follows it; the last one of a session stays in it.
    """
    last = np.full(len(known) + 1, np.iinfo(np.int64).min)
    np.maximum.at(last, process, begin)
    alone = unknown[(process[unknown] >= 0) & (begin[unknown] < last[process[unknown]])]
    if not alone.size:
        return Sessions(process, known, alone)
    process, texts = process.copy(), known.to_pylist()
    for row in alone.tolist():
        name = texts[process[row]]
        process[row] = len(texts)
        texts.append(f"{name}, given up {len(texts) - len(known) + 1}")
    return Sessions(process, views.strings(texts), alone[:0])
