"""The requests of Flask, and of Quart, its twin for ASGI. Source: Flask 2.0 to 3.1; Quart 0.22."""

from __future__ import annotations

import sys
from typing import Any

from ..gateways import serve_asgi, serve_wsgi
from ..guard import Call, Steps, around
from ..objects import peek, peek_first, peek_item, read_text
from ..requests import find_request, find_unrouted_request, note_route, restore_mounts


def trace_requests(module: Any) -> None:
    around(module.Flask, "wsgi_app")(serve_wsgi)
    around(module.Flask, "handle_exception")(_handle_exception)
    _find_routes(sys.modules["flask.ctx"])


def trace_quart(module: Any) -> None:
    around(module.Quart, "asgi_app")(serve_asgi)
    around(module.Quart, "handle_exception")(_handle_exception)
    _find_routes(sys.modules["quart.ctx"])


def _find_routes(contexts: Any) -> None:
    @around(peek_first(contexts, "RequestContext", "AppContext"), "match_request")
    def match(call: Call) -> Steps:
        yield
        context = call.get(0)
        request = peek_first(context, "request", "_request", "request_websocket")
        if not (span := find_unrouted_request()):
            return
        if (rule := peek(request, "url_rule")) is None:
            note_route(span, "")
            return
        view = peek_item(peek(context, "app", "view_functions"), read_text(peek(rule, "endpoint")))
        view_class = peek(view, "view_class")
        root, own = read_text(peek(request, "root_path")), read_text(peek(rule, "rule"))
        handler = view if view_class is None else view_class
        note_route(span, restore_mounts(span, root) + own, handler)


def _handle_exception(call: Call) -> Steps:
    if span := find_request():
        span.fail(call.args[-1])
    yield
