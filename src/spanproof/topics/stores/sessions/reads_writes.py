"""A history of registers or a map as reads and writes, those of each session in its order.

Decides what counts: a failed operation does not, an unknown one only if somebody read from it.
Refuses to judge, and to invent a session order where operations of one process overlap.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Mask, join_ranges
from spanproof.guards.budget import check_deadline
from spanproof.history.operations import FALSE, NEVER, NIL, NOTHING, History, Outcome

READ, WRITE, CAS = 0, 1, 2  # places of functions, as in vocabulary.consistency.OBJECTS
APPEND, DELETE = 2, 3


class ReadsWrites(NamedTuple):
    """Reads and writes; n of them, by session, in its order.

    row      int64[n]  of the history
    session  int32[n]  row of the history's processes
    key      int32[n]
    seen     int32[n]  code of what was read; NOTHING if nothing was
    put      int32[n]  code of what was written; NOTHING
    open     bool[n]   it may have taken effect at any time after its invocation
    initial  code of what each key holds at first
    doubts   what was left out, so that "holds" cannot be said; empty if nothing was
    """

    row: Int64
    session: Int32
    key: Int32
    seen: Int32
    put: Int32
    open: Mask
    initial: int
    doubts: tuple[str, ...]

    def keep(self, mask: Mask | Int64) -> ReadsWrites:
        """These alone, in that order."""
        row, session, key, seen, put, open_, initial, doubts = self
        return ReadsWrites(
            row[mask], session[mask], key[mask], seen[mask], put[mask], open_[mask], initial, doubts
        )


class Unordered(NamedTuple):
    """Why a history has no session order."""

    reason: str
    rows: tuple[int, ...]


CAS_FAILED: Final = "a failed compare-and-set, which does not show the value that it found"
APPENDED: Final = "keys that were appended to"


def told(history: History) -> ReadsWrites | Unordered:
    """Reads and writes of a register, a CAS register or a map. O(n·log n)."""
    f, ok = history.f, history.outcome == Outcome.OK
    seen = np.where((f == READ) & ok, history.ret, NOTHING).astype(np.int32)
    put = np.where(f == WRITE, history.arg, NOTHING).astype(np.int32)
    used = (history.outcome != Outcome.FAIL) & ((seen != NOTHING) | (put != NOTHING))
    doubts = []
    if history.object == "kv":
        deleted = f == DELETE
        put[deleted] = NIL
        used |= deleted & (history.outcome != Outcome.FAIL)
        appended = (f == APPEND) & (history.outcome != Outcome.FAIL)
        if appended.any():
            used &= ~np.isin(history.key, history.key[appended])
            doubts.append(APPENDED)
    elif history.object == "cas-register":
        failed = (f == CAS) & ok & (history.ret == FALSE)
        swapped = (f == CAS) & (history.outcome != Outcome.FAIL) & ~failed
        seen[swapped], put[swapped] = history.arg[swapped], history.new[swapped]
        used |= swapped
        doubts += [CAS_FAILED] * bool(failed.any())
    rows = np.flatnonzero(used)
    process = history.process[rows]
    if (process < 0).any():
        at = rows[process < 0][:1]
        return Unordered("the session of an operation is unknown", tuple(at.tolist()))
    rows = rows[np.lexsort((history.returned[rows], history.invoke[rows], process))]
    open_ = ~ok[rows] | (history.returned[rows] == NEVER)
    found = ReadsWrites(
        row=rows,
        session=history.process[rows],
        key=history.key[rows],
        seen=seen[rows],
        put=put[rows],
        open=open_,
        initial=history.initial,
        doubts=tuple(doubts),
    )
    return _overlapping(history, found) or found


def _overlapping(history: History, told: ReadsWrites) -> Unordered | None:
    """Two operations of one session of which neither waits for the other.

    Clocks tick coarsely: one that begins at the very moment the last one ended comes after it.
    """
    ended = np.append(np.flatnonzero(~told.open), -1)
    before = ended[np.cumsum(~told.open)[:-1] - 1]  # the last that was answered; −1
    next_ = np.arange(1, told.row.size)
    clash = (before >= 0) & (told.session[before] == told.session[next_])
    clash &= history.invoke[told.row[next_]] < history.returned[told.row[before]]
    if not clash.any():
        return None
    at = int(clash.argmax())
    name = history.processes[int(told.session[before[at]])].as_py()
    return Unordered(
        f"operations of session {name} overlap, so they have no order; help: give each client its "
        "own session",
        (int(told.row[before[at]]), int(told.row[next_[at]])),
    )


def touching(history: History, rows: Sequence[int]) -> bool:
    """Does a session's order of these rest on two that touch? Real time has none for them."""
    ended: dict[int, int] = {}
    for row in sorted(rows, key=lambda row: (int(history.invoke[row]), int(history.returned[row]))):
        session = int(history.process[row])
        if ended.get(session, int(history.invoke[row]) - 1) >= history.invoke[row]:
            return True
        if history.outcome[row] == Outcome.OK and history.returned[row] != NEVER:
            ended[session] = int(history.returned[row])
    return False


class Sources(NamedTuple):
    """For each read the writes it may have read from.

    first   int32[n]  place in `writes` of the first …
    many    int32[n]  … and how many there are; one more where the initial value is the same
    writes  int64[w]  accesses that write, by key and value
    initial bool[n]   it may be what was there at first
    """

    first: Int32
    many: Int32
    writes: Int64
    initial: Mask


def sources(told: ReadsWrites) -> Sources:
    """Who wrote what was read. O(n·log n)."""
    writes = np.flatnonzero(told.put != NOTHING)
    width = np.int64(max(int(told.put.max(initial=0)), int(told.seen.max(initial=0))) + 8)
    written = told.key[writes] * width + told.put[writes]
    by_value = np.argsort(written, kind="stable")
    writes, written = writes[by_value], written[by_value]
    reads = np.flatnonzero(told.seen != NOTHING)
    read = told.key[reads] * width + told.seen[reads]
    first, count = np.zeros((2, told.row.size), np.int32)
    first[reads] = np.searchsorted(written, read)
    count[reads] = np.searchsorted(written, read, "right") - first[reads]
    return Sources(first, count, writes, (told.seen == told.initial) & (told.seen != NOTHING))


def without_unread(told: ReadsWrites) -> ReadsWrites:
    """Unknown operations that had no effect, or may as well have had none, are left out: those that
    found what nobody wrote, and those whose write nobody needs who certainly had an effect."""
    while told.open.any():
        check_deadline()
        found = sources(told)
        idle = told.open & (told.seen != NOTHING) & (found.many == 0) & ~found.initial
        kept = _with_sources(told, ~told.open) & ~idle
        if kept.all():
            break
        told = told.keep(kept)
    return told


def with_sources(told: ReadsWrites, rows: Iterable[int]) -> ReadsWrites:
    """These rows of the history, and every write that one of them may have read."""
    return told.keep(_with_sources(told, np.isin(told.row, np.fromiter(rows, np.int64))))


def _with_sources(told: ReadsWrites, kept: Mask) -> Mask:
    found = sources(told)
    more = np.flatnonzero(kept)
    while more.size:
        place = join_ranges(found.first[more], found.many[more])
        more = np.unique(found.writes[place])
        more = more[~kept[more]]
        kept[more] = True
    return kept
