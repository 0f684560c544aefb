"""Replaces attributes of other modules and classes, and puts them back."""

from __future__ import annotations

import ctypes
from collections.abc import Callable
from functools import partial, wraps
from typing import Any, Final

from spanproof.errors import UsageError
from spanproof.probe.wrapping import wrap_attribute
from spanproof.runtime.tracebacks import transparent

Function = Callable[..., Any]

# Source: the C API's "Type Object Structures". `tp_flags` follows 19 fields of a pointer's size.
_IMMUTABLE: Final = 1 << 8
_FLAGS_OFFSET: Final = object.__basicsize__ + 19 * ctypes.sizeof(ctypes.c_void_p)


class Patches:
    """A set of changes that can be undone together."""

    def __init__(self) -> None:
        self._undo: list[Callable[[], object]] = []

    def replace(self, owner: Any, name: str, value: Any) -> None:
        """Set an attribute of a module or class, even of a class that is written in C."""
        if name in vars(owner):
            undo = partial(_change, setattr, owner, name, vars(owner)[name])
        else:
            undo = partial(_change, delattr, owner, name)
        _change(setattr, owner, name, value)
        self.on_undo(undo)

    def wrap(self, owner: Any, name: str, make: Callable[[Function], Function]) -> None:
        """Replace a function by `make(original)`, which keeps its name and leaves no traceback."""

        def change(original: Function) -> Function:
            return transparent(wraps(original)(make(original)))

        self.replace(owner, name, wrap_attribute(owner, name, change))

    def on_undo(self, action: Callable[[], object]) -> None:
        """Have `undo` call this."""
        self._undo.append(action)

    def undo(self) -> None:
        """Undo all changes, the last one first."""
        while self._undo:
            self._undo.pop()()


def is_builtin(owner: object) -> bool:
    """Return whether it is a class that Python code cannot normally change."""
    return isinstance(owner, type) and bool(owner.__flags__ & _IMMUTABLE)


def _change(action: Function, owner: Any, *args: Any) -> None:
    """A built-in class is mutable meanwhile, so the interpreter updates its slots and caches."""
    if not is_builtin(owner):
        action(owner, *args)
        return
    flags = ctypes.c_ulong.from_address(id(owner) + _FLAGS_OFFSET)
    if flags.value != owner.__flags__:
        raise UsageError("cannot observe the locks of this interpreter", "use CPython 3.11 to 3.14")
    flags.value &= ~_IMMUTABLE
    try:
        action(owner, *args)
    finally:
        flags.value |= _IMMUTABLE
