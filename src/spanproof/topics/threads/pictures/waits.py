"""An execution and a deadlock's finding → the wait-for graph at the moment when it closed.

The finding says who is a member and who is stuck behind; what each holds and waits for is read
from the events. Refuses to know how the picture looks.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import partial
from operator import eq
from typing import Any, Final

import numpy as np

from spanproof.execution import Execution, Op
from spanproof.execution.events import OPERAND, Operand
from spanproof.findings import Finding
from spanproof.findings.durations import plural
from spanproof.topics.threads.pictures.model import Held, Moment, Wait, Waiter, WaitGraph
from spanproof.topics.threads.pictures.sections import Sections
from spanproof.walks import find_path

MEMBERS_MAX: Final = 12
VICTIMS_MAX: Final = 12
HELD_MAX: Final = 4  # locks named of one thread, those that somebody waits for first
HOLDERS_MAX: Final = 8

_HOW: Final = {
    Op.REQUEST: "lock",
    Op.REQUEST_SHARED: "lock to read",
    Op.REQUEST_JOIN: "end",
    Op.AWAIT: "signal",
    Op.WAIT: "signal",
}


def moment(execution: Execution, event: int) -> Moment:
    place = int(execution.place[event])
    return Moment(
        event=event,
        place=execution.places[place].as_py() if place >= 0 else "",
        time_ns=int(execution.time_ns[event]) if execution.time_ns.size else None,
    )


def rows_of(names: Iterable[Any], execution: Execution) -> list[int]:
    """The threads of those names that there are, each once."""
    import pyarrow as pa
    from pyarrow import compute as pc

    wanted = pa.array(list(dict.fromkeys(map(str, names))), pa.string())
    found = pc.index_in(wanted, value_set=execution.threads)
    return [row for row in found.to_pylist() if row is not None]


def wait_graph(execution: Execution, finding: Finding, held: Sections) -> WaitGraph:
    """Members in the order in which they wait for each other, then victims. O(events).

    At the end of the recording, or before the event by which one gave up.
    """
    evidence = finding.evidence
    until = int(evidence.get("until_event", len(execution)))
    last = _last_events(execution, until)
    open_ = held.where((held.start < until) & (held.end >= until))
    holders = _Holders(execution, open_, evidence.get("waits") or ())
    members = rows_of(evidence.get("members") or (), execution)
    victims = rows_of(evidence.get("victims") or (), execution)
    waits = {row: holders.of(row, int(last[row])) for row in members[:MEMBERS_MAX]}
    ring = ring_of({row: rows for row, (_wait, rows) in waits.items()})
    shown = ring + [row for row in waits if row not in ring]
    n_members = len(shown)
    shown += [row for row in victims if row not in shown][:VICTIMS_MAX]
    for row in shown[n_members:]:
        waits[row] = holders.of(row, int(last[row]))
    # Whoever is waited for without waiting, such as one that ended with a lock.
    for row in list(shown):
        shown += [r for r in waits[row][1] if r not in shown and r not in victims][:1]
    number = {row: i for i, row in enumerate(shown)}
    wanted = {wait.wanted for wait, _rows in waits.values() if wait}
    return WaitGraph(
        code=finding.code,
        waiters=tuple(
            Waiter(
                name=execution.threads[row].as_py(),
                holds=holders.held_by(row, wanted),
                wait=_numbered(execution, *waits.get(row, (None, [])), number),
                ended=bool(execution.op[last[row]] == Op.END),
            )
            for row in shown
        ),
        ring=tuple(range(len(ring))),
        members=tuple(range(n_members)),
        n_members=len(members),
        n_victims=len(victims),
        n_events=until,
        left_out=tuple(
            f"{plural(n, 'more ' + what)} not drawn"
            for n, what in (
                (len(members) - n_members, "member"),
                (len(victims) - VICTIMS_MAX, "thread stuck behind them"),
            )
            if n > 0
        ),
    )


def foretold(execution: Execution, finding: Finding) -> WaitGraph:
    """A deadlock that another schedule leads to: each asks for what the next one has."""
    asks = finding.evidence["asks"]
    shown = asks[:MEMBERS_MAX]
    return WaitGraph(
        code=finding.code,
        waiters=tuple(
            Waiter(
                name=ask["thread"],
                holds=(
                    Held(
                        lock=ask["has"],
                        shared=False,
                        since=moment(execution, ask["has_since"]["event"]),
                    ),
                ),
                wait=Wait(
                    wanted=ask["asks_for"],
                    how="lock to read" if ask["to_read"] else "lock",
                    since=moment(execution, ask["event"]),
                    holders=((i + 1) % len(shown),),
                ),
            )
            for i, ask in enumerate(shown)
        ),
        ring=tuple(range(len(shown))),
        members=tuple(range(len(shown))),
        n_members=len(asks),
        n_victims=0,
        n_events=len(execution),
        left_out=(f"{plural(len(asks) - len(shown), 'more member')} not drawn",)
        if len(asks) > len(shown)
        else (),
    )


def _last_events(execution: Execution, until: int) -> np.ndarray[Any, np.dtype[np.int64]]:
    last = np.full(len(execution.threads), -1, np.int64)
    last[execution.thread[:until]] = np.arange(until)  # the last of several is kept
    return last


def _numbered(
    execution: Execution, wait: Wait | None, rows: list[int], number: Mapping[int, int]
) -> Wait | None:
    if wait is None:
        return None
    return Wait(
        wanted=wait.wanted,
        how=wait.how,
        since=wait.since,
        holders=tuple(number[row] for row in rows if row in number),
        elsewhere=tuple(execution.threads[row].as_py() for row in rows if row not in number),
    )


def ring_of(waits: Mapping[int, list[int]]) -> list[int]:
    """The shortest circle through the first thread that is in one, each waiting for the next."""
    edges = {row: [(row, to) for to in others if to in waits] for row, others in waits.items()}
    for first in waits:
        if ring := find_path(first, edges.__getitem__, partial(eq, first)):
            return ring
    return []


class _Holders:
    """Who had which lock at the end, and who is waited for."""

    def __init__(self, execution: Execution, held: Sections, told: Iterable[Any]) -> None:
        self.execution = execution
        self.open = held
        self.told = {str(wait["thread"]): wait for wait in told if "thread" in wait}

    def held_by(self, thread: int, wanted: set[str]) -> tuple[Held, ...]:
        """The thread's locks, those that somebody in the picture waits for first."""
        mine = self.open.where(self.open.thread == thread)
        found = [
            Held(
                lock=self.execution.locks[int(lock)].as_py(),
                shared=bool(shared),
                since=moment(self.execution, int(start)),
            )
            for lock, start, shared in zip(mine.lock, mine.start, mine.shared, strict=True)
        ]
        found.sort(key=lambda held: (held.lock not in wanted, held.since.event))
        return tuple(found[:HELD_MAX])

    def of(self, thread: int, event: int) -> tuple[Wait | None, list[int]]:
        """(what the thread waits for since its last event, rows of those who could end that)."""
        execution = self.execution
        op = Op(int(execution.op[event])) if event >= 0 else Op.END
        if op not in _HOW:
            return None, []
        wanted = int(execution.object[event])
        if op is Op.REQUEST_JOIN:
            rows = [wanted]
        elif OPERAND[op] is Operand.LOCK:
            rows = self._having(wanted, thread)
        else:
            told = self.told.get(execution.threads[thread].as_py(), {}).get("held_by") or ()
            rows = rows_of([told] if isinstance(told, str) else told, execution)
        name = execution.names(OPERAND[op])[wanted].as_py()
        how = _HOW[op]
        if op is Op.REQUEST and bool(self.open.shared[self.open.lock == wanted].any()):
            how = "lock to write"
        wait = Wait(wanted=name, how=how, since=moment(execution, event))
        return wait, rows[:HOLDERS_MAX]

    def _having(self, lock: int, thread: int) -> list[int]:
        """Those whose hold keeps the thread from the lock; itself where there is nobody else.

        One who waits to read waits for a writer, and beside a writer nobody has the lock.
        """
        rows = list(dict.fromkeys(self.open.thread[self.open.lock == lock].tolist()))
        return [row for row in rows if row != thread] or rows[:1]
