"""Spans, and the work that they belong to: a request, a task, or a job outside both."""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Callable
from contextvars import ContextVar
from typing import Any, Final

from . import otlp, spool
from .files import USER
from .places import NOWHERE, Place
from .system import make_id, read_clock

INTERNAL, SERVER, CLIENT, PRODUCER, CONSUMER = range(1, 6)

_SPANS_MAX: Final = 50_000  # of one request, which are kept until its end
_LATE_NS: Final = 10**9  # after its end, a request's threads and tasks still work for it
_SAMPLED_NS: Final = 10**8  # a shorter time without a call gets no span

# These stand for all samples of work that is expected to be slow.
IMPORT: Final = Place(USER, function="import")
PASSWORD: Final = Place(USER, function="hash password")

current: Final[ContextVar[Span | None]] = ContextVar("spanproof.span", default=None)

if hasattr(os, "register_at_fork"):  # a request ends only in the parent
    os.register_at_fork(after_in_child=lambda: current.set(None))


class Links:
    """What other parts add: the pytest plugin's listener, and the spans of the program's SDK."""

    on_start: Callable[[Span], None] | None = None
    find_foreign: Callable[[], Span | None] | None = None


class Span:
    """A span is current within `with`, and ends after it.

    One without `work` is not written. `foreign` is the span that the program's own SDK has for the
    same operation; `is_hooked` is false if only that SDK has seen it.
    """

    __slots__ = (
        "attributes", "before", "end", "error", "events", "foreign", "is_finished", "is_hooked",
        "kind", "logged_error", "name", "parent", "parent_id", "span_id", "start", "trace_id",
        "work",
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
        self.span_id = make_id(8)
        self.trace_id: str = parent.trace_id if parent else make_id(16)
        self.parent_id: str = parent.span_id if parent else ""
        self.work: Work | None = parent.work if parent else None
        self.events: tuple[tuple[str, int, dict[str, Any]], ...] = ()
        self.error: str | None = None  # the message of the status
        self.logged_error = ""  # that message, if the span fails without an exception
        self.is_hooked, self.is_finished = foreign is None, False
        self.start, self.end = read_clock(), 0

    def begin(self) -> Span:
        """Announce it, once its ids and its work are set."""
        if self.work and self.work.root is not self:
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

    def finish(self) -> None:
        """End it now, unless `end` is set. Only the first call counts."""
        if not self.is_finished:
            self.is_finished, self.end = True, self.end or read_clock()
            if self.work:
                self.work.add(self)

    def fail(self, error: BaseException | None) -> None:
        """Record an exception. A cancellation or an exit is none."""
        while type(error).__name__ == "ExceptionGroup":  # a task group's
            inner: Any = getattr(error, "exceptions", ())
            if len(inner) != 1:
                break
            error = inner[0]
        if isinstance(error, Exception) and all(event[0] != "exception" for event in self.events):
            described = otlp.describe_error(error)
            self.attributes["error.type"] = described["exception.type"]
            self.error = otlp.summarise_error(error, described)
            self.events += (("exception", self.end or read_clock(), described),)

    @property
    def traceparent(self) -> str:
        """Source: W3C Trace Context, section 3.2."""
        return f"00-{self.trace_id}-{self.span_id}-01"


class Work:
    """A request or task: its spans wait here, and are written together when it ends.

    `samples` has the nanoseconds by place since its last call, as `sampling` counts them.
    """

    def __init__(self, root: Span) -> None:
        self.root, root.work = root, self
        self.find_handler: Callable[[], Place | None] = lambda: NOWHERE
        self.samples: Counter[Place] = Counter()
        self.open_calls: set[Span] = set()
        self.is_answered = False
        self.n_records = 0  # that it has logged
        self._idle_since = root.start
        self._finished: list[Span] = []

    def is_over(self) -> bool:
        """Return whether later calls no longer belong to it."""
        return self.root.is_finished and read_clock() > self.root.end + _LATE_NS

    def note_start(self, span: Span) -> None:
        if self.samples:
            self.explain_time(span.start)
        self.open_calls.add(span)

    def explain_time(self, until: int) -> None:
        """Add a span for the function that ran longest since the last call, if that is long ago."""
        samples, self.samples = self.samples.copy(), Counter()
        if samples and not self.open_calls and until - self._idle_since >= _SAMPLED_NS:
            place = samples.most_common(1)[0][0]
            activity = "code" if place.path else "expected"
            attributes = {"spanproof.sampled": activity, **place.describe()}
            span = Span(place.function or "template", INTERNAL, attributes, self.root)
            span.start, span.end = self._idle_since, until
            self._finished.append(span)

    def add(self, span: Span) -> None:
        """Take a span that has ended."""
        if span is self.root:
            self.explain_time(span.end)
            self.find_handler = lambda: NOWHERE  # it keeps the request alive
        self.open_calls.discard(span)
        self._idle_since = span.end
        if len(self._finished) < _SPANS_MAX or span is self.root:
            self._finished.append(span)
        else:
            text = f"a request made over {_SPANS_MAX:,} calls, and the later ones were not kept"
            spool.notify("unseen", text)
        if self.root.is_finished:
            self.write()

    def write(self) -> None:
        spans = []
        try:
            while True:  # another thread may add or take one at any time
                spans.append(self._finished.pop())
        except IndexError:
            otlp.write_spans(spans[::-1])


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
    return copy
