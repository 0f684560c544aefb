"""Copies of a node, and snapshots by which equal states are recognised."""

from __future__ import annotations

import builtins
import copy
from collections import deque
from collections.abc import Callable, Container, Hashable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import is_dataclass
from enum import Enum
from functools import cache, lru_cache, partial
from logging import Logger
from random import Random
from threading import RLock
from types import (
    BuiltinMethodType,
    CellType,
    CodeType,
    FunctionType,
    MemberDescriptorType,
    MethodType,
    ModuleType,
)
from typing import Any, Final, NamedTuple

from spanproof.protocols import Node

SHARED: Final = ("cluster", "settings")
_CLASSES_MAX: Final = 1024
_COPY_HOOKS: Final = ("__deepcopy__", "__setstate__", "__getnewargs__", "__getnewargs_ex__")
_FUNCTIONS: Final = frozenset({FunctionType, BuiltinMethodType})
_CHANGING_COPY: Final = RLock()
_FROZEN_DICT: Final = getattr(builtins, "frozendict", dict)  # new in Python 3.15


class Id(int):
    """A node's id, so that symmetry finds it in any state."""

    __slots__ = ()


class _Named(NamedTuple):
    node: int


class Handle:
    """An `io`. A node may keep it, so the node's copy gets the one of its own step."""

    def __deepcopy__(self, copies: dict[int, Any]) -> Any:
        return copies.get(id(Handle), self)


class Aside:
    """What `frozen` meets besides the snapshot.

    `details` rarely matter, and are left out of it: the order of each dictionary, and attributes
    with the names in SHARED, unless their ids are `shared`. `callables` are for `copied_node`.
    """

    __slots__ = ("callables", "details", "entered", "shared")

    def __init__(self, shared: Container[int] = ()) -> None:
        self.shared = shared
        self.details: list[Hashable] = []
        self.callables: list[Any] = []
        self.entered: list[Any] = []


_Freezer = Callable[[Any, Aside], Hashable]
_ATOMS: Final = frozenset({int, bool, str, float, bytes, type(None)})
_IMMUTABLE: Final = _ATOMS | {Id, ModuleType}


def frozen(value: Any, aside: Aside | None = None) -> Hashable:
    """A snapshot that is equal, and hashes alike, where the values are."""
    kind: Any = type(value)
    return value if kind in _ATOMS else _freezer(kind)(value, aside or Aside())


def frozen_exactly(value: Any, shared: Container[int] = ()) -> Hashable:
    """A snapshot with the details of `Aside`."""
    aside = Aside(shared)
    snapshot = frozen(value, aside)
    return (snapshot, tuple(aside.details)) if aside.details else snapshot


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
        new = value if _is_immutable(value) else copy.deepcopy(value, copies)
    return new


def copied_node(node: Any, callables: Sequence[Any], copies: dict[int, Any]) -> Any:
    """A copy whose `callables` act on the copy. `deepcopy` would leave them with the original."""
    if not callables:
        return copied(node, copies)
    with _functions_in_memo():
        return _copied_with_callables(node, callables, copies)


@contextmanager
def _functions_in_memo() -> Iterator[None]:
    """Let `deepcopy` replace a function by the one in its memo, as it does up to Python 3.13.

    From 3.14 on, it returns a function before it looks there. A copier of our own would not do,
    since the `__deepcopy__` of a node's objects calls that of the standard library. Other callers
    notice nothing: a function that is not in the memo remains its own copy.
    """
    private = vars(copy)
    with _CHANGING_COPY:
        atomic = private.get("_atomic_types", frozenset())
        if hidden := _FUNCTIONS & atomic:
            private["_deepcopy_dispatch"].update(dict.fromkeys(hidden, lambda each, _memo: each))
            private["_atomic_types"] = atomic - hidden
        try:
            if copy.deepcopy(frozen, {id(frozen): renamed}) is frozen:  # states would be missed
                raise TypeError("this version of Python cannot replace the callbacks in it")
            yield
        finally:
            if hidden:
                private["_atomic_types"] = atomic


def _copied_with_callables(node: Any, callables: Sequence[Any], copies: dict[int, Any]) -> Any:
    functions = {id(each): each for each in callables if isinstance(each, FunctionType)}
    for key, old in functions.items():
        cells = tuple(copies.setdefault(id(cell), CellType()) for cell in old.__closure__ or ())
        copies[key] = FunctionType(old.__code__, old.__globals__, old.__name__, None, cells)
        copies[key].__qualname__ = old.__qualname__
        vars(copies[key]).update(vars(old))
    for old in callables:
        if isinstance(old, BuiltinMethodType) and old.__self__ is not None:
            copies[id(old)] = getattr(copied(old.__self__, copies), old.__name__)
    new = copied(node, copies)
    for key, old in functions.items():
        function = copies[key]
        function.__defaults__ = copied(old.__defaults__, copies)
        function.__kwdefaults__ = copied(old.__kwdefaults__, copies)
        for nth, contents in _captured(old).items():
            function.__closure__[nth].cell_contents = copied(contents, copies)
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


