"""Notices that a request begins, and keeps the exception behind a 500, whose log goes nowhere."""

from __future__ import annotations

import sys
from collections.abc import Callable
from typing import Any, Final

from ..gate import Gate, replace


def _before(action: Callable[[Gate], None], owner: str, *names: str) -> Callable[[Any, Gate], None]:
    def install(module: Any, gate: Gate) -> None:
        @replace(getattr(module, owner, module), *names)
        def call(original: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
            action(gate)
            return original(*args, **kwargs)

    return install


def _begin(gate: Gate) -> None:
    gate.has_request = True
    while gate.before_request:
        gate.before_request.pop()()


def _keep_crash(gate: Gate) -> None:
    gate.crash = sys.exc_info()[1]


HOOKS: Final = {
    "django.core.handlers.asgi": _before(_begin, "ASGIRequest", "__init__"),
    "django.core.handlers.wsgi": _before(_begin, "WSGIRequest", "__init__"),
    "httpx": _before(_begin, "Request", "__init__"),
    "httpx2": _before(_begin, "Request", "__init__"),
    "webtest": _before(_begin, "TestApp", "do_request"),
    "werkzeug.test": _before(_begin, "EnvironBuilder", "get_environ"),
    "django.core.handlers.exception": _before(_keep_crash, "", "handle_uncaught_exception"),
    "flask.app": _before(_keep_crash, "Flask", "handle_exception"),
    "starlette.middleware.errors": _before(
        _keep_crash, "ServerErrorMiddleware", "error_response", "debug_response"
    ),
}
