"""Runs hooks so that none can harm the program: one that fails is switched off and reported.

A hook gets a `Call`, and is or returns a generator. Its `yield` stands for the library's own
function, which runs exactly once whatever the hook does. With nothing to do, it ends before that.
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from functools import cache, partial, wraps
from types import CoroutineType, FunctionType
from typing import Any, Final

from . import spool
from .import_hooks import hide_frame
from .objects import find_in_class, get_class_name, get_module_name, list_bases
from .signatures import copy_parameters
from .wrapping import wrap_attribute

Function = Callable[..., Any]
Steps = Generator[None, None, None]
_COROUTINE: Final = 0x80  # `inspect.CO_COROUTINE`; that module is slow to import
# A call's error until its outcome is stored. A signal handler can raise before that, even at the
# start of an `except` block, and the call must not look as if it had returned. It is never raised.
_INTERRUPTED: Final = KeyboardInterrupt()


class Call:
    """A call of a library's function. After the `yield`, it has a `result` or an `error`.

    `drive` gets the coroutine of an asynchronous call, and returns what is awaited in its place.
    """

    __slots__ = ("args", "drive", "error", "is_async", "kwargs", "name", "result")

    def __init__(
        self, name: str, args: tuple[Any, ...], kwargs: dict[str, Any], is_async: bool
    ) -> None:
        self.name, self.args, self.kwargs, self.is_async = name, args, kwargs, is_async
        self.drive: Function | None = None
        self.result: Any = None
        self.error: BaseException | None = _INTERRUPTED

    def get(self, position: int, keyword: str = "", default: object = None) -> Any:
        """Return an argument, or the default if it was left out."""
        args = self.args
        return args[position] if position < len(args) else self.kwargs.get(keyword, default)

    def put(self, position: int, keyword: str, value: object) -> None:
        """Set an argument."""
        if position < len(self.args):
            self.args = (*self.args[:position], value, *self.args[position + 1 :])
        else:
            self.kwargs[keyword] = value

    def release(self) -> None:
        """A traceback can keep the hook's frame, which must not keep the program's objects."""
        self.args, self.kwargs, self.error = (), {}, None

    def take_result(self) -> Any:
        result, self.result = self.result, None
        return result


Hook = Callable[[Call], Steps]
_MARK: Final = "_spanproof_hooks"
_failed: Final[set[Function]] = set()
_installed: Final[set[Function]] = set()  # by `around` and `after`


def switch_off(hook: Function, error: Exception) -> bool:
    """Return whether it is off. A program that exhausts its stack here gets that error next."""
    if not isinstance(error, RecursionError):
        spool.report_failure(hook.__module__.rpartition(".")[2], error)
        _failed.add(hook)
    return hook in _failed


def switch_all_off() -> None:
    """For a fork that records nothing. Its libraries then run at nearly their own speed."""
    _failed.update(_installed)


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
        _installed.add(hook)
        return hook

    return install


def after(owner: type, *names: str) -> Callable[[Function], Function]:
    """As `around`, but cheaper, for methods that an ORM calls many times for one query.

    The hook gets the object, the result and the keywords of a call that has succeeded. If it
    returns something, that replaces the result.
    """

    def install(hook: Function) -> Function:
        for name in names:
            setattr(owner, name, wrap_attribute(owner, name, partial(_follow, hook=hook)))
        _installed.add(hook)
        return hook

    return install


def _follow(original: Function, hook: Function) -> Function:
    @wraps(original)
    def run_hooked(self: object, /, *args: Any, **kwargs: Any) -> Any:
        __tracebackhide__ = True
        try:
            result = original(self, *args, **kwargs)
        except BaseException as error:
            hide_frame(error)
            raise
        try:
            other = None if hook in _failed else hook(self, result, kwargs)
        except Exception as error:  # noqa: BLE001 - the program runs in any case
            switch_off(hook, error)
            return result
        return result if other is None else other

    return run_hooked


def wrap(original: Function, hook: Hook, name: str = "", *, is_async: bool = False) -> Function:
    """Return the function with the hook around it. `is_async`: a plain one returns a coroutine."""
    flags = getattr(getattr(original, "__code__", None), "co_flags", 0)
    is_async = is_async or (isinstance(flags, int) and bool(flags & _COROUTINE))
    hooked = attach(original, hook, name, is_async=is_async)
    if is_async and type(original) is FunctionType:
        hooked = copy_parameters(original, hooked)
    return wraps(original)(hooked)


def attach(original: Function, hook: Hook, name: str = "", *, is_async: bool = False) -> Function:
    """The same for a callable of the program, of which nothing is read, not even its name."""

    def run_hooked(*args: Any, **kwargs: Any) -> Any:
        __tracebackhide__ = True
        call = Call(name, args, kwargs, is_async)
        steps = None if hook in _failed else _advance(hook, call)
        try:
            call.result, call.error = original(*call.args, **call.kwargs), None
        except BaseException as error:
            call.error = error
            hide_frame(error)
            raise
        finally:
            try:
                if steps:
                    _advance(hook, call, steps)
            except BaseException:  # a signal handler has raised in the hook
                _abandon(steps)
                raise
            finally:
                del args, kwargs, steps
                call.release()
        return call.take_result()

    async def await_hooked(*args: Any, **kwargs: Any) -> Any:
        __tracebackhide__ = True
        call = Call(name, args, kwargs, is_async)
        steps = None if hook in _failed else _advance(hook, call)
        try:
            awaited = original(*call.args, **call.kwargs)
            if call.drive and type(awaited) is CoroutineType:
                awaited = call.drive(awaited)
            call.result, call.error = await awaited, None
        except BaseException as error:
            call.error = error
            hide_frame(error)
            raise
        finally:
            try:
                if steps:
                    _advance(hook, call, steps)
            except BaseException:  # a signal handler has raised in the hook
                _abandon(steps)
                raise
            finally:
                del args, kwargs, steps
                awaited = None
                call.release()
        return call.take_result()

    return await_hooked if is_async else run_hooked


def _advance(hook: Hook, call: Call, steps: Steps | None = None) -> Steps | None:
    """Run the hook to its `yield` or its end, and return what is left of it."""
    try:
        steps = steps or hook(call)
        return None if next(steps, True) else steps
    except BaseException as error:
        _abandon(steps)
        if not isinstance(error, Exception):
            raise
        switch_off(hook, error)  # the program runs in any case
        return None


def _abandon(steps: Steps | None) -> None:
    """End an interrupted hook now. Python discards what a signal handler raises in a finalizer."""
    if steps:
        steps.close()


@cache
def subclass(base: Any, add_hooks: Callable[[type], None]) -> Any:
    """Return a look-alike with hooks, for a class in C or one derived from it."""
    if find_in_class(base, _MARK) is add_hooks or _notices_subclasses(base):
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
    if (
        issubclass(kind, hooked)
        or not issubclass(kind, hooked.__base__)
        or _notices_subclasses(kind)
    ):
        return kind
    if hasattr(kind, _MARK):  # by a second copy of the probe, whose hooks call no base class
        return subclass(kind, getattr(hooked, _MARK))
    return type(kind)(kind.__name__, (kind, hooked), {"__module__": kind.__module__})


def _notices_subclasses(kind: type) -> bool:
    """Whether a subclass would run code of the program. The class then stays without hooks."""
    makers = [base for base in list_bases(kind) if "__init_subclass__" in vars(base)]
    if {*map(get_module_name, (type(kind), *makers))} <= {"abc", "builtins", "typing"}:
        return False
    reason = "it has a metaclass or __init_subclass__"
    spool.notify("unseen", f"the queries of {get_class_name(kind)} are not traced: {reason}")
    return True
