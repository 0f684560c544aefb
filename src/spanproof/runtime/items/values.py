"""Inspects the program's values without running any of its code.

Classes are compared by identity or by name, since even hashing one can call its metaclass.
"""

from __future__ import annotations

import gc
from array import array
from collections import ChainMap, Counter, OrderedDict, UserDict, UserList, defaultdict, deque
from collections.abc import Hashable, Iterable, Mapping
from enum import Enum
from itertools import islice
from types import GetSetDescriptorType, MemberDescriptorType
from typing import Any, Final
from weakref import WeakKeyDictionary, WeakSet, WeakValueDictionary

from spanproof.runtime.attributes import TracedAttribute
from spanproof.runtime.identity_map import IdentityMap

_CONTAINERS: Final = frozenset(map(id, (dict, list, set, deque, defaultdict, OrderedDict, Counter)))
_OTHER_CONTAINERS: Final = (
    *(bytearray, array, UserDict, UserList, ChainMap),
    *(WeakKeyDictionary, WeakValueDictionary, WeakSet),
)
_WITH_ITEMS: Final = _CONTAINERS | frozenset(map(id, _OTHER_CONTAINERS))
SCALARS: Final = frozenset(map(id, (str, bytes, int, float, complex, bool, type(None))))
_HARMLESS_OVERRIDES: Final = frozenset(
    {"__init__", "__doc__", "__module__", "__dict__", "__weakref__"}
    | {"__firstlineno__", "__static_attributes__"}
)
# Objects of these modules and classes are immutable, synchronise themselves, or record themselves.
_SAFE: Final = (
    *("_thread.", "threading.", "queue.", "_queue.", "_asyncio.", "asyncio.", "concurrent."),
    *("multiprocessing.synchronize.", "multiprocessing.queues.", "spanproof.runtime."),
    *("datetime.", "decimal.Decimal", "fractions.", "pathlib.", "uuid.", "re.", "logging.Logger"),
    *("builtins.function", "builtins.builtin_function", "builtins.method", "builtins.range"),
    *("builtins.object", "dataclasses.Field", "itertools.count"),
)
_HASHED_MAX: Final = 128  # items, since they are hashed around every operation
_DEPTH_MAX: Final = 6
_tokens: Final[IdentityMap[object]] = IdentityMap()
_describe: Final = vars(type)


def name_class(cls: type) -> str:
    """Return `module.Class`."""
    return f"{_describe['__module__'].__get__(cls)}.{_describe['__qualname__'].__get__(cls)}"


def _list_bases(cls: type) -> list[tuple[type, Mapping[str, Any]]]:
    return [(c, _describe["__dict__"].__get__(c)) for c in _describe["__mro__"].__get__(cls)]


def find_in_class(cls: type, name: str) -> Any:
    """Return what the class or a base defines under this name, or None."""
    return next((members[name] for _base, members in _list_bases(cls) if name in members), None)


def read_fields(value: object) -> Mapping[str, Any]:
    """Return the `__dict__` of an instance or a module."""
    slot = find_in_class(type(value), "__dict__")
    is_plain = type(slot) is GetSetDescriptorType or type(slot) is MemberDescriptorType
    return slot.__get__(value) if is_plain else {}


def follow(value: Any, path: Iterable[str]) -> Any:
    """Look up a chain of attributes. Properties are not called, and methods stay unbound."""
    for name in path:
        if issubclass(type(value), type):
            value = find_in_class(value, name)
        else:
            value = read_fields(value).get(name, find_in_class(type(value), name))
        if issubclass(type(value), TracedAttribute):
            value = value.default
    return value


def is_container(value: object) -> bool:
    """Return whether its operations are known. An overridden one might take a lock, for example."""
    if id(type(value)) in _CONTAINERS:
        return True
    added: set[str] = set()
    for base, members in _list_bases(type(value)):
        if id(base) in _CONTAINERS:
            return (added - _HARMLESS_OVERRIDES).isdisjoint([*dir(base), "__missing__"])
        added.update(members)
    return False


def is_other_container(value: object) -> bool:
    """Return whether it is a mutable container whose operations are not known."""
    return _has_items(value) and not is_container(value)


def _has_items(value: object) -> bool:
    return any(id(base) in _WITH_ITEMS for base, _members in _list_bases(type(value)))


def is_safe(value: object, depth: int = 0) -> bool:
    """Return whether threads can share it without accesses that go unrecorded."""
    cls = type(value)
    if id(cls) in SCALARS or issubclass(cls, Enum | BaseException):
        return True
    if name_class(cls).startswith(_SAFE):
        return True
    if _has_items(value):  # which none of its attributes stands for
        return False
    is_frozen = getattr(find_in_class(cls, "__dataclass_params__"), "frozen", False)
    if is_frozen or issubclass(cls, tuple | frozenset):
        fields = read_fields(value)
        parts = [part for part in gc.get_referents(value) if part is not cls and part is not fields]
        parts += fields.values()
        return depth < _DEPTH_MAX and all(is_safe(part, depth + 1) for part in parts)
    members = (member for _base, own in _list_bases(cls) for member in list(own.values()))
    return any(issubclass(type(member), TracedAttribute) for member in members)


def hash_state(container: Any) -> int:
    """Hash its size and first items. Scalars count by value, since addresses are soon reused."""
    is_dict = issubclass(type(container), dict)
    views = (dict.keys(container), dict.values(container)) if is_dict else (container,)
    try:
        items = [item for view in views for item in list(islice(view, _HASHED_MAX))]
    except RuntimeError:  # another thread is changing it
        return 0
    return hash((len(container), *[x if id(type(x)) in SCALARS else id(x) for x in items]))


def mangle(cls: str, name: str) -> str:
    """Return the name that `__private` has in this class (Python's "private name mangling")."""
    prefix = cls.rpartition(".")[2].lstrip("_")
    is_private = prefix and name.startswith("__") and not name.endswith("__")
    return f"_{prefix}{name}" if is_private else name


def identify_key(key: Any) -> Hashable | None:
    """Return a value that is equal for equal keys, or None if only the program's code can tell."""
    cls = type(key)
    if id(cls) in SCALARS or (name := name_class(cls)) == "datetime.date":
        return ("value", key)
    if name.startswith("pathlib.") or (name == "datetime.datetime" and is_safe(key.tzinfo)):
        return ("value", key)
    if name == "uuid.UUID":
        return ("uuid", key.int)
    if cls is frozenset:
        members = frozenset(map(identify_key, key))
        return None if None in members else members
    equals, hashes = find_in_class(cls, "__eq__"), find_in_class(cls, "__hash__")
    if equals is tuple.__eq__ and hashes is tuple.__hash__:
        parts = tuple(map(identify_key, tuple.__iter__(key)))
        return None if None in parts else parts
    if equals is object.__eq__ and (hashes is object.__hash__ or hashes is Enum.__hash__):
        _tokens.setdefault(key, object())
        return _tokens.get(key)
    return None
