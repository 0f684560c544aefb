"""Runs hooks so that none can harm the program: one that fails is switched off and reported.

A hook is a generator that gets a `Call`. Its `yield` stands for the library's own function, which
runs exactly once whatever the hook does. A hook that has nothing to do returns before that.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import cache, partial, wraps
from typing import Any, Final

from . import spool
from .import_hooks import hide_frame
from .wrapping import wrap_attribute

Function = Callable[..., Any]
Steps = Iterator[None]
_COROUTINE: Final = 0x80  # `inspect.CO_COROUTINE`; that module is slow to import


class Call:
    """A call of a library's function. After the `yield`, it has a `result` or an `error`."""

    __slots__ = ("args", "error", "kwargs", "name", "result")

    def __init__(self, name: str, args: tuple[Any, ...], kwargs: dict[str, Any]) -> None:
        self.name, self.args, self.kwargs = name, args, kwargs
        self.result: Any = None
        self.error: BaseException | None = None

    def get(self, position: int, keyword: str = "") -> Any:
        """Return an argument, or None."""
        return self.args[position] if position < len(self.args) else self.kwargs.get(keyword)

    def put(self, position: int, keyword: str, value: object) -> None:
        """Set an argument."""
        if position < len(self.args):
            self.args = (*self.args[:position], value, *self.args[position + 1 :])
        else:
            self.kwargs[keyword] = value


Hook = Callable[[Call], Steps]
_MARK: Final = "_spanproof_hooks"
_failed: Final[set[Function]] = set()


def switch_off(hook: Function, error: Exception) -> None:
    """A program that exhausts its stack in a hook is about to get that error itself."""
    if not isinstance(error, RecursionError):
        _failed.add(hook)
        spool.report_failure(hook.__module__.rpartition(".")[2], error)


def guarded(function: Function) -> Function:
    """Return a function that gives None instead of an error, and from then on."""

    def call(*args: Any, **kwargs: Any) -> Any:
        try:
            return None if function in _failed else function(*args, **kwargs)
        except Exception as error:  # noqa: BLE001 - the program runs in any case
            switch_off(function, error)
            return None

    return call


def around(owner: Any, *names: str, is_async: bool = False) -> Callable[[Hook], Hook]:
    """Return a decorator that puts its hook around these functions of a class or module."""

    def install(hook: Hook) -> Hook:
        for name in names:
            change = partial(wrap, hook=hook, name=name, is_async=is_async)
            setattr(owner, name, wrap_attribute(owner, name, change))
        return hook

    return install


def wrap(original: Function, hook: Hook, name: str = "", *, is_async: bool = False) -> Function:
    """Return the function with the hook around it. `is_async`: a plain one returns a coroutine."""

    def run_hooked(*args: Any, **kwargs: Any) -> Any:
        __tracebackhide__ = True
        call = Call(name, args, kwargs)
        steps = None if hook in _failed else _advance(hook, hook(call))
        try:
            call.result = original(*call.args, **call.kwargs)
        except BaseException as error:
            hide_frame(error)
            call.error = error
            raise
        finally:
            _advance(hook, steps)
            call.error = None  # its traceback may refer to this frame
        return call.result

    async def await_hooked(*args: Any, **kwargs: Any) -> Any:
        __tracebackhide__ = True
        call = Call(name, args, kwargs)
        steps = None if hook in _failed else _advance(hook, hook(call))
        try:
            call.result = await original(*call.args, **call.kwargs)
        except BaseException as error:
            hide_frame(error)
            call.error = error
            raise
        finally:
            _advance(hook, steps)
            call.error = None
        return call.result

    flags = getattr(getattr(original, "__code__", None), "co_flags", 0)
    is_async = is_async or (isinstance(flags, int) and bool(flags & _COROUTINE))
    return wraps(original)(await_hooked if is_async else run_hooked)


def _advance(hook: Hook, steps: Steps | None) -> Steps | None:
    """Run the hook to its `yield` or its end, and return what is left of it."""
    try:
        return None if steps is None or next(steps, True) else steps
    except Exception as error:  # noqa: BLE001 - the program runs in any case
        switch_off(hook, error)
        return None


@cache
def subclass(base: Any, add_hooks: Callable[[type], None]) -> Any:
    """Return a look-alike with hooks, for a class in C or one derived from it."""
    if getattr(base, _MARK, None) is add_hooks:
        return base
    namespace = {"__module__": base.__module__, "__slots__": (), _MARK: add_hooks}
    made = type(base)(base.__name__, (base,), namespace)
    add_hooks(made)
    return made


@cache
def put_hooks_below(kind: Any, hooked: Any) -> Any:
    """Return a look-alike whose own methods reach the hooks when they call their base class."""
    if kind is hooked.__base__:
        return hooked
    if issubclass(kind, hooked) or not issubclass(kind, hooked.__base__):
        return kind
    if hasattr(kind, _MARK):  # by a second copy of the probe, whose hooks call no base class
        return subclass(kind, getattr(hooked, _MARK))
    return type(kind)(kind.__name__, (kind, hooked), {"__module__": kind.__module__})
