"""Comments: everybody writes new ones and reads all of them, in one order of real time.

Decides strict serializability completely: reads that show more come after those that show less,
a write comes before the first read that shows it and after those that do not. What is left is
whether some operation returned before one was invoked that has to come earlier. Jepsen's comments
workload (CockroachDB), where only a part of this is looked at.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from itertools import pairwise
from typing import Final, NamedTuple

import numpy as np

from spanproof.history import History, Outcome
from spanproof.topics.stores.decision import Answer, holds, unknown, violated
from spanproof.topics.stores.invariants.operations import answered, asked, returned, rows_of, who

INCLUSION: Final = "order by inclusion"
LEVEL: Final = "strict-serializable"


class _Read(NamedTuple):
    row: int
    shown: frozenset[object]


class _Step(NamedTuple):
    """Operations of one step may stand in any order; those of an earlier one come before."""

    step: int
    invoke: int
    row: int


def strict_serializable(history: History) -> Answer:
    """One order of all writes and reads, each in the time between its call and its return.

    O(operations · log + elements read).
    """
    writes: dict[object, int] = {}
    for row in rows_of(history, "write", Outcome.OK, Outcome.INFO).tolist():
        if asked(history, row) in writes:
            reason = f"{asked(history, row)} was written twice; help: write every comment once"
            return unknown(LEVEL, INCLUSION, reason)
        writes[asked(history, row)] = row
    reads = [
        _Read(row, frozenset(held) if isinstance(held, tuple | frozenset) else frozenset())
        for row, held in answered(history)
    ]
    reads.sort(key=lambda read: len(read.shown))
    for less, more in pairwise(reads):
        if not less.shown <= more.shown:
            return _fork(history, less, more)
    order = sorted(_steps(history, reads, writes))
    if late := _too_late(history, order):
        reason, rows = _told(history, *late, reads)
        return violated(LEVEL, INCLUSION, reason, rows, anomaly="stale read")
    strange = [(read.row, x) for read in reads for x in read.shown - writes.keys()]
    if strange:
        row, x = min(strange, key=lambda pair: (pair[0], repr(pair[1])))
        reason = f"{who(history, row)} read {x}, which no client wrote"
        if not history.complete:
            return unknown(LEVEL, INCLUSION, f"{reason} in this history")
        return violated(LEVEL, INCLUSION, reason, (row,), anomaly="thin air")
    return holds(LEVEL, INCLUSION, np.array([at.row for at in order], np.int64))


def _steps(
    history: History, reads: Iterable[_Read], writes: Mapping[object, int]
) -> Iterator[_Step]:
    step, shown = 0, frozenset[object]()
    for read in reads:
        if len(read.shown) > len(shown):
            step += 2
            for x in read.shown - shown:
                if x in writes:
                    yield _Step(step, int(history.invoke[writes[x]]), writes[x])
            shown = read.shown
        yield _Step(step + 1, int(history.invoke[read.row]), read.row)
    for x, row in writes.items():
        # One of unknown outcome that nobody read may as well have failed.
        if x not in shown and history.outcome[row] == Outcome.OK:
            yield _Step(step + 2, int(history.invoke[row]), row)


def _too_late(history: History, order: Iterable[_Step]) -> tuple[int, int] | None:
    """An operation, and one of an earlier step that was invoked only after it had returned."""
    latest = before = _Step(-1, -1, -1)
    step = -1
    for at in order:
        if at.step != step:  # what is latest so far is of earlier steps
            step, before = at.step, latest
        if before.row >= 0 and returned(history, at.row) < before.invoke:
            return at.row, before.row
        if latest.row < 0 or at.invoke > latest.invoke:
            latest = at
    return None


def _fork(history: History, one: _Read, other: _Read) -> Answer:
    a, b = (min(x.shown - y.shown, key=repr) for x, y in ((one, other), (other, one)))
    reason = (
        f"{who(history, one.row)} read {a} without {b}, and {who(history, other.row)} read {b} "
        f"without {a}"
    )
    return violated(LEVEL, INCLUSION, reason, (one.row, other.row), anomaly="long fork")


def _told(
    history: History, early: int, late: int, reads: Iterable[_Read]
) -> tuple[str, tuple[int, ...]]:
    """Why `early`, which had returned when `late` was invoked, has to come after it."""
    shown = {read.row: read.shown for read in reads}
    a, b = asked(history, early), asked(history, late)
    if early in shown and late in shown:
        x = min(shown[early] - shown[late], key=repr)
        reason = (
            f"{who(history, late)} did not read {x}, which {who(history, early)} had read before"
        )
    elif early in shown:
        reason = f"{who(history, early)} read {b} before it was written"
    elif late in shown:
        reason = f"{who(history, late)} did not read {a}, which had been written before"
    else:
        read = next(row for row, held in shown.items() if b in held and a not in held)
        reason = f"{who(history, read)} read {b} but not {a}, which was written before {b}"
        return reason, (read, early, late)
    return reason, (late, early)
