"""Notes the time that `--races` takes from requests, so that no rule blames the application.

`calls/racing.py` reads it.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final

from ...spans import INTERNAL, Span
from ...system import Held, read_clock
from .recordings import Recording, running

_OUTSIDE: Final = "spanproof.races.outside_ms"
_EARLIER: Final = "spanproof.races.earlier_ms", "spanproof.races.earlier_ago_ms"
_NOTICEABLE_NS: Final = 2 * 10**7
_REMEMBERED_NS: Final = 30 * 10**9  # few clients wait longer in a backlog
_MS: Final = 10**6

_thread: Final[Any] = Held.make_local()  # its latest `waits`, each as its start and its end


@contextmanager
def excuse_start(recording: Recording) -> Iterator[None]:
    """For a wait before the request's span begins."""
    start, earlier = read_clock(), _list_waits()
    recording.thread = _thread.__dict__  # it is that of no other thread
    yield
    if (end := read_clock()) - start > _NOTICEABLE_NS:
        recording.attributes[_OUTSIDE] = (end - start) // _MS
        _excuse_neighbours(recording, start, end)
    if earlier:
        figures = sum(until - since for since, until in earlier), end - earlier[-1][1]
        recording.attributes.update(zip(_EARLIER, (ns // _MS for ns in figures)))


@contextmanager
def excuse_time(parent: Span) -> Iterator[None]:
    """For a wait within the request."""
    start = read_clock()
    if work := parent.work:
        work.explain_time(start)  # what the application has done until now is no wait of ours
        work.idle_since = start
    try:
        yield
    finally:
        if work and (end := read_clock()) - start > _NOTICEABLE_NS:
            _add_span(parent, start, end)
            _excuse_neighbours(work.recording, start, end)


@contextmanager
def excuse_end(recording: Recording, root: Span | None) -> Iterator[None]:
    """For a wait after the request's span was written. The server may not have answered yet."""
    start = read_clock()
    yield
    if (end := read_clock()) - start > _NOTICEABLE_NS:
        if root and not root.end:  # its body is still to come
            _add_span(root, start, end)
        elif root:
            span = _make_span(root, {_OUTSIDE: (end - start) // _MS})
            span.start = span.end = root.end
            span.finish()
        _excuse_neighbours(recording, start, end)


def _excuse_neighbours(own: Recording, start: int, end: int) -> None:
    """The other requests of an event loop have stood still, and so has the server's backlog."""
    _thread.waits = [*_list_waits(), (start, end)]
    for other in running - {own}:
        root = other.span
        if other.thread is _thread.__dict__ and root and root.work and not root.work.is_answered:
            root.work.explain_time(start)
            _add_span(root, start, end)


def _list_waits() -> list[tuple[int, int]]:
    oldest = read_clock() - _REMEMBERED_NS
    return [wait for wait in getattr(_thread, "waits", ()) if wait[1] > oldest]


def _add_span(parent: Span, start: int, end: int) -> None:
    assert parent.work
    parent.work.holds += ((start, end),)
    span = _make_span(parent, {})
    span.start, span.end = start, end
    span.finish()


def _make_span(parent: Span, attributes: dict[str, Any]) -> Span:
    attributes = {"spanproof.sampled": "expected", **attributes}
    return Span("wait for --races", INTERNAL, attributes, parent)
