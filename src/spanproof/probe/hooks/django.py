"""Django's requests and templates. Source: Django 4.2 to 6.0.

`get_response` is below every server, and below the test client.
"""

from __future__ import annotations

from types import FrameType
from typing import Any, Final

from ..files import LIBRARY
from ..guard import Call, Steps, around, wrap
from ..objects import Notes, count_items, is_a, peek, peek_first, peek_item, read_number, read_text
from ..places import NOWHERE, Place, rank_path, read_frames
from ..requests import (
    Head,
    end_response,
    find_request,
    find_unrouted_request,
    note_route,
    note_status,
    open_request,
    run_work,
    simplify_pattern,
)
from ..spans import Span
from ..streams import AsyncBody, Stream, follow_body

_streams: Final[Notes[Stream]] = Notes()  # by response, if no hook of a server follows its body
_unread: Final[Notes[bool]] = Notes()  # those of them whose content nobody has asked for yet
_places: Final[Notes[Place]] = Notes()  # by node of a template


def trace_requests(module: Any) -> None:
    @around(module.BaseHandler, "get_response", "get_response_async")
    def get_response(call: Call) -> Steps:
        request, outer = call.get(1, "request"), find_request()
        is_mounted = outer and outer.work and outer.work.has_framework
        span, is_owner = open_request(_read_head(request), is_framework=True)
        note_route(span, "")
        with run_work(call, span):
            yield
        if "http.route" not in span.attributes:  # middleware may have resolved it
            _note_match(span, peek(request, "resolver_match"))
        response = call.result
        header = peek_item(peek(response, "headers", "_store"), "content-type")
        content_type = read_text(header[1]) if count_items(header) == 2 else ""
        note_status(span, peek(response, "status_code"), content_type)
        is_streamed = (
            peek(response, "streaming") is True and peek(response, "file_to_stream") is None
        )
        if is_owner and is_streamed:
            stream = _streams.put(response, Stream(span, is_served=False))
            stream.content_type = content_type
            stream.pause()
            _unread.put(response, value=True)
        elif is_owner or not (call.error is None or is_a(call.error, Exception)):
            # If its client gives up, Django cancels the view, and hides that from the server.
            span.finish(call.error)
        elif response is not None and not (is_streamed or is_mounted):
            end_response(span)  # without a Content-Length, the server's hook cannot know it

    def resolve(call: Call) -> Steps:
        yield
        if span := find_unrouted_request():
            _note_match(span, call.result)

    if hasattr(module.BaseHandler, "resolve_request"):
        around(module.BaseHandler, "resolve_request")(resolve)


def _read_head(request: object) -> Head:
    meta = peek(request, "META")
    scheme = peek_item(meta, "wsgi.url_scheme"), peek_item(peek(request, "scope"), "scheme")
    return Head(
        read_text(peek(request, "method")),
        read_text(peek(request, "path")),
        "".join(map(read_text, scheme)) or "http",
        read_text(peek_item(meta, "HTTP_TRACEPARENT")),
        read_text(peek_item(meta, "QUERY_STRING")),
    )


def _note_match(span: Span, match: object) -> None:
    """For the admin and for REST framework, the handler is the class that chooses the query."""
    if match is not None and span.work:
        view = peek(match, "func")
        owner = peek_first(view, "model_admin", "view_class", "cls")
        own = f"/{simplify_pattern(read_text(peek(match, 'route')))}"
        note_route(span, span.work.mount[1] + own, view if owner is None else owner)


def follow_streams(module: Any) -> None:
    """The test client reads the content once, and replaces it by a generator around that."""

    def read_content(call: Call) -> Steps:
        response = call.get(0)
        if _unread.pop(response) and (stream := _streams.get(response)):
            yield
            follow = AsyncBody if peek(response, "is_async") is True else follow_body
            call.result = follow(call.result, stream) if call.error is None else None

    content = module.StreamingHttpResponse.streaming_content
    module.StreamingHttpResponse.streaming_content = content.getter(
        wrap(content.fget, read_content)
    )

    @around(module.HttpResponseBase, "close")
    def close(call: Call) -> Steps:
        if stream := _streams.pop(call.get(0)):
            yield from stream.close(call)


def trace_errors(module: Any) -> None:
    @around(module, "handle_uncaught_exception")
    def handle(call: Call) -> Steps:
        if span := find_request():
            span.fail(call.get(2, "exc_info")[1])
        yield


def find_template_lines(_module: Any) -> None:
    @read_frames("django/template/base.py", "render_annotated")
    def read_node(frame: FrameType, _attributes: dict[str, Any]) -> Place | None:
        node = frame.f_locals.get("self")
        return None if node is None else _places.get(node) or _places.put(node, _locate_node(node))


def _locate_node(node: object) -> Place:
    token, origin = peek(node, "token"), peek(node, "origin")
    if token is None or peek(origin, "loader") is None:  # made from a string
        return NOWHERE
    path = read_text(peek(origin, "name"))
    return Place(min(rank_path(path), LIBRARY), path, read_number(peek(token, "lineno")))
