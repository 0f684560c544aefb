"""The requests and routes of frameworks that need little more than WSGI or ASGI.

Source: the routers of Bottle 0.13, Falcon 4.4, Litestar 2.25 and Pyramid 2.1.
"""

from __future__ import annotations

from typing import Any

from ..gateways import read_wsgi_path, serve_asgi, serve_wsgi
from ..guard import Call, Steps, around
from ..objects import count_items, peek, peek_item, read_text
from ..requests import find_unrouted_request, note_route, restore_mounts


def trace_bottle(module: Any) -> None:
    around(module.Bottle, "wsgi")(serve_wsgi)

    @around(module.Router, "match")
    def match(call: Call) -> Steps:
        yield
        route = call.result[0] if count_items(call.result) else None
        prefix = read_wsgi_path(call.get(1, "environ"), "SCRIPT_NAME")
        _note(prefix, peek(route, "rule"), peek(route, "callback"))


def trace_falcon(module: Any) -> None:
    around(module.App, "__call__")(serve_wsgi)

    @around(module.App, "_get_responder")  # the class for ASGI inherits it
    def match(call: Call) -> Steps:
        yield
        if count_items(call.result) == 4:
            request = call.get(1, "req")
            prefix = read_wsgi_path(peek(request, "env"), "SCRIPT_NAME")
            prefix = prefix or read_text(peek_item(peek(request, "scope"), "root_path"))
            _note(prefix, call.result[3], call.result[0])


def trace_async_falcon(module: Any) -> None:
    around(module.App, "__call__")(serve_asgi)


def trace_litestar(module: Any) -> None:
    around(module.Litestar, "__call__")(serve_asgi)

    @around(module.HTTPRoute, "handle")
    def handle(call: Call) -> Steps:
        scope = call.get(1, "scope")
        _note(read_text(peek_item(scope, "root_path")), peek_item(scope, "path_template"))
        yield


def trace_pyramid(module: Any) -> None:
    around(module.Router, "__call__")(serve_wsgi)


def find_pyramid_routes(module: Any) -> None:
    @around(module.RoutesMapper, "__call__")
    def match(call: Call) -> Steps:
        yield
        prefix = read_wsgi_path(peek(call.get(1, "request"), "environ"), "SCRIPT_NAME")
        _note(prefix, peek(peek_item(call.result, "route"), "pattern"))


def _note(prefix: str, route: object, handler: object = None) -> None:
    if (span := find_unrouted_request()) and route is not None:
        whole = f"{restore_mounts(span, prefix).rstrip('/')}/{read_text(route).removeprefix('/')}"
        note_route(span, whole, handler)
