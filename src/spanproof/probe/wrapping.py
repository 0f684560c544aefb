"""Wraps a function of a class or module so that it is still called as before."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

Function = Callable[..., Any]


def wrap_attribute(owner: Any, name: str, wrap: Callable[[Function], Function]) -> Any:
    """Return what is to replace it. A static method or a class method remains one."""
    classes = owner.__mro__ if isinstance(owner, type) else ()
    found = next((vars(each)[name] for each in classes if name in vars(each)), None)
    if isinstance(found, staticmethod):
        return staticmethod(wrap(found.__func__))
    if isinstance(found, classmethod):
        return classmethod(wrap(found.__func__))
    return wrap(getattr(owner, name))
