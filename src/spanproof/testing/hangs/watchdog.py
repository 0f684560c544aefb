"""Keeps the time of a test's phases, and interrupts one that takes too long.

A thread looks at the process shortly before the limit, and then signals the test's thread until the
phase ends. The signal is SIGVTALRM, because tests and pytest-timeout use SIGALRM. A timer of
processor time sends it too, for C code that keeps the interpreter's lock from that thread.

The limit counts the own time of the process and its descendants (`guards/stopwatch.py`), so a test
that a busy machine starves is no hang.
"""

from __future__ import annotations

import signal
import threading
from _thread import allocate_lock
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from types import FrameType
from typing import Any, Final

import pytest

from spanproof.guards.stopwatch import Stopwatch, read_family, read_this_process, read_this_thread
from spanproof.runtime.locks.lock_observer import finish_release
from spanproof.runtime.recording import here
from spanproof.runtime.system import getpid, monotonic, sleep, start_thread
from spanproof.testing.hangs.evidence import Evidence, Witness, read_stack

_STILL_S: Final = 1.0  # as for `record`
_N_LOOKS: Final = 5
_TIMING_EVERY_S: Final = 1.0  # at least, since processes may end before the limit
_STARVED_S: Final = 3.0  # past the limit, after which the signal handler acts alone
_INTERRUPT_EVERY_S: Final = 0.5
_N_INTERRUPTS: Final = 12
_SIGNAL: Final[Any] = getattr(signal, "SIGVTALRM", None)  # not on Windows


@dataclass(eq=False)
class Phase:
    """The setup, call or teardown of a test. It has `evidence` once it has taken too long."""

    item: pytest.Item
    name: str
    begun_s: float = field(default_factory=monotonic)
    ident: int = field(default_factory=threading.get_ident)
    evidence: Evidence | None = None
    stopwatch: Stopwatch = field(default_factory=lambda: Stopwatch(read_family, read_this_thread()))

    def has_exceeded(self, limit_s: float) -> bool:
        """The wall clock is asked first, since the stopwatch takes long to read."""
        return monotonic() - self.begun_s > limit_s and self.stopwatch.read() > limit_s


class Watchdog:
    """Calls both functions in its thread.

    `note_left` gets the seconds that a long phase still has. `give_up` is called if a phase
    survives all interrupts, and must not return.
    """

    def __init__(
        self,
        witness: Witness,
        limit_s: float,
        note_left: Callable[[float], None],
        give_up: Callable[[Phase], None],
    ) -> None:
        self._note_left = note_left
        self._witness, self._limit_s, self._give_up = witness, limit_s, give_up
        self._still_s = min(_STILL_S, limit_s / 2)
        self._phase: Phase | None = None
        self._pid, self._seen_s = getpid(), monotonic()
        self._can_signal = bool(_SIGNAL) and threading.current_thread() is threading.main_thread()
        self._handler = signal.signal(_SIGNAL, self._interrupt) if self._can_signal else None
        self._open = allocate_lock()
        self._open.acquire()
        start_thread(self._run)

    def arm(self, phase: Phase) -> None:
        """Begin to keep the time."""
        self._phase = phase
        if self._can_signal:
            signal.setitimer(signal.ITIMER_VIRTUAL, self._limit_s + _STARVED_S, 1)

    def disarm(self) -> None:
        """Stop keeping the time."""
        self._phase = None
        if self._can_signal:
            signal.setitimer(signal.ITIMER_VIRTUAL, 0)

    def close(self) -> None:
        """End the thread, and give the signal back."""
        self.disarm()
        self._open.release()
        if self._can_signal:
            signal.signal(_SIGNAL, self._handler or signal.SIG_DFL)

    def _run(self) -> None:
        here.writing = True
        first_look_s = self._limit_s - self._still_s * 1.25
        period_s = pause_s = min(_TIMING_EVERY_S, self._limit_s / 8)
        while not self._open.acquire(timeout=pause_s):
            phase, pause_s = self._phase, period_s
            if phase is None or monotonic() - phase.begun_s < period_s:
                continue  # most phases are too short to be worth a reading
            if (left_s := first_look_s - self._keep_time(phase)) > 0:
                pause_s = min(max(left_s, period_s / 10), period_s)
            else:
                self._examine(phase)
                self._stop(phase)

    def _keep_time(self, phase: Phase) -> float:
        """Return how long it has taken."""
        taken_s, self._seen_s = phase.stopwatch.read(), monotonic()
        if self._phase is phase:
            self._note_left(max(self._limit_s - taken_s, 0))
        return taken_s

    def _examine(self, phase: Phase) -> None:
        """Give the phase its evidence, unless it ends in time."""
        with suppress(Exception):  # the test may have mocked anything
            self._witness.begin_looking(self._still_s)
        n_looks = 0
        while self._keep_time(phase) < self._limit_s or n_looks < _N_LOOKS:
            with suppress(Exception):
                self._witness.look()
            n_looks += 1
            sleep(self._still_s * 1.25 / _N_LOOKS)
            if self._phase is not phase or phase.evidence:
                return
        with suppress(Exception):
            evidence = self._witness.freeze(phase.ident)
            phase.evidence = phase.evidence or evidence
        phase.evidence = phase.evidence or Evidence({}, [], read_stack(phase.ident))

    def _stop(self, phase: Phase) -> None:
        """Cleaning up may hang as well, as when `with` shuts an executor down."""
        for _ in range(_N_INTERRUPTS if self._can_signal else 0):
            if self._phase is not phase:
                return
            if signal.getsignal(_SIGNAL) == self._interrupt:  # by default it kills the process
                signal.pthread_kill(phase.ident, _SIGNAL)
            self._keep_time(phase)
            Stopwatch(read_this_process).wait(
                _INTERRUPT_EVERY_S, lambda: self._phase is not phase, _INTERRUPT_EVERY_S / 10
            )
        if self._phase is phase:
            self._give_up(phase)

    def _interrupt(self, _number: int, frame: FrameType | None) -> None:
        __tracebackhide__ = True
        phase, now_s = self._phase, monotonic()
        if phase is None or getpid() != self._pid:
            return
        quiet_s = now_s - max(self._seen_s, phase.begun_s + self._limit_s)
        is_alone = phase.evidence is None and quiet_s >= _STARVED_S
        if is_alone and phase.has_exceeded(self._limit_s):
            phase.evidence = Evidence({}, [], read_stack(phase.ident))
        if phase.evidence is not None:
            finish_release(frame)
            # pytest repeats this for each test that needs a fixture whose setup has failed.
            where = f"the report of {phase.item.nodeid} says why"
            pytest.fail(f"spanproof: stopped after {self._limit_s:g} s; {where}", pytrace=False)
