"""The requests of Starlette and FastAPI. Source: Starlette 0.27 to 1.11; FastAPI 0.95 to 0.170."""

from __future__ import annotations

from typing import Any

from ..gateways import serve_asgi
from ..guard import Call, Steps, around
from ..jobs import end_job
from ..objects import peek, peek_item, read_text
from ..requests import find_request, note_mount, note_route, restore_mounts
from ..sampling import watch


def trace_requests(module: Any) -> None:
    @around(module.Starlette, "__call__")
    def serve(call: Call) -> Steps:
        return serve_asgi(call, has_routes=True)


def find_routes(module: Any) -> None:
    around(module.Route, "handle")(_handle)

    @around(module.Mount, "handle")
    def enter_mount(call: Call) -> Steps:
        """By now, `root_path` ends with the value that the mount has matched."""
        if span := find_request():
            scope = call.get(1, "scope")
            root, matched = (read_text(peek_item(scope, k)) for k in ("app_root_path", "root_path"))
            note_mount(span, root, matched, read_text(peek(call.get(0), "path")))
        yield


def find_included_routes(module: Any) -> None:
    """Since FastAPI 0.137, its routes handle a request without Starlette's method."""
    if "handle" in vars(module.APIRoute):
        around(module.APIRoute, "handle")(_handle)


def _handle(call: Call) -> Steps:
    """Middleware may run the handler in a task of its own, and with a copy of the scope."""
    if span := find_request():
        route, scope = call.get(0), call.get(1, "scope")
        # One route may be included several times. This inclusion has the prefixes of its routers.
        included = peek_item(peek_item(scope, "fastapi"), "effective_route_context")
        own = read_text(peek(route, "path"))
        path = peek(included, "original_route") is route and read_text(peek(included, "path"))
        root = read_text(peek_item(scope, "root_path"))
        whole = restore_mounts(span, root) + (path or own)
        note_route(span, whole, peek(route, "endpoint"))
        with watch(call, span):
            yield


def separate_messages(module: Any) -> None:
    """One call of a WebSocket's handler serves all its messages."""

    @around(module.WebSocket, "receive")
    def receive(_call: Call) -> Steps:
        end_job()
        yield
