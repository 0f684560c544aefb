"""Pictures of threads as data: the wait-for graph, the timeline of locks, a race's two accesses.

Decides what is in a picture and in which order. Refuses to know executions, pixels and markup.
Names are as the trace has them; whoever draws makes them safe to show.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TypeAlias

from spanproof.drawing.spacetime.model import Fold

MANY = -1  # in place of one thread or lock: several, too short to be told apart


@dataclass(frozen=True, slots=True, kw_only=True)
class Moment:
    """An event: its number from 0, where in the code, and when (Unix time), as far as known."""

    event: int
    place: str = ""
    time_ns: int | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Held:
    """A lock that a thread has at the moment of the picture."""

    lock: str
    shared: bool
    since: Moment


@dataclass(frozen=True, slots=True, kw_only=True)
class Wait:
    """What a thread waits for: `how` is "lock", "lock to read", "lock to write", "end" or "signal".

    `holders` are numbers of threads in the picture; `elsewhere` names those that are not in it.
    """

    wanted: str
    how: str
    since: Moment
    holders: tuple[int, ...] = ()
    elsewhere: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Waiter:
    """A thread that cannot go on, or (without `wait`) one that others wait for."""

    name: str
    holds: tuple[Held, ...]
    wait: Wait | None
    ended: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class WaitGraph:
    """Who waits for whom at one moment.

    `ring`: numbers of threads, each waiting for the next and the last for the first; empty
    where the waits close no circle. The other members follow, then the victims.
    """

    code: str
    waiters: tuple[Waiter, ...]
    ring: tuple[int, ...]
    members: tuple[int, ...]
    n_members: int  # with those left out
    n_victims: int  # likewise
    n_events: int
    left_out: tuple[str, ...] = ()

    @property
    def happened(self) -> bool:
        """Did it, or is it what another schedule would do?"""
        return self.code in ("deadlock.actual", "deadlock.standstill", "deadlock.transient")


@dataclass(frozen=True, slots=True, kw_only=True)
class Stretch:
    """A time in which one thread held a lock or waited for it, or `n` such, merged: then it was
    so for a `share` of that time.

    `who` is a row of the picture's names, or MANY. `end` is None where it was still so at the
    end of the recording; `stuck` where a deadlock's member waits or holds what others wait for.
    """

    start: int
    end: int | None
    who: int
    n: int = 1
    share: float = 1.0
    shared: bool = False
    waits: bool = False
    stuck: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Lane:
    """What happened to one lock (or, in a timeline by thread, what one thread did)."""

    name: str
    stretches: tuple[Stretch, ...]
    n_more: int = 0  # shorter waits and holds that were left out


@dataclass(frozen=True, slots=True, kw_only=True)
class Timeline:
    """Lanes over one axis, whose whole numbers are events or nanoseconds from `start`.

    `n_events`: of the whole recording, of which the axis may be the last part.
    """

    by: str  # "lock" or "thread"
    timed: bool
    start: int  # number of the first event, or its Unix time
    length: int
    names: tuple[str, ...]  # that `who` counts in, in the order of their colours
    lanes: tuple[Lane, ...]
    n_events: int
    folds: tuple[Fold, ...] = ()
    left_out: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Step:
    """An event in a picture of a race: a row, on the line of its thread.

    `skipped`: how many events of the threads shown lie between the row before and this one.
    """

    thread: int
    told: str
    at: Moment
    accused: bool = False
    skipped: int = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class Sync:
    """The row `cause` is before the row `effect` of `thread`: by a lock, a signal or an end.

    Without `effect`, it started that thread. `n_between`: threads that it was handed on by and
    that are not drawn.
    """

    cause: int
    thread: int
    effect: int | None
    n_between: int = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class Holding:
    """From which row to which a thread had a lock; −1 and the number of rows: beyond them."""

    thread: int
    lock: str
    first: int
    last: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Race:
    """Two accesses and what is between their threads. `pair` are rows, the earlier first.

    `ordered`: edges lead from the one to the other, and the finding says that this was chance.
    """

    code: str
    location: str
    threads: tuple[str, ...]  # the earlier access's first, the later's last
    steps: tuple[Step, ...]
    pair: tuple[int, int]
    edges: tuple[Sync, ...]
    holdings: tuple[Holding, ...]
    ordered: bool
    told: str  # why nothing orders them, a sentence
    left_out: tuple[str, ...] = ()


Picture: TypeAlias = WaitGraph | Timeline | Race
