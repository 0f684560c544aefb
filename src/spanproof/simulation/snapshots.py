"""Copies of a node, and snapshots by which equal states are recognised."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Hashable
from copy import deepcopy
from enum import Enum
from functools import cache, lru_cache
from types import FunctionType, MemberDescriptorType, MethodType
from typing import Any, Final, NamedTuple

SHARED: Final = ("cluster", "settings")
_CLASSES_MAX: Final = 1024
_COPY_HOOKS: Final = ("__deepcopy__", "__setstate__", "__getnewargs__", "__getnewargs_ex__")


class Id(int):
    """A node's id, so that symmetry finds it in any state."""

    __slots__ = ()


class _Named(NamedTuple):
    node: int


_ATOMS: Final = frozenset({int, bool, str, float, bytes, type(None)})
_IMMUTABLE: Final = _ATOMS | {Id}


def frozen(value: Any) -> Hashable:
    """A snapshot that is equal, and hashes alike, where the values are."""
    kind: Any = type(value)
    return value if kind in _ATOMS else _freezer(kind)(value)


def attributes(value: Any) -> dict[str, Any]:
    """What an object holds, in its dictionary and in slots."""
    kind: Any = type(value)
    own: dict[str, Any] = getattr(value, "__dict__", {})
    if slots := _slots(kind):
        return own | {name: getattr(value, name) for name in slots if hasattr(value, name)}
    return own


def renamed(snapshot: Any, names: dict[int, int]) -> Hashable:
    """The snapshot with other ids of nodes."""
    if type(snapshot) is _Named:
        return _Named(names.get(snapshot.node, snapshot.node))
    if type(snapshot) in (tuple, frozenset):
        return type(snapshot)(renamed(each, names) for each in snapshot)
    return snapshot


def copied(value: Any, copies: dict[int, Any]) -> Any:
    """As `deepcopy(value, copies)`, but several times faster for what nodes usually hold."""
    kind: Any = type(value)
    if kind in _IMMUTABLE:
        return value
    if (key := id(value)) in copies:
        return copies[key]
    new: Any
    if kind is list:
        new = copies[key] = []
        new += [each if type(each) in _IMMUTABLE else copied(each, copies) for each in value]
    elif kind is dict:
        new = copies[key] = {}
        for name, each in value.items():
            new[copied(name, copies)] = copied(each, copies)
    elif kind is set and all(map(_is_immutable, value)):
        new = copies[key] = set(list(value))  # noqa: C414 - in the order that `deepcopy` gives
    elif _is_plain(kind):
        new = copies[key] = object.__new__(kind)
        vars(new).update(
            {
                name: each if type(each) in _IMMUTABLE else copied(each, copies)
                for name, each in vars(value).items()
            }
        )
    else:
        new = value if _is_immutable(value) else deepcopy(value, copies)
    return new


def _is_immutable(value: Any) -> bool:
    if type(value) in _IMMUTABLE:
        return True
    is_flat = isinstance(value, tuple | frozenset) and not hasattr(value, "__dict__")
    return is_flat and all(type(each) in _IMMUTABLE or _is_immutable(each) for each in value)


@lru_cache(_CLASSES_MAX)
def _is_plain(kind: Any) -> bool:
    """Whether an instance is its dictionary, and nothing else."""
    inherited = ("__new__", "__reduce__", "__reduce_ex__", "__getstate__")
    return (
        kind.__dictoffset__ != 0
        and all(getattr(kind, name) is getattr(object, name) for name in inherited)
        and not any(hasattr(kind, name) for name in _COPY_HOOKS)
        and not _slots(kind)
    )


@lru_cache(_CLASSES_MAX)
def _slots(kind: type) -> tuple[str, ...]:
    return tuple(
        name
        for base in kind.__mro__
        if "__slots__" in vars(base)
        for name, member in vars(base).items()
        if isinstance(member, MemberDescriptorType)
    )


@lru_cache(_CLASSES_MAX)
def _freezer(kind: Any) -> Callable[[Any], Hashable]:
    name = kind.__name__

    def sequence(value: Any) -> Hashable:
        return (name, *[each if type(each) in _ATOMS else frozen(each) for each in value])

    def mapping(value: Any) -> Hashable:
        return frozenset([(frozen(key), frozen(each)) for key, each in value.items()])

    def instance(value: Any) -> Hashable:
        held = [
            (key, each if type(each) in _ATOMS else frozen(each))
            for key, each in attributes(value).items()
            if key not in SHARED
        ]
        return name, frozenset(held)

    freezers: tuple[tuple[Any, Callable[[Any], Hashable]], ...] = (
        (Id, cache(lambda value: _Named(int(value)))),
        (list | tuple | deque, sequence),
        (set | frozenset, lambda value: frozenset(map(frozen, value))),
        (dict, mapping),
        (int | float | str | bytes | Enum | type, lambda value: value),
        (MethodType, lambda value: frozen(value.__func__)),
        (FunctionType, lambda value: (name, value.__qualname__, value.__code__.co_firstlineno)),
    )
    for base, freezer in freezers:
        if issubclass(kind, base):
            return freezer
    has_no_value = kind.__hash__ in (None, object.__hash__)
    if kind.__dictoffset__ or (_slots(kind) and has_no_value):
        return instance
    return lambda value: value
