"""Keeps the exception that a framework turns into a 500, since a worker's log goes nowhere."""

from __future__ import annotations

import sys
from collections.abc import Callable
from functools import partial
from typing import Any, Final

from ..gate import Gate, replace


def _hook_handlers(owner: str, names: tuple[str, ...], module: Any, gate: Gate) -> None:
    @replace(getattr(module, owner, module), *names)
    def handle(original: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
        gate.crash = sys.exc_info()[1]
        return original(*args, **kwargs)


HOOKS: Final = {
    "django.core.handlers.exception": partial(_hook_handlers, "", ("handle_uncaught_exception",)),
    "flask.app": partial(_hook_handlers, "Flask", ("handle_exception",)),
    "starlette.middleware.errors": partial(
        _hook_handlers, "ServerErrorMiddleware", ("error_response", "debug_response")
    ),
}
