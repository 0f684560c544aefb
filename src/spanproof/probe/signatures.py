"""Gives a coroutine function with a hook the parameters of the original.

With `*args`, wrong arguments would raise TypeError only when the call is awaited. Programs rely on
getting it at once: uvicorn calls an application without arguments, to see whether it is a factory.
"""

from __future__ import annotations

from collections.abc import Callable
from types import FunctionType
from typing import Any, Final

from .import_hooks import hide_frame

_VARARGS, _VARKEYWORDS = 4, 8  # flags of a code object, as in `inspect`
_SOURCE: Final = """\
async def pass_on({}):
    __tracebackhide__ = True
    try:
        return await _hooked({})
    except BaseException as _error:
        _hide_frame(_error)
        raise
"""


def copy_parameters(original: FunctionType, hooked: Callable[..., Any]) -> Callable[..., Any]:
    """Return a coroutine function that binds its arguments as `original`, and awaits `hooked`."""
    code = original.__code__
    names = iter(code.co_varnames)  # the positional ones, those by keyword, `*args`, `**kwargs`
    positional = [next(names) for _ in range(code.co_argcount)]
    keywords = [next(names) for _ in range(code.co_kwonlyargcount)]
    rest = [f"*{next(names)}"] if code.co_flags & _VARARGS else []
    options = [f"**{next(names)}"] if code.co_flags & _VARKEYWORDS else []
    parameters = [*positional, *(rest or (["*"] if keywords else [])), *keywords, *options]
    if code.co_posonlyargcount:
        parameters.insert(code.co_posonlyargcount, "/")
    arguments = [*positional, *rest, *(f"{name}={name}" for name in keywords), *options]
    source = _SOURCE.format(", ".join(parameters), ", ".join(arguments))
    namespace: dict[str, Any] = {"__name__": __name__, "_hooked": hooked, "_hide_frame": hide_frame}
    exec(compile(source, __file__, "exec"), namespace)  # noqa: S102 - only names are filled in
    made = namespace["pass_on"]
    made.__defaults__, made.__kwdefaults__ = original.__defaults__, original.__kwdefaults__
    return made
