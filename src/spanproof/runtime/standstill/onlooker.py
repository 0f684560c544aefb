"""When a program counts as standing still, and the span that says so.

The whole stands still if no party moves; a part does if something is held up while others move.
The span is ended when that changes, unless Ctrl-C or SIGTERM changed it. A program that is
interrupted while all of it moves gets one too, which stays open only if that is its end.
"""

from __future__ import annotations

from copy import copy
from time import monotonic, thread_time, time_ns
from types import FrameType
from typing import Final

from opentelemetry.context import Context
from opentelemetry.trace import Span, Tracer

from spanproof.runtime import tasks
from spanproof.runtime.processes.survey import write_last_facts
from spanproof.runtime.standstill.movement import Movement, State
from spanproof.runtime.standstill.parties import Party, parties
from spanproof.runtime.standstill.snapshot import Snapshot, list_handled_signals
from spanproof.vocabulary import standstill as names

_PAUSE: Final = 100  # times as long as a look took, before the next: it costs 1% at most
_PART_PAUSE_MAX: Final = 16  # limits between two spans of a part, in a program that keeps changing
_KEPT_OUT: Final = 2  # limits by which a look is late, if one call has kept the interpreter's lock


def _list_positions(found: list[Party]) -> dict[str, object]:
    return {party.name: party.position for party in found}


