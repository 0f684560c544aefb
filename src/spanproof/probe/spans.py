"""Spans, and the work that they belong to: a request, a task, or a job outside both."""

from __future__ import annotations

import os
from _weakref import ref
from collections import Counter
from collections.abc import Callable
from contextvars import ContextVar
from typing import Any, Final

from . import otlp, spool
from .checkouts import CHECKOUTS, Checkouts
from .exceptions import describe_error, unwrap_group
from .objects import is_a
from .places import NOWHERE, Place
from .rows import RowCounts
from .sampling import list_seen, stop_watching
from .scheduler import (
    OF_PAUSE,
    OF_SPAN,
    PERIOD_NS,
    Reading,
    describe_delay,
    measure_usage,
    read_thread,
)
from .system import make_id, make_ids, read_clock
from .tests import TEST_NAME, RunningTest
from .weights import measure_unclear, weigh_step

INTERNAL, SERVER, CLIENT, PRODUCER, CONSUMER = range(1, 6)

_SPANS_MAX: Final = 50_000  # of one request, which `dev` keeps until its end
_LATE_NS: Final = 10**9  # after its end, a request's threads and tasks still work for it
_SAMPLED_NS: Final = 10**8  # a shorter time without a call gets no span
_QUICK_NS: Final = 10**7
_QUICK_MAX: Final = 2000
_HELD: Final = "spanproof.races.held_ms"

# The statements that were quick the last time. To save a write, they are written only at their end.
_quick: Final[set[str]] = set()
current: Final[ContextVar[Span | None]] = ContextVar("spanproof.span", default=None)
recorded: Final[ContextVar[Any]] = ContextVar("spanproof.recorded", default=None)
"""Under `dev --races`, what is noted of the running request for its replays."""

if hasattr(os, "register_at_fork"):  # a request ends only in the parent
    os.register_at_fork(after_in_child=lambda: current.set(None))


class Links:
    """What other parts add: the pytest plugin, the program's SDK, and `races/serving/`."""

    on_start: Callable[[Span], None] | None = None
    wants_all: Callable[[], bool] = bool  # whether `on_start` now needs calls without work too
    find_foreign: Callable[[], Span | None] | None = None
    before_statement: Callable[[dict[str, Any], str, object], None] | None = None
    before_commands: Callable[[object, list[Any]], None] | None = None  # to Redis


class Span:
    """A span is current within `with`, and ends after it.

    One without `work` is not written. `foreign` is the span that the program's own SDK has for the
    same operation; `is_hooked` is false if only that SDK has seen it.
    """

    __slots__ = (
        "__weakref__", "attributes", "before", "end", "error", "events", "foreign", "is_finished",
        "is_hooked", "kind", "logged_error", "name", "parent", "parent_id", "reading", "span_id",
        "start", "trace_id", "work",
    )  # fmt: skip

    def __init__(
        self,
        name: str,
        kind: int,
        attributes: dict[str, Any],
        parent: Span | None = None,
        *,
        foreign: Any = None,
    ) -> None:
        self.name, self.kind, self.attributes = name, kind, attributes
        self.parent, self.before, self.foreign = parent, parent, foreign
        self.trace_id: str = parent.trace_id if parent else make_id(16)
        self.parent_id: str = parent.span_id if parent else ""
        self.work: Work | None = parent.work if parent else None
        self.span_id: str = (self.work and next(self.work.spare_ids, "")) or make_id(8)
        self.events: tuple[tuple[str, int, dict[str, Any]], ...] = ()
        self.error: str | None = None  # the message of the status
        self.logged_error = ""  # that message, if the span fails without an exception
        self.is_hooked, self.is_finished = foreign is None, False
        self.start, self.end = read_clock(), 0
        self.reading: Reading | None = None  # of its thread, at its start

    def begin(self) -> Span:
        """Announce it, once its ids and its work are set."""
        if self.work:
            self.work.note_start(self)
        if Links.on_start:
            Links.on_start(self)
        return self

    def __enter__(self) -> Span:  # noqa: PYI034 - Python 3.9 has no `Self`
        self.before = current.get()
        current.set(self)
        return self

    def __exit__(self, *_error: object) -> None:
        if current.get() is self:  # another context may close an abandoned coroutine
            current.set(self.before)
        self.before = None
        self.finish()

    def finish(self, error: BaseException | None = None) -> None:
        """End it now, unless `end` is set. Only the first call counts.

        A request is unfinished if a cancellation, an exit or Ctrl-C ends it before its answer.
        """
        if not self.is_finished:
            is_stopped = error is not None and not is_a(error, Exception) and not self.end
            self.is_finished, self.end = True, self.end or read_clock()
            if self.work:
                self.work.add(self, "stopped" if is_stopped else "ended")

    def withdraw(self) -> None:
        """Take back a root whose work turns out not to have run."""
        self.is_finished, self.end = True, read_clock()
        if self.work:
            self.work.add(self, "withdrawn")

    def fail(self, error: BaseException | None) -> None:
        """Record an exception. A cancellation or an exit is none."""
        if error is None or any(event[0] == "exception" for event in self.events):
            return
        if is_a(inner := unwrap_group(error), Exception):
            self.record_error(inner)

    def record_error(self, error: BaseException) -> None:
        self.error, described = describe_error(error)
        self.attributes["error.type"] = described["exception.type"]
        self.events += (("exception", self.end or read_clock(), described),)

    @property
    def traceparent(self) -> str:
        """Source: W3C Trace Context, section 3.2."""
        return f"00-{self.trace_id}-{self.span_id}-01"


