"""Tornado's requests. Source: Tornado 6.1 to 6.6, `web.py` and `routing.py`."""

from __future__ import annotations

import re
import sys
from typing import Any, Final

from ..bodies import Body
from ..guard import Call, Steps, around
from ..objects import Notes, count_items, is_a, peek, peek_item, read_text
from ..requests import (
    Head,
    begin_response,
    end_response,
    note_route,
    note_status,
    open_request,
    run_work,
    simplify_pattern,
)
from ..spans import Span

_GROUP: Final = r"(?<!\\)\((?!\?)(?:[^()]|\([^()]*\))*\)"  # one without a name
_patterns: Final[Notes[str]] = Notes()  # by request: that of the last rule that matched
_spans: Final[Notes[Span]] = Notes()  # by handler, since another request may finish it


def find_routes(module: Any) -> None:
    @around(module.PathMatches, "match")
    def match(call: Call) -> Steps:
        yield
        if call.result is not None:
            _patterns.put(call.get(1, "request"), read_text(peek(call.get(0), "regex", "pattern")))


def trace_requests(module: Any) -> None:
    @around(module.RequestHandler, "_execute")
    def execute(call: Call) -> Steps:
        handler = call.get(0)
        request = peek(handler, "request")
        is_websocket = _read_header(request, "Upgrade").lower() == "websocket"
        if is_websocket or is_a(handler, module.FallbackHandler):  # which only passes it on
            return
        method, path, scheme = (read_text(peek(request, n)) for n in ("method", "path", "protocol"))
        query = read_text(peek(request, "query"))
        head = Head(method, path, scheme, _read_header(request, "Traceparent"), query)
        span = _spans.put(handler, open_request(head, is_framework=False)[0])
        _note_body(span, request)
        route = re.sub(_GROUP, "<id>", simplify_pattern(_patterns.pop(request) or ""))
        if route.startswith("/"):
            note_route(span, route, type(handler))
        with run_work(call, span):
            yield
        span.finish(call.error)

    @around(module.RequestHandler, "flush")
    def flush(call: Call) -> Steps:
        if span := _spans.get(handler := call.get(0)):
            note_status(span, peek(handler, "_status_code"))
            is_last = call.get(1, "include_footers") is True
            (end_response if is_last else begin_response)(span)
        yield

    @around(module.RequestHandler, "_handle_request_exception")
    def handle(call: Call) -> Steps:
        span, error = _spans.get(call.get(0)), call.get(1, "e")
        if span and not is_a(error, (module.HTTPError, module.Finish)):
            span.fail(error)
        yield

    @around(module.RequestHandler, "send_error")
    def send_error(call: Call) -> Steps:
        """Tornado answers 500 for a cancelled handler, which is no fault of that handler."""
        error = sys.exc_info()[1]
        if (span := _spans.get(call.get(0))) and error is not None and not is_a(error, Exception):
            span.finish(error)
        yield


def _note_body(span: Span, request: object) -> None:
    """Tornado has read it by now, unless the handler takes it as a stream."""
    is_chunked = bool(_read_header(request, "Transfer-Encoding"))
    body = Body(span.attributes, _read_header(request, "Content-Length"), is_chunked)
    body.take_whole(peek(request, "body"))


def _read_header(request: object, name: str) -> str:
    values = peek_item(peek(request, "headers", "_as_list"), name)
    return read_text(values[0]) if count_items(values) else ""
