"""The requests of any WSGI or ASGI application. Source: PEP 3333; ASGI's HTTP format 2.4."""

from __future__ import annotations

from enum import Enum
from types import MethodType
from typing import Any

from .bodies import Body
from .guard import Call, Hook, Steps, attach
from .objects import (
    count_items,
    find_in_class,
    is_a,
    list_bases,
    peek,
    peek_item,
    read_number,
    read_text,
)
from .pools import note_chunk
from .requests import (
    Head,
    begin_response,
    end_response,
    note_route,
    note_status,
    open_request,
    resume_response,
    run_work,
)
from .spans import Span
from .streams import Stream, follow_body


class Layer(Enum):
    """Where a hook sees the application being called."""

    SERVER, TEST_CLIENT, FRAMEWORK = range(3)


def serve_wsgi(call: Call, layer: Layer = Layer.FRAMEWORK) -> Steps:
    """The hook for a call of an application. A framework's method has `self` first."""
    first = int(layer is Layer.FRAMEWORK)
    environ = call.get(first, "environ")
    method, scheme, header, upgrade = (
        read_text(peek_item(environ, key))
        for key in ("REQUEST_METHOD", "wsgi.url_scheme", "HTTP_TRACEPARENT", "HTTP_UPGRADE")
    )
    if not method or upgrade.lower() == "websocket":
        return
    path = read_wsgi_path(environ, "SCRIPT_NAME") + read_wsgi_path(environ, "PATH_INFO")
    head = Head(method, path, scheme or "http", header, read_wsgi_path(environ, "QUERY_STRING"))
    span, is_owner = open_request(head, is_framework=layer is Layer.FRAMEWORK)
    if not is_owner:
        with run_work(call, span):
            yield
        return
    stream = Stream(span, is_served=layer is Layer.SERVER)

    def start_response(starting: Call) -> Steps:
        stream.n_bytes = read_number(_find_header(starting.get(1, "headers"), "content-length"))
        stream.content_type = _find_header(starting.get(1, "headers"), "content-type")
        note_status(span, starting.get(0, "status"), stream.content_type)
        yield

    _hook_argument(call, first + 1, "start_response", start_response)
    is_chunked = peek_item(environ, "HTTP_TRANSFER_ENCODING") is not None
    body = Body(span.attributes, peek_item(environ, "CONTENT_LENGTH"), is_chunked)
    following = body.follow_stream(peek_item(environ, "wsgi.input"))
    with following, run_work(call, span):
        yield
    if _is_streamed(call.result, peek_item(environ, "wsgi.file_wrapper")):
        stream.pause()
        call.result = follow_body(call.result, stream)
    else:
        _finish(span, call, layer)


def read_wsgi_path(environ: object, key: str) -> str:
    """WSGI has the bytes of a path as if they were Latin-1."""
    return read_text(peek_item(environ, key)).encode("latin-1", "replace").decode(errors="replace")


def _is_streamed(body: object, file_wrapper: object) -> bool:
    """Servers recognise a list and their own wrapper of a file, so these stay as they are."""
    is_file = any(base is file_wrapper for base in list_bases(type(body)))
    if is_file or is_a(body, (list, tuple, bytes, str)):
        return False
    if not is_a(file_wrapper, type) and find_in_class(type(body), "fileno") is not None:
        return False  # uWSGI's wrapper is a function, which returns the file itself
    return find_in_class(type(body), "__iter__") is not None


def serve_asgi(call: Call, layer: Layer = Layer.FRAMEWORK, *, has_routes: bool = False) -> Steps:
    """The same for ASGI. With `has_routes`, a request without one is not named by its path."""
    first = int(layer is Layer.FRAMEWORK)
    scope = call.get(first, "scope")
    kind, method, path, scheme = (
        read_text(peek_item(scope, key)) for key in ("type", "method", "path", "scheme")
    )
    if kind != "http":
        return
    header = _find_header(peek_item(scope, "headers"), "traceparent")
    head = Head(method, path, scheme or "http", header, read_text(peek_item(scope, "query_string")))
    span, is_owner = open_request(head, is_framework=layer is Layer.FRAMEWORK)
    if has_routes:
        note_route(span, "")
    if is_owner:
        _hook_argument(call, first + 2, "send", _Response(span).send)
        headers = peek_item(scope, "headers")
        is_chunked = bool(_find_header(headers, "transfer-encoding"))
        body = Body(span.attributes, _find_header(headers, "content-length"), is_chunked)
        if body.is_wanted and (body.is_expected or method != "GET"):  # HTTP/2 needs no length
            _hook_argument(call, first + 1, "receive", body.receive)
    with run_work(call, span):
        yield
    if is_owner:
        _finish(span, call, layer)


class _Response:
    """Follows the messages of ASGI, to end the span before the last bytes go out."""

    def __init__(self, span: Span) -> None:
        self._span = span
        self._n_missing: int | None = None  # of the bytes that Content-Length promises
        self._content_type = ""

    def send(self, call: Call) -> Steps:
        span, message = self._span, call.get(0, "message")
        kind = read_text(peek_item(message, "type"))
        if kind == "http.response.start":
            self._content_type = _find_header(peek_item(message, "headers"), "content-type")
            note_status(span, peek_item(message, "status"), self._content_type)
            begin_response(span)
            if length := _find_header(peek_item(message, "headers"), "content-length"):
                self._n_missing = read_number(length)
                end_response(span)  # the body is usually ready, and a client's span ends now
        elif kind == "http.response.body":
            n_bytes = len(body) if type(body := peek_item(message, "body")) is bytes else 0
            if self._n_missing:
                self._n_missing -= n_bytes
            if read_number(peek_item(message, "more_body")) and self._n_missing != 0:
                resume_response(span)
                if n_bytes and self._n_missing is None:
                    note_chunk(span, self._content_type)
            else:
                end_response(span)
        yield


def _hook_argument(call: Call, position: int, keyword: str, hook: Hook) -> None:
    """Some applications reach their server through the callback, so its fields are kept."""
    if callable(callback := call.get(position, keyword)):
        hooked = attach(callback, hook, is_async=call.is_async)
        for name in ("__self__",) if is_a(callback, MethodType) else ("func", "args"):
            if (value := peek(callback, name)) is not None:
                setattr(hooked, name, value)
        call.put(position, keyword, hooked)


def _find_header(headers: Any, name: str) -> str:
    """Other iterables than lists and tuples are not read: that could use them up."""
    for pair in headers if type(headers) is list or type(headers) is tuple else ():
        if count_items(pair) == 2 and read_text(pair[0]).lower() == name:
            return read_text(pair[1])
    return ""


def _finish(span: Span, call: Call, layer: Layer) -> None:
    has_status = "http.response.status_code" in span.attributes
    if layer is Layer.SERVER and is_a(call.error, Exception) and not has_status:
        note_status(span, 500)  # the server answers for the application
    span.finish(call.error)
