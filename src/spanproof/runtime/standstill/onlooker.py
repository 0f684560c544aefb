"""When a program counts as standing still, and the span that says so.

A party *stands* if it has been at one line for the limit without a recorded operation, *runs* if
only its line changes, and *polls* if it is always found resting at one line. The program stands
still if no party does anything else; a part of it does if one waits for another that stands or
runs. The span is ended when that changes, unless Ctrl-C or SIGTERM changed it.
"""

from __future__ import annotations

import signal
from collections.abc import Callable, Iterator
from enum import Enum, auto
from time import monotonic, thread_time, time_ns
from types import FrameType
from typing import Any, Final, NamedTuple

from opentelemetry.context import Context
from opentelemetry.trace import Span, Tracer

from spanproof.runtime import tasks
from spanproof.runtime.standstill import frames
from spanproof.runtime.standstill.futures import Scene, Wait
from spanproof.runtime.standstill.parties import Party, parties
from spanproof.runtime.standstill.waits import is_idle_loop, polled_by, rests, wait_of
from spanproof.vocabulary import standstill as names
from spanproof.vocabulary.concurrency import CODE_LINE, CODE_PATH, PROC, STACK
from spanproof.vocabulary.standstill import Doing

PARTIES_MAX: Final = 5000  # in one span; threads come first
_PAUSE: Final = 100  # times as long as a look took, before the next: it costs 1% at most
_NOT_THE_PROGRAM_S: Final = ("spanproof.", "asyncio.runners", "_signal")  # handlers of signals


class _State(Enum):
    MOVES = auto()
    RUNS = auto()
    POLLS = auto()
    STANDS = auto()


class _Seen(NamedTuple):
    """A party's progress and position, and since when each is the same."""

    progress: object
    progress_s: float
    position: object
    position_s: float


