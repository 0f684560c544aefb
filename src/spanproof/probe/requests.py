"""Starts the spans of requests and tasks, and names them.

Several hooks may see one request: that of its server, of its framework, and of an application that
is mounted in it. The outermost one owns the span, and the others add what they know.
Source: OpenTelemetry semantic conventions 1.37, for HTTP server spans.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import contextmanager
from functools import lru_cache
from typing import Any, Final, NamedTuple

from .bodies import QUERY_HASH, hash_data
from .calls import note_response
from .guard import Call
from .masks import mask_own_query
from .objects import read_number
from .places import NOWHERE, Place, caller, locate_definition
from .routes import expand_catch_all
from .sampling import watch
from .spans import CONSUMER, SERVER, Span, Work, adopt, current, find_parent
from .system import read_clock

# A parent that was not sampled has no span anywhere.
_TRACEPARENT: Final = r"00-(?!0{32})([0-9a-f]{32})-(?!0{16})([0-9a-f]{16})-.[13579bdf]"
# A segment of a path with a digit, unless it is a word such as `v2`, `oauth2`, `i18n` or `2fa`.
_ID: Final = r"(?i)(?<=/)(?!(?:[a-z]+\d\d?[a-z]*|v\d\.\d|2fa)(?:/|$))(?=[^/]*\d)[^/]+"
_PATH_MAX: Final = 300


class Head(NamedTuple):
    """What is known of a request at its start."""

    method: str
    path: str
    scheme: str
    traceparent: str
    query: str = ""


def open_request(head: Head, *, is_framework: bool) -> tuple[Span, bool]:
    """Return the request's span, and whether the caller owns it and so has to finish it.

    A request has no other parent than that of its header, or an unanswered request that calls it
    directly. uvicorn can carry the context of one request into the next of its connection.
    """
    method, path, scheme, traceparent, query = head
    attributes = {"http.request.method": method, "url.path": path, "url.scheme": scheme}
    if query:  # not as `url.query`, which would replace what the program's own SDK records
        shown = attributes["spanproof.request.query"] = mask_own_query(query)[:_PATH_MAX]
        if shown != query and (whole := hash_data(query.encode(errors="replace"))):
            attributes[QUERY_HASH] = whole
    name = f"{method} {_mask_ids(path)}"  # until a framework finds a route
    parent, is_owner = find_parent(), True
    work = parent and parent.work
    if not (parent and work) or work.is_answered or work.root.kind != SERVER or work.root.end:
        span = start_work(name, SERVER, attributes, traceparent)
    elif not work.root.is_hooked:
        span = adopt(work.root, attributes)
    elif is_framework and not work.has_framework:  # middleware may have changed the path
        span, is_owner = adopt(work.root, attributes), False
        span.name = name
    elif is_framework and work.root.attributes["url.path"].endswith(path):  # it is mounted
        span, is_owner = work.root, False
    else:
        span = start_work(name, SERVER, attributes, parent.traceparent)
    assert span.work
    span.work.has_framework = span.work.awaits_route = is_framework
    return span, is_owner


def start_task(name: str, attributes: dict[str, Any], traceparent: str) -> Span:
    parent = find_parent()
    if parent and parent.kind == CONSUMER and not parent.is_hooked:
        return adopt(parent, attributes)
    traceparent = traceparent or (parent.traceparent if parent else "")
    return start_work(name, CONSUMER, attributes, traceparent)


def start_work(name: str, kind: int, attributes: dict[str, Any], traceparent: str) -> Span:
    span = Span(name, kind, attributes)
    if traceparent and (ids := re.fullmatch(_TRACEPARENT, traceparent)):
        span.trace_id, span.parent_id = ids.groups()
    Work(span)
    return span.begin()


@contextmanager
def work_for(span: Span | None, place: Place = NOWHERE) -> Iterator[None]:
    """Meanwhile, calls belong to this span, and to this place if they have none of their own."""
    before = current.get(), caller.get()
    current.set(span)
    caller.set(place)
    try:
        yield
    finally:
        if current.get() is span:  # another context may close an abandoned coroutine
            current.set(before[0])
            caller.set(before[1])


@contextmanager
def run_work(call: Call, span: Span) -> Iterator[None]:
    """Within a hook: its call works for the span, is sampled, and gives the span its error."""
    with work_for(span), watch(call, span):
        yield
    span.fail(call.error)


def find_request() -> Span | None:
    """Return the span of the running request."""
    span = current.get()
    root = span.work.root if span and span.work else None
    return root if root and root.kind == SERVER and root.is_hooked else None


def find_unrouted_request() -> Span | None:
    """The same, once for each framework. A view may use the router again, for another URL."""
    span = find_request()
    if not (span and span.work and span.work.awaits_route):
        return None
    span.work.awaits_route = False
    return span


def note_route(span: Span, route: str, handler: object = None) -> None:
    """`handler` is the request's function or class. "" says that no route fits the path."""
    assert span.work
    if handler is not None:
        span.work.handler = locate_definition(handler)
    if not route:
        span.name = span.name if "http.route" in span.attributes else span.name.partition(" ")[0]
    elif route != span.attributes.get("http.route"):
        span.attributes["http.route"] = route
        span.name = f"{span.attributes['http.request.method']} {route}"
        span.work.announce(span)


def note_mount(span: Span, root: str, matched: str, template: str) -> None:
    """`matched` is the start of the path up to this mount, from the application's `root` on."""
    assert span.work
    span.work.mount = matched, (span.work.mount[1] or root) + template
    path = restore_mounts(span, span.attributes["url.path"])
    span.name = f"{span.attributes['http.request.method']} {_mask_ids(path)}"


def restore_mounts(span: Span, path: str) -> str:
    """Return the start of a path, with the templates of the request's mounts for their values."""
    value, template = span.work.mount if span.work else ("", "")
    return template + path[len(value) :] if path.startswith(value) else path


@lru_cache(256)
def _mask_ids(path: str) -> str:
    """`/books/7` becomes `/books/{id}`."""
    return re.sub(_ID, "{id}", path[:_PATH_MAX]) or "/"


@lru_cache(1024)
def simplify_pattern(route: str) -> str:
    """`^books/(?P<pk>[^/.]+)/$` becomes `books/<pk>/`."""
    named = re.sub(r"\(\?P(<\w+>)(?:[^()]|\([^()]*\))*\)", r"\1", route)
    return re.sub(r"(?<!\[)\^|\$$|\\Z|\\(?=[.-])", "", named)


def note_status(span: Span, status: object, content_type: str = "") -> None:
    """The answer also shows whether a catch-all route has served an endpoint or a page."""
    if not (number := read_number(status)):
        return
    note_response(span, number)
    route, path = span.attributes.get("http.route", ""), span.attributes.get("url.path", "")
    if (own := expand_catch_all(route, path, number, content_type)) != route:
        span.attributes["http.route"] = own
        span.name = span.name.replace(route, own, 1)  # GraphQL's operation may follow it


def begin_response(span: Span) -> None:
    """What follows is not sampled: a stream may wait for news."""
    if span.work and not span.work.is_answered:
        span.work.explain_time(read_clock())
        span.work.is_answered = True
        if span.work.recording:
            span.work.recording.note_work(span)


def end_response(span: Span) -> None:
    """Call it before the last bytes go out: the client may then end its span, or the server."""
    if span.work and not span.end:
        begin_response(span)
        span.end = read_clock()
        span.work.announce(span)


def resume_response(span: Span) -> None:
    """Take `end_response` back, because more is being sent."""
    if span.work and span.end and not span.is_finished:
        span.end = 0
        span.work.announce(span)