class Work:
    """A request or task. Spans are written as they begin and end, since a kill may follow.

    It refers to its root weakly: a cycle would be garbage that a program's tests for leaks find.
    Each span keeps the root alive through its parents, so keep a span, and not just the work.
    """

    def __init__(self, root: Span) -> None:
        self._root: Callable[[], Any] = ref(root)
        root.work = self
        if test := RunningTest.name:
            root.attributes[TEST_NAME] = test
        self.spare_ids = iter(make_ids(32))  # enough for most requests
        self.open_calls: set[int] = set()  # the ids of their spans
        self.is_answered = False  # its response has begun
        self.rows, self.recording = RowCounts(), recorded.get()
        self.traced: set[object] = set()  # the calls whose callers it has recorded
        self.n_records = 0  # that it has logged
        self._writer, self._n_spans = otlp.RequestWriter(root), 0
        self._held: set[Span] = set()  # they have ended, but not their twins in the program's SDK

        self.checkouts: Checkouts | None = None
        self._fetched: dict[str, int] = {}  # the rows of SQLite's queries, by the ids of spans

        # For `requests`:
        self.handler = NOWHERE
        self.has_framework = self.awaits_route = False
        self.mount = "", ""  # the part of the path that mounts have matched, and its template

        # For `sampling`:
        self.marked: set[int] = set()  # the ids of the frames that run for it
        self.waits: dict[Place, int] = {}  # the nanoseconds awaited since its last call
        self.idle_since = self.ran_until = self.blocked_until = root.start
        self.blocked_reading: Reading | None = None

        # For `scheduler`:
        self._paused_at = root.start  # when a span last ended, or one that is no call began
        self._reading: Reading | None = None  # from that time; none if a call has begun since
        self.holds: tuple[tuple[int, int], ...] = ()  # from when to when `--races` made it wait
        self._delay_ns = 0  # by which the machine may have delayed its work after its end

        if self.recording:
            self.recording.note_work(root)

    @property
    def root(self) -> Span:
        return self._root()  # the caller has one of its spans

    def is_over(self) -> bool:
        """Return whether later calls no longer belong to it."""
        root: Span = self._root()
        if not root.is_finished:
            return False
        now = read_clock()
        if (late := now - root.end - self._delay_ns) > _LATE_NS and self._reading:
            usage = measure_usage(self._reading, self._paused_at, now)
            late -= usage.waiting + usage.measure_unclear()
            if late > _LATE_NS:
                self._reading = None  # later waits cannot bring it back
        return late > _LATE_NS

    def note_start(self, span: Span) -> None:
        if span is not self._root():
            if self.waits or span.start - self.idle_since >= _SAMPLED_NS:
                self.explain_time(span.start)
            if span.start - self._paused_at >= PERIOD_NS and self._reading:
                self._note_delay(span, self._reading, self._paused_at, span.start, OF_PAUSE)
            self.open_calls.add(id(span))
        if span.attributes.get("db.query.text") not in _quick:
            self.announce(span)
            if span.kind == CLIENT:
                span.start = read_clock()  # the writing is no part of the call
        span.reading = read_thread(span.start)
        self._paused_at, self._reading = span.start, None if span.kind == CLIENT else span.reading

    def note_end(self, span: Span) -> None:
        if span.end - span.start >= PERIOD_NS:
            self._note_delay(span, span.reading, span.start, span.end, OF_SPAN)
        reading = span.reading
        if not reading or span.end - reading[0] >= PERIOD_NS:
            reading = read_thread(span.end)
        self._paused_at, self._reading = span.end, reading

    def _note_delay(
        self, span: Span, first: Reading | None, since: int, until: int, keys: tuple[str, str]
    ) -> None:
        """Put on the span what the machine took of this period."""
        usage = measure_usage(first, since, until)
        if span.kind == CLIENT and keys is OF_SPAN:
            unclear = usage.measure_unclear()
        else:
            unclear = usage.measure_for_helpers() if usage.is_helped else 0
        span.attributes.update(describe_delay(usage, unclear, keys))
        if keys is OF_SPAN and (held := self.measure_holds(since, until)):
            span.attributes[_HELD] = held // 10**6
        if self.root.is_finished and span is not self.root:
            self._delay_ns += usage.waiting + usage.measure_unclear()

    def measure_holds(self, since: int, until: int) -> int:
        """Return how much of this period it has waited for `--races`."""
        return sum(max(min(end, until) - max(start, since), 0) for start, end in self.holds)

    def announce(self, span: Span) -> None:
        """Write what is known of a span that goes on."""
        root = self._root()
        if not root.is_finished and (self._n_spans < _SPANS_MAX or span is root):
            self._writer.write(span, "running")

    def explain_time(self, until: int) -> None:
        """Add a span for the function that ran longest since the last call, if that is long ago."""
        since, waits, self.waits = self.idle_since, self.waits, {}
        if until - since < _SAMPLED_NS or self.open_calls or self.is_answered:
            return
        usage = measure_usage(self._reading, since, until)
        seen = [*list_seen(self.root.span_id, since, until)]
        # On a busy machine, only a part of a wait is surely the request's own.
        share = usage.slowdown if usage.is_busy else 1
        places = Counter({place: int(ns / share) for place, ns in waits.copy().items()})
        for place, expected, step in seen:
            places[expected or place] += weigh_step(step, usage)
        if places:
            place = places.most_common()[0][0]  # with a number, it imports `heapq`
            activity = "code" if place.path else "expected"
            attributes = {"spanproof.sampled": activity, **place.describe()}
            unclear = measure_unclear(usage, [step for *_, step in seen], counts_other_threads=True)
            attributes.update(describe_delay(usage, unclear, OF_SPAN))
            span = Span(place.function, INTERNAL, attributes, self.root)
            span.start, span.end = since, until
            self._writer.write(span, "ended")

    def add(self, span: Span, state: str) -> None:
        """Take a span that has ended."""
        if span is self._root():
            self._close(span)
        self.open_calls.discard(id(span))
        self.note_end(span)
        if statement := span.attributes.get("db.query.text"):
            self.rows.last_statement = statement
            if n_rows := span.attributes.get(otlp.RETURNED_ROWS):
                self.rows.add(n_rows)
            if len(_quick) > _QUICK_MAX:
                _quick.clear()
            (_quick.add if span.end - span.start < _QUICK_NS else _quick.discard)(statement)
        self.idle_since, self._n_spans = span.end, self._n_spans + 1
        if self._n_spans > _SPANS_MAX and span is not self.root:
            text = f"a request made over {_SPANS_MAX:,} calls, and the later ones were not kept"
            spool.notify("unseen", text)
        elif span.foreign is not None and not self.root.is_finished and span.foreign.is_recording():
            self._held.add(span)
        else:
            self._writer.write(span, state)

    def _close(self, root: Span) -> None:
        """Add to the root what is known only at its end."""
        self.explain_time(root.end)
        stop_watching(self)
        if root.error is not None and (view := self.handler).path:  # its stack may lack it
            root.attributes["spanproof.code.callers"] = f"{view.path}:{view.line} {view.function}"
        if sizes := self.rows.describe():
            root.attributes["spanproof.request.rows"] = sizes
        if self.checkouts:
            root.attributes[CHECKOUTS] = self.checkouts.describe(root.end)
        for held in self._held.copy():
            self.release(held)
        if self._fetched:
            self._writer.write_row_counts(self._fetched.copy())
        if self.recording:
            self.recording.note_work(root)

    def note_fetched(self, span: Span, n_rows: int, *, is_in_loop: bool) -> None:  # noqa: ARG002 - jobs
        """A query that has been written already has returned so many rows by now."""
        if self._n_spans <= _SPANS_MAX:
            self._fetched[span.span_id] = n_rows

    def release(self, span: Span) -> None:
        """Write a span that has waited for the program's own one, if it has."""
        try:
            self._held.remove(span)
        except KeyError:
            return
        self._writer.write(span, "ended")


def find_parent() -> Span | None:
    """Return the innermost open span, ours or one of the program's SDK."""
    span = current.get()
    if Links.find_foreign and (other := Links.find_foreign()):
        span = other if span is None or other.start > span.start else span
    while span and span.is_finished and span.work and span is not span.work.root:
        span = span.parent
    if span is None or (span.work.is_over() if span.work else span.is_finished):
        return None
    return span


def adopt(copy: Span, attributes: dict[str, Any]) -> Span:
    """Return the copy of a span of the program's SDK as our span for the same operation."""
    copy.is_hooked = True
    copy.attributes.update(attributes)
    if copy.work and copy.kind != SERVER:
        copy.work.announce(copy)
    return copy