def _sequence(value: Any, aside: Aside) -> Hashable:
    name = type(value).__name__
    return (name, *[each if type(each) in _ATOMS else frozen(each, aside) for each in value])


def _set(value: Any, aside: Aside) -> Hashable:
    return frozenset([each if type(each) in _ATOMS else frozen(each, aside) for each in value])


def _mapping(value: Any, aside: Aside) -> Hashable:
    items = [(frozen(key, aside), frozen(each, aside)) for key, each in value.items()]
    if len(items) > 1:
        aside.details.append(tuple([key for key, _each in items]))
    return frozenset(items)


def _instance(value: Any, aside: Aside) -> Hashable:
    held = []
    for key, each in attributes(value).items():
        if key not in SHARED:
            held.append((key, each if type(each) in _ATOMS else frozen(each, aside)))
        elif id(each) not in aside.shared:
            aside.details.append((key, frozen(each, aside)))
    return type(value).__name__, frozenset(held)


def _callable(value: Any, aside: Aside) -> Hashable:
    """Its code, and what it is bound to or has captured."""
    name: Hashable
    if isinstance(value, FunctionType):
        name = (value.__qualname__, value.__code__.co_firstlineno, value.__code__.co_code)
        held = [*_captured(value).values(), value.__defaults__, value.__kwdefaults__]
        held += _list_constants(value.__code__)
        held += value.__code__.co_names
        is_bound = bool(value.__closure__ or value.__defaults__ or value.__kwdefaults__)
    else:
        is_bound = isinstance(value, BuiltinMethodType)
        name, held = value.__name__ if is_bound else value.__func__, [value.__self__]
    if value in aside.entered:
        return name
    aside.callables += [value] * is_bound
    aside.entered.append(value)
    parts = [each for each in held if not isinstance(each, Node) and id(each) not in aside.shared]
    snapshot = name, frozen(parts, aside)
    aside.entered.pop()
    return snapshot


def _list_constants(code: CodeType) -> list[Any]:
    """Python folds tuples into one constant, and slices too from 3.14 on."""
    constants = (each for each in code.co_consts if not isinstance(each, CodeType))
    return [each if type(each) in _ATOMS else repr(each) for each in constants]


def _captured(function: FunctionType) -> dict[int, Any]:
    """The contents of its cells that are not empty, by their position."""
    contents = {}
    for nth, cell in enumerate(function.__closure__ or ()):
        with suppress(ValueError):
            contents[nth] = cell.cell_contents
    return contents


def _itself(value: Any, _aside: Aside) -> Hashable:
    itself: Hashable = value
    return itself


@cache
def _named(node: int) -> _Named:
    return _Named(int(node))


@lru_cache(_CLASSES_MAX)
def _freezer(kind: Any) -> _Freezer:
    containers: tuple[tuple[Any, _Freezer], ...] = (
        (list | tuple | deque | bytearray, _sequence),
        (set | frozenset, _set),
        (dict | _FROZEN_DICT, _mapping),
        (
            partial | Random | BaseException,
            lambda each, aside: frozen(each.__reduce__(), aside),
        ),
    )
    for base, contents in containers:
        if issubclass(kind, base):
            return partial(_with_attributes, contents) if kind.__dictoffset__ else contents
    others: tuple[tuple[Any, _Freezer], ...] = (
        (Id, lambda value, _aside: _named(value)),
        (int | float | str | bytes | Enum | type | ModuleType | Logger, _itself),
        (MethodType | BuiltinMethodType | FunctionType, _callable),
        (Handle, lambda _value, _aside: "io"),
    )
    for base, freezer in others:
        if issubclass(kind, base):
            return freezer
    has_no_value = kind.__hash__ in (None, object.__hash__) or is_dataclass(kind)
    return _instance if kind.__dictoffset__ or (_slots(kind) and has_no_value) else _itself


def _with_attributes(contents: _Freezer, value: Any, aside: Aside) -> Hashable:
    snapshot = contents(value, aside)
    return (snapshot, _instance(value, aside)) if vars(value) else snapshot
