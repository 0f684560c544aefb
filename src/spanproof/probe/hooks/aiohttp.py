"""The calls of aiohttp's client, and the requests of its server. Source: aiohttp 3.8 to 3.14.

One span covers a call with its redirects. It has the first URL, which only the request knows whole.
"""

from __future__ import annotations

import sys
from typing import Any

from ..bodies import Body
from ..calls import choose_traceparent, describe_url, is_nested, note_response, start_call
from ..guard import Call, Steps, around
from ..jobs import end_job
from ..objects import is_a, peek, peek_first, read_number, read_text
from ..requests import (
    Head,
    begin_response,
    end_response,
    find_request,
    note_route,
    note_status,
    open_request,
    run_work,
)
from ..spans import CLIENT, current


def trace_calls(module: Any) -> None:
    @around(module.ClientSession, "_request")
    def request(call: Call) -> Steps:
        if is_nested():
            return
        method = read_text(call.get(1, "method")).upper()
        with start_call(method, {"http.request.method": method}) as span:
            yield
            outcome = call.result if call.error is None else call.error
            if status := read_number(peek(outcome, "status")):  # also of `raise_for_status`
                note_response(span, status)
            else:
                span.fail(call.error)

    @around(module.ClientRequest, "__init__")
    def prepare(call: Call) -> Steps:
        yield
        span, made = current.get(), call.get(0)
        is_first = span and span.kind == CLIENT and "url.full" not in span.attributes
        if span and span.work and is_first and call.error is None:
            scheme, host, path, query = split_url(peek(made, "url"))
            span.attributes.update(describe_url(f"{scheme}://{host}{path}{query and '?'}{query}"))
            span.work.announce(span)
            headers = peek(made, "headers")
            if header := choose_traceparent(span, has_one="traceparent" in headers):
                headers["traceparent"] = header


def split_url(url: object) -> list[str]:
    """Older releases of yarl keep the parts in a tuple."""
    parts = peek(url, "_val") or [peek(url, n) for n in ("_scheme", "_netloc", "_path", "_query")]
    return [*map(read_text, parts[:4])]


def trace_requests(web: Any) -> None:
    protocol = sys.modules["aiohttp.web_protocol"].RequestHandler

    @around(protocol, "_handle_request")
    def serve(call: Call) -> Steps:
        message = peek(call.get(1, "request"), "_message")
        headers = {
            name.lower(): read_text(text) for name, text in peek(message, "raw_headers") or ()
        }
        if headers.get(b"upgrade", "").lower() == "websocket":
            return
        method = read_text(peek(message, "method"))
        path, query = split_url(peek(message, "url"))[2:]
        is_plain = peek(call.get(1, "request"), "_transport_sslcontext") is None
        head = Head(
            method, path, "http" if is_plain else "https", headers.get(b"traceparent", ""), query
        )
        span = open_request(head, is_framework=False)[0]
        with run_work(call, span):
            yield
        length, is_chunked = headers.get(b"content-length"), b"transfer-encoding" in headers
        body = Body(span.attributes, length, is_chunked)
        body.take_whole(peek(call.get(1, "request"), "_read_bytes"))
        span.finish(call.error)

    @around(web.UrlMappingMatchInfo, "freeze")
    def match(call: Call) -> Steps:
        """A resource of a nested application has that application's prefix."""
        route = peek(call.get(0), "_route")
        path = read_text(peek_first(peek(route, "_resource"), "_formatter", "_path", "_prefix"))
        if (span := find_request()) and "http.route" not in span.attributes:
            note_route(span, path, peek(route, "_handler"))
        yield

    @around(web.StreamResponse, "_write_headers")
    def start_response(call: Call) -> Steps:
        if span := find_request():
            headers = peek(response := call.get(0), "_headers")
            is_plain = type(headers) is sys.modules["multidict"].CIMultiDict
            content_type = read_text(headers.get("Content-Type")) if is_plain else ""
            note_status(span, peek(response, "_status"), content_type)
            is_ready = is_a(peek(response, "_body"), (bytes, bytearray))
            (end_response if is_ready else begin_response)(span)
        yield

    @around(sys.modules["aiohttp.http_writer"].StreamWriter, "write_eof")
    def end_stream(call: Call) -> Steps:
        """The client has such writers too."""
        if is_a(peek(call.get(0), "_protocol"), protocol) and (span := find_request()):
            end_response(span)
        yield

    @around(protocol, "handle_error")
    def handle(call: Call) -> Steps:
        if span := find_request():
            span.fail(call.get(3, "exc"))
        yield

    @around(web.WebSocketResponse, "receive")
    def receive(_call: Call) -> Steps:
        end_job()
        yield