class Onlooker:
    """Looks at the program every now and then. Not for two threads at a time."""

    def __init__(self, tracer: Tracer, limit_s: float) -> None:
        self._tracer, self._limit_s = tracer, limit_s
        self._movement = Movement(limit_s)
        self._span: Span | None = None
        self._last_words: Span | None = None
        self._written: tuple[dict[str, State], bool] = {}, False  # (quiet, whole) at that time
        self._since_s = self._spans_s = self._due_s = self._part_due_s = monotonic()
        self._n_spans = self._n_own = self._part_pause = 0
        self._surveyed: object = None  # what the span says about other processes
        self._positions: dict[str, object] = {}  # when it began
        self._n_refreshes, self._refresh_due_s = 0, 0.0
        self._whole = self._interrupted = self._told = False

    def look(self, n_spans: int) -> tuple[bool, bool]:
        """Begin or end the span. `n_spans`: how many there ever were.

        (whether a span has begun, whether it is news that nothing moves and no span begins).
        """
        now_s, cpu_s = monotonic(), thread_time()
        if self._interrupted or now_s < self._due_s:
            return False, False
        found = parties()
        if not self._see(found, n_spans, now_s):
            return False, False
        begun = self._update(found, patient=now_s < self._part_due_s) or self._refresh(found)
        if begun:
            self._positions = _list_positions(found)
        self._due_s = now_s + _PAUSE * (thread_time() - cpu_s)
        news = self._whole and now_s - self._spans_s >= self._limit_s and not self._told
        self._told |= news
        return begun, news

    def interrupt(self, n_spans: int, name: str, frame: FrameType | None) -> None:
        """The program was told to end: if it stands still, its span stays open."""
        if name == "SIGTERM":
            write_last_facts(self._tracer)
        if self._interrupted:
            return
        found = parties(frame)
        counts = self._see(found, n_spans, monotonic())
        # The signal has woken this thread, so a new census would prove less than the last one.
        is_surveyed = self._span is not None and self._surveyed is not None
        if counts and not (is_surveyed and self._positions == _list_positions(found)):
            self._update(found, patient=False)
        if self._span is not None:
            self._span.set_attributes({names.INTERRUPTED: name, names.STILL_MS: self._still_ms()})
            self._interrupted = True
        elif not tasks.is_forked():  # a parent ends its workers so
            if self._last_words is not None:
                self._last_words.end()
            self._last_words = self._begin(Snapshot(found, self._movement.quiet), monotonic())
            self._last_words.set_attribute(names.INTERRUPTED, name)
        if not self._interrupted or name in list_handled_signals():
            # The program may hang anew as it shuts down. The latest open span is the one to count.
            self._span, self._interrupted, self._written = None, False, ({}, False)
            self._movement, self._due_s = Movement(self._limit_s), monotonic()

    def close(self, *, interrupted: bool) -> None:
        """The program has ended: by itself, or by a KeyboardInterrupt that it did not catch."""
        write_last_facts(self._tracer)
        if interrupted and self._span is not None:
            self._span.set_attribute(names.INTERRUPTED, "SIGINT")
        elif not self._interrupted:
            self._end()
        if self._last_words is not None and not interrupted:
            self._last_words.end()

    def _see(self, found: list[Party], n_spans: int, now_s: float) -> bool:
        """Take in a look, and return whether it counts.

        One that only catches parties astray does not, so the open span still says what they wait
        for. The look stays due, and whoever is still astray one limit later does move.
        """
        kept_out = now_s - self._due_s >= _KEPT_OUT * self._limit_s
        changed_s = now_s - self._limit_s if kept_out else now_s
        later = copy(self._movement)
        later.see(found, now_s, changed_s)
        is_recent = self._span is not None and now_s - self._due_s < self._limit_s
        if is_recent and self._movement.differs_by_strays(later, found):
            return False
        self._movement = later
        if n_spans - self._n_own != self._n_spans:
            self._n_spans, self._spans_s, self._told = n_spans - self._n_own, changed_s, False
        quiet = self._movement.quiet
        # Where nobody polls, new spans are the program's own: it works.
        silent = now_s - self._spans_s >= self._limit_s or State.POLLS in quiet.values()
        self._whole = silent and bool(found) and len(quiet) == len(found)
        return True

    def _update(self, found: list[Party], *, patient: bool) -> bool:
        """Whether a span has begun. While `patient`, that of a part outlives small changes."""
        quiet, (before, was_whole) = self._movement.quiet, self._written
        if (quiet, self._whole) == self._written:
            return False
        if patient and not self._whole:
            if was_whole or before.keys().isdisjoint(quiet):
                self._end()
                self._written = {}, False
            return False
        self._end()
        self._written = quiet, self._whole
        snapshot = Snapshot(found, quiet)
        if not (self._whole or snapshot.is_held_up):
            return False
        if not self._whole:
            self._part_pause = min(2 * self._part_pause or 1, _PART_PAUSE_MAX)
            self._part_due_s = monotonic() + self._part_pause * self._limit_s
        self._since_s = self._movement.since_s
        self._n_refreshes, self._refresh_due_s = 0, 0.0
        self._span = self._begin(snapshot, self._since_s)
        return True

    def _refresh(self, found: list[Party]) -> bool:
        """Write the span again if other processes have changed; ever less often if they go on."""
        if self._span is None or self._surveyed is None or monotonic() < self._refresh_due_s:
            return False
        snapshot = Snapshot(found, self._movement.quiet)
        if snapshot.survey.fingerprint == self._surveyed:
            return False
        self._n_refreshes += 1
        pause = min(self._n_refreshes / 4, _PART_PAUSE_MAX)
        self._refresh_due_s = monotonic() + pause * self._limit_s
        span = self._begin(snapshot, self._since_s)
        self._end()
        self._span = span
        return True

    def _begin(self, snapshot: Snapshot, since_s: float) -> Span:
        start_ns = time_ns() - int((monotonic() - since_s) * 1e9)
        still_ms = int((monotonic() - since_s) * 1000)
        fields = {names.STILL_MS: still_ms, names.WHOLE: self._whole, **snapshot.attributes()}
        self._n_own += 1
        span = self._tracer.start_span(
            names.STANDSTILL, Context(), attributes=fields, start_time=start_ns
        )
        for attributes in snapshot.events():
            span.add_event(names.STANDING, attributes)
        for fact in snapshot.list_facts():
            span.add_event(names.FACT, fact.to_attributes())
        for name, values in snapshot.survey.list_events():
            span.add_event(name, values)
        self._surveyed = snapshot.survey.fingerprint if snapshot.survey.is_shared else None
        return span

    def _end(self) -> None:
        if self._span is not None:
            self._span.set_attribute(names.STILL_MS, self._still_ms())
            self._span.end()
            self._span = None

    def _still_ms(self) -> int:
        return int((monotonic() - self._since_s) * 1000)
