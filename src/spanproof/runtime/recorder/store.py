"""The spans that a process has recorded and not yet given away, and the bound on them.

Decides what is kept and what is dropped: the newest, counted. One list serves all threads: to
append to it is one step of the interpreter, and so the bound holds over all of them together.
A span stands in it from its start on, so what has not ended is there to be told.

Whoever writes the spans needs the interpreter too, and a thread that makes them without a pause
leaves it little: where the store is full, such a thread can be made to wait.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from threading import get_ident
from typing import TYPE_CHECKING, Any, Final

from spanproof.runtime.recorder.spans import Span
from spanproof.runtime.system import monotonic, sleep, time_ns

if TYPE_CHECKING:
    from spanproof.runtime.recorder.operations import Recorded

_BATCH: Final = 4096  # a file gets operations early, while they are in the processor's cache


class Missing:
    """How many spans are missing, and since when."""

    def __init__(self) -> None:
        self.n = self.since_ns = 0

    def add(self, n: int) -> None:
        """Count more of them; or fewer, once they have been told."""
        if not self.n:
            self.since_ns = time_ns()
        self.n += n


class Store:
    """At most `spans_max` spans, open ones included, and about `events_max` events of them.

    `crowded` is called where a span starts and half of the room is taken, and has another thread
    take what has ended; if that may be waited for, `wait_s` says how long.
    """

    def __init__(
        self,
        spans_max: int,
        events_max: int,
        crowded: Callable[[], None] | None = None,
        wait_s: float = 0.0,
    ) -> None:
        self.spans: list[Recorded] = []
        self.resource: dict[str, Any] = {}  # of all its spans
        self.traces_process = False  # whether `instrument` sends it the operations of all locks
        self.n_events = 0
        self.events_max = events_max
        self.high = spans_max // 2 if crowded else spans_max
        self._batch = _BATCH if crowded and wait_s else self.high
        self.batch_end = min(self._batch, self.high)  # as `high`, for operations
        self.n_taken = self.n_dropped = 0
        self.taken_by = 0  # the thread that must not wait for itself
        self._spans_max, self._crowded = spans_max, crowded
        self._wait_s, self._waiting_pays = wait_s, True
        self.untold = Missing()  # dropped, and the data does not yet say so

    def has_room(self) -> bool:
        """Whether one more span can be kept, asked from `high` spans on; if not, it is counted."""
        if self._crowded:
            self.batch_end = self.high
            self._crowded()
        if len(self.spans) < self._spans_max or self._has_waited():
            return True
        self.drop(1)
        return False

    def _has_waited(self) -> bool:
        """Whether room was made meanwhile. After a wait in vain the next ones do not wait."""
        deadline = monotonic() + self._wait_s
        while self._waiting_pays and monotonic() < deadline and get_ident() != self.taken_by:
            sleep(0.001)
            if len(self.spans) < self._spans_max:
                return True
        self._waiting_pays = False
        return len(self.spans) < self._spans_max  # room may have been made since the last look

    def drop(self, n: int) -> None:
        """Count spans that there was no room for, or that did not arrive."""
        self.untold.add(n)
        self.n_dropped += n

    def held(self) -> tuple[list[Recorded], list[Span]]:
        """The ended spans and the open ones."""
        return _divided(self.spans[:])

    def started(self) -> int:
        """How many spans there ever were."""
        return self.n_taken + len(self.spans)

    def still_open(self) -> list[Span]:
        """The spans that have not ended, in the order of their starts."""
        return [span for span in self.spans[:] if type(span) is Span and span.end_ns is None]

    def take(self) -> list[Recorded]:
        """The spans that have ended, which are forgotten here. Not by two threads at a time."""
        self.taken_by = get_ident()
        spans = self.spans[:]
        ended, still_open = _divided(spans)
        self.spans[: len(spans)] = still_open
        self.n_events = _n_events(still_open)
        self.batch_end = min(2 * len(still_open) + self._batch, self.high)
        self.n_taken += len(ended)
        self._waiting_pays = len(still_open) < self.high
        return ended

    def forget(self) -> None:
        """Forget the spans that have ended, and those that are missing."""
        self.take()
        self.untold = Missing()

    def clear(self) -> None:
        """Forget everything: what a forked child does with its parent's spans."""
        self.spans.clear()
        self.forget()
        self.n_taken = self.n_dropped = 0


def _n_events(spans: Iterable[Recorded]) -> int:
    return sum(len(s.details.events) for s in spans if type(s) is Span and s.details)


def _divided(spans: Iterable[Recorded]) -> tuple[list[Recorded], list[Span]]:
    ended: list[Recorded] = []
    still_open: list[Span] = []
    for span in spans:  # each is asked once, since it may end at any moment
        if type(span) is Span and span.end_ns is None:
            still_open.append(span)
        else:
            ended.append(span)
    return ended, still_open