class Onlooker:
    """Looks at the program every now and then. Not for two threads at a time."""

    def __init__(self, tracer: Tracer, limit_s: float) -> None:
        self._tracer, self._limit_s = tracer, limit_s
        self._seen: dict[str, _Seen] = {}
        self._quiet: dict[str, _State] = {}  # those that do not move
        self._span: Span | None = None
        self._since_s = self._spans_s = self._due_s = monotonic()
        self._n_spans = self._n_own = 0
        self._whole = self._interrupted = self._told = False

    def look(self, n_spans: int, frame: FrameType | None = None) -> tuple[bool, bool]:
        """Begin or end the span. `n_spans`: how many there ever were. A signal handler gives the
        `frame` that it has interrupted.

        (whether a span has begun, whether it is news that nothing moves and no span begins).
        """
        now_s, cpu_s = monotonic(), thread_time()
        if self._interrupted or (frame is None and now_s < self._due_s):
            return False, False
        begun = self._look(n_spans - self._n_own, parties(frame), now_s)
        self._due_s = now_s + _PAUSE * (thread_time() - cpu_s)
        news = self._whole and now_s - self._spans_s >= self._limit_s and not self._told
        self._told |= news
        return begun, news

    def interrupt(self, name: str) -> None:
        """The program was told to end: a span that is open stays so."""
        if self._span is not None and not self._interrupted:
            self._span.set_attributes({names.INTERRUPTED: name, names.STILL_MS: self._still_ms()})
            self._interrupted = True

    def close(self) -> None:
        """The program has gone on, or ended by itself."""
        if self._span is not None and not self._interrupted:
            self._span.set_attribute(names.STILL_MS, self._still_ms())
            self._span.end()
            self._span = None

    def _look(self, n_spans: int, found: list[Party], now_s: float) -> bool:
        if n_spans != self._n_spans:
            self._n_spans, self._spans_s, self._told = n_spans, now_s, False
        self._seen = {party.name: self._noted(party, now_s) for party in found}
        states = {party.name: self._state(party, now_s) for party in found}
        quiet: dict[str, _State] = {
            name: state for name, state in states.items() if state is not _State.MOVES
        }
        # Where nobody polls, new spans are the program's own: it works.
        silent = now_s - self._spans_s >= self._limit_s or _State.POLLS in quiet.values()
        whole = silent and len(quiet) == len(found)
        if (quiet, whole) == (self._quiet, self._whole):
            return False
        self.close()
        self._quiet, self._whole = quiet, whole
        standing = frozenset(name for name, state in quiet.items() if state is _State.STANDS)
        scene = Scene(found, standing)
        waits = {party.name: _wait(scene, party, states[party.name]) for party in found}
        if not quiet or not (whole or any(self._is_held_up(p, waits[p.name]) for p in found)):
            return False
        self._begin(found, waits)
        return True

    def _noted(self, party: Party, now_s: float) -> _Seen:
        progress, position = party.progress, party.position
        before = self._seen.get(party.name)
        return _Seen(
            progress,
            before.progress_s if before and before.progress == progress else now_s,
            position,
            before.position_s if before and before.position == position else now_s,
        )

    def _state(self, party: Party, now_s: float) -> _State:
        seen = self._seen[party.name]
        stays = now_s - seen.position_s >= self._limit_s
        if now_s - seen.progress_s >= self._limit_s:
            return _State.STANDS if stays else _State.RUNS
        return _State.POLLS if stays and rests(party) else _State.MOVES

    def _is_held_up(self, party: Party, wait: Wait) -> bool:
        """Whether it waits for what is not coming, whatever else moves."""
        if wait.doing in (Doing.WAKEUP, Doing.FORKED_LOCK) or self._blocks_loop(party):
            return True
        return any(self._quiet.get(name) in (_State.STANDS, _State.RUNS) for name in wait.on)

    def _blocks_loop(self, party: Party) -> bool:
        """Whether it is a task, or a thread in a callback, that keeps an event loop from others."""
        if party.host is not None:
            return party.host.guest is party and party.host.name in self._quiet
        stands = self._quiet.get(party.name) is _State.STANDS
        return stands and party.loop is not None and not party.guest and not is_idle_loop(party)

    def _begin(self, found: list[Party], waits: dict[str, Wait]) -> None:
        seen = ((self._seen[name], state) for name, state in self._quiet.items())
        self._since_s = max(
            s.position_s if state is _State.POLLS else s.progress_s for s, state in seen
        )
        still_ms = self._still_ms()
        fields: dict[str, Any] = {
            names.STILL_MS: still_ms,
            names.WHOLE: self._whole,
            names.HANDLED: list(_handled()),
            names.FORKED: tasks.is_forked(),
            names.OMITTED: max(len(found) - PARTIES_MAX, 0),
        }
        self._n_own += 1
        self._span = self._tracer.start_span(
            names.STANDSTILL, Context(), attributes=fields, start_time=time_ns() - still_ms * 10**6
        )
        for party in sorted(found, key=lambda p: (p.task is not None, p.name))[:PARTIES_MAX]:
            self._span.add_event(names.STANDING, self._fields(party, waits[party.name]))

    def _fields(self, party: Party, wait: Wait) -> dict[str, Any]:
        host, place = party.host, frames.place(party.stack)
        blocked = host and host.guest is not party and self._blocks_loop(host.guest or host)
        fields = {
            PROC: party.name,
            names.DOING: wait.doing.value,
            names.ENDS_BY: wait.ends_by.value,
            names.OBJECT: wait.object,
            names.WAITS_FOR: list(wait.on),
            names.HELD_AT: wait.held_at,
            names.CHILD_PID: wait.pid,
            names.POLLS: self._quiet.get(party.name) is _State.POLLS,
            names.BEHIND: host.name if host and blocked else "",
            names.BLOCKS_LOOP: self._blocks_loop(party),
            names.DAEMON: party.thread is not None and party.thread.daemon,
            CODE_PATH: place and place.f_code.co_filename,
            CODE_LINE: place and place.f_lineno,
            names.FUNCTION: place and place.f_code.co_qualname,
            STACK: frames.text(party.stack),
        }
        return {key: value for key, value in fields.items() if value}

    def _still_ms(self) -> int:
        return int((monotonic() - self._since_s) * 1000)


def _wait(scene: Scene, party: Party, state: _State) -> Wait:
    """Variables of a frame that runs are not read: on a free-threaded Python that may crash."""
    if state is _State.STANDS:
        try:
            return wait_of(scene, party)
        except (AttributeError, KeyError, RuntimeError):  # it has just moved
            return Wait(Doing.RUNS)
    if state is _State.POLLS:
        return polled_by(scene, party)
    return Wait(Doing.RUNS if state is _State.RUNS else Doing.MOVES)


def _handled() -> Iterator[str]:
    """Signals for which the program has a handler: one of them may end any wait."""
    for number in signal.Signals:
        handler: Callable[..., Any] | object = signal.getsignal(number)
        function = getattr(handler, "func", handler)  # of a partial
        module = str(getattr(function, "__module__", ""))
        if callable(handler) and not module.startswith(_NOT_THE_PROGRAM_S):
            yield number.name
