"""Where servers and test clients call a WSGI or ASGI application, whatever its framework.

Source: the modules in `libraries.GATEWAYS`, in the releases that docs/reference/probe.md lists.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from typing import Any, Final

from .. import spool
from ..gateways import Layer, serve_asgi, serve_wsgi
from ..guard import Call, Steps, around, attach
from ..libraries import GATEWAYS, TEST_CLIENTS

_PACKAGES: Final = frozenset(name.partition(".")[0] for name in GATEWAYS)


def trace_requests(module: Any) -> None:
    layer = Layer.TEST_CLIENT if module.__name__.startswith(TEST_CLIENTS) else Layer.SERVER
    for row in GATEWAYS[module.__name__].split(";"):
        protocol, path, *functions = row.split()
        class_name, _, name = path.rpartition(".")
        follow = _make_follower(layer, is_asgi=protocol == "ASGI")
        if (owner := getattr(module, class_name, None) if class_name else module) is None:
            continue  # in another release; the hooks of frameworks remain
        if functions:
            setattr(owner, name, _Application(name, functions, follow, vars(owner).get(name)))
        elif hasattr(owner, name):
            _follow_argument(owner, name, int(bool(class_name)), follow)


def _make_follower(layer: Layer, *, is_asgi: bool) -> Callable[[Any], Any]:
    def serve(call: Call) -> Steps:
        return (serve_asgi if is_asgi else serve_wsgi)(call, layer)

    def follow(app: Any) -> Any:
        if not callable(app):
            return app
        traced = attach(app, serve, is_async=is_asgi)
        if not spool.races:
            return traced
        from ..races.serving.watching import watch_gateway

        return watch_gateway(app, traced, is_asgi=is_asgi, is_test=layer is Layer.TEST_CLIENT)

    return follow


def _follow_argument(owner: Any, name: str, position: int, follow: Callable[[Any], Any]) -> None:
    @around(owner, name)
    def run(call: Call) -> Steps:
        if position < len(call.args):
            call.put(position, "", follow(call.args[position]))
        yield


class _Application:
    """The attribute in which a server keeps its application.

    Only the functions that call the application get it with a hook. All others, such as a test
    that compares it, get the application itself. `below` is what the class had in this place: a
    default, or the same attribute of the pytest plugin's copy of the probe.
    """

    def __init__(
        self, name: str, functions: list[str], follow: Callable[[Any], Any], below: Any
    ) -> None:
        self._name, self._functions, self._follow, self._below = name, functions, follow, below

    def follow(self, application: Any) -> Any:
        is_copy = type(self._below).__name__ == type(self).__name__
        return self._follow(self._below.follow(application) if is_copy else application)

    def __get__(self, server: Any, kind: Any = None) -> Any:
        if server is None or self._name not in vars(server):
            if self._below is None:
                raise AttributeError(self._name)
            return self._below
        application, reader = vars(server)[self._name], sys._getframe().f_back
        is_calling = reader and reader.f_code.co_name in self._functions
        return self.follow(application) if is_calling and _is_in_library(reader) else application

    def __set__(self, server: Any, application: Any) -> None:
        vars(server)[self._name] = application

    def __delete__(self, server: Any) -> None:
        if vars(server).pop(self._name, self) is self:
            raise AttributeError(self._name)


def _is_in_library(frame: Any) -> bool:
    """A subclass of the program may have a function of the same name."""
    return frame.f_globals.get("__name__", "").partition(".")[0] in _PACKAGES
