"""Does a configuration follow from the one before it, and always by the same table?

Sound: what is told here no Turing machine does, whatever its δ. Complete for the steps between
recorded configurations, as far as their tapes were recorded. O(cells recorded). Source: Sipser,
3rd ed., §3.1: δ changes one cell and moves the head by one.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from spanproof.topics.machines.turing.runs import Seen, TracedRun


class Fault(NamedTuple):
    """What is wrong between configurations: `what` as a sentence, with their spans."""

    code: str
    what: str
    seen: tuple[Seen, ...]


class Entry(NamedTuple):
    """What a trace shows of δ: the next state, what was written, and the way of the head."""

    following: str
    written: str | None
    move: int


def faults(run: TracedRun) -> Iterator[Fault]:
    """Everything that is wrong with a run, in its order."""
    for seen in run.seen:
        there = seen.cell(seen.head)
        if there is not None and there != seen.read:
            yield _fault(f"the head reads {seen.read!r} where the tape has {there!r}", seen)
    between = list(_between(run))
    if len(between) > _n_hidden_gaps(run):
        yield from between


def _n_hidden_gaps(run: TracedRun) -> int:
    """How many pairs may only seem one step apart: unnumbered ones, fewer than the run counts."""
    if run.numbered or run.steps is None or not run.seen:
        return 0
    return max(run.steps + 1 - len(run.seen) - (run.seen[-1].told is not None), 0)


def _between(run: TracedRun) -> Iterator[Fault]:
    table: dict[tuple[str, str], tuple[Entry, Seen, Seen]] = {}
    told = set()  # a second entry for a place is one fault, however often it is taken
    away = _OutOfSight()
    for before, after in run.pairs():
        wrong = _wrong(before, after) or away.step(before, after)
        if wrong:
            yield _fault(wrong, before, after)
            continue
        entry = Entry(after.state, _written(before, after), after.head - before.head)
        key = (before.state, before.read)
        known, *where = table.setdefault(key, (entry, before, after))
        if not _agree(known, entry) and (key, entry) not in told:
            told.add((key, entry))
            yield Fault(
                "turing.table",
                f"in state {before.state}, reading {before.read!r}, the machine once "
                f"{_said(known)}, and once {_said(entry)}",
                (before, after, *where),
            )


class _OutOfSight:
    """Cells that left the recorded part of the tape, since the last missing or wrong step."""

    def __init__(self) -> None:
        self._cells: dict[int, str | None] = {}
        self._step = 0

    def step(self, before: Seen, after: Seen) -> str:
        """What is wrong with a cell that comes back into sight."""
        follows, self._step = before.step == self._step, after.step
        if not follows:  # nor is this configuration trusted: it may be the wrong one
            self._cells.clear()
            return ""
        self._cells.update((cell, before.cell(cell)) for cell in _only_of(before, after))
        self._cells.pop(before.head, None)
        back = [(cell, self._cells.pop(cell, None)) for cell in _only_of(after, before)]
        for cell, was in back:
            if was not in (None, after.cell(cell)):
                return f"cell {cell} was {was!r}, and comes back into view as {after.cell(cell)!r}"
        return ""


def _only_of(one: Seen, other: Seen) -> Iterator[int]:
    """The cells that one shows, and the other does not."""
    end, other_end = (seen.start + len(seen.tape or ()) for seen in (one, other))
    yield from range(one.start, min(end, other.start))
    yield from range(max(one.start, other_end), end)


def _wrong(before: Seen, after: Seen) -> str:
    """What no table can do between the two, or what the transition's event denies."""
    if before.halted:
        return "the machine continues after it has halted"
    move = after.head - before.head
    if abs(move) != 1:
        return f"the head goes from cell {before.head} to cell {after.head} in one step"
    if (cell := _changed(before, after)) is not None:
        return (
            f"cell {cell} changes from {before.cell(cell)!r} to {after.cell(cell)!r} "
            f"while the head is on cell {before.head}"
        )
    told = before.told
    if told is None:
        return ""
    if told.following not in (None, after.state):
        return (
            f"the transition leads to state {told.following}, but the next state is {after.state}"
        )
    if told.move not in (None, move):
        return f"the transition goes {_way(-move)}, but the head goes {_way(move)}"
    left = after.cell(before.head)
    if told.written is not None and left not in (None, told.written):
        return f"the transition writes {told.written!r}, but the tape has {left!r} there"
    return ""


def _changed(before: Seen, after: Seen) -> int | None:
    """A cell away from the head that is not what it was."""
    if before.tape is None or after.tape is None:
        return None
    first = max(before.start, after.start)
    end = min(before.start + len(before.tape), after.start + len(after.tape))
    for lo, hi in ((first, min(before.head, end)), (max(before.head + 1, first), end)):
        if hi <= lo:
            continue
        old = before.tape[lo - before.start : hi - before.start]
        new = after.tape[lo - after.start : hi - after.start]
        if old != new:
            return next(
                lo + i for i, pair in enumerate(zip(old, new, strict=True)) if len({*pair}) > 1
            )
    return None


def _written(before: Seen, after: Seen) -> str | None:
    left = after.cell(before.head)
    return before.told.written if left is None and before.told else left


def _agree(one: Entry, other: Entry) -> bool:
    written = one.written == other.written or None in (one.written, other.written)
    return written and (one.following, one.move) == (other.following, other.move)


def _said(entry: Entry) -> str:
    written = "" if entry.written is None else f"writes {entry.written!r}, "
    return f"{written}goes {_way(entry.move)} and enters state {entry.following}"


def _way(move: int) -> str:
    return "right" if move > 0 else "left"


def _fault(what: str, *seen: Seen) -> Fault:
    return Fault("turing.step", what, seen)
