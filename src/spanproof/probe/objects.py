"""Reads the program's objects without running their code, and keeps notes beside them.

`getattr`, `isinstance`, `bool`, `len`, `str` and `==` can all run code of the program or of its
libraries, which may change an object or make a query. Hooks use the functions here instead.
"""

from __future__ import annotations

from _weakref import ref
from functools import partial
from types import FunctionType, GetSetDescriptorType, MemberDescriptorType
from typing import Any, Final, Generic, NamedTuple, TypeVar

from .system import is_from_signal_handler

T = TypeVar("T")

# Unlike `kind.__mro__` and the like, these do not ask the metaclass.
list_bases: Final = vars(type)["__mro__"].__get__
get_namespace: Final = vars(type)["__dict__"].__get__
get_class_name: Final = vars(type)["__name__"].__get__
get_qualified_name: Final = vars(type)["__qualname__"].__get__
_get_module_name: Final = vars(type)["__module__"].__get__


class _Tuple(NamedTuple):
    field: int


# The descriptors that only fetch a value: those of slots, of classes in C, and of named tuples.
_FIELDS: Final = (MemberDescriptorType, GetSetDescriptorType, type(_Tuple.field))
_MISSING: Final = object()


class Notes(Generic[T]):
    """A value for each object, as long as that lives. It is found by identity, not by hash."""

    def __init__(self) -> None:
        self.entries: dict[int, tuple[T, object]] = {}  # with the reference that removes each

    def put(self, owner: object, value: T) -> T:
        self.entries[id(owner)] = value, ref(owner, partial(self.entries.pop, id(owner)))
        return value

    def get(self, owner: object) -> T | None:
        entry = self.entries.get(id(owner))
        return entry[0] if entry else None

    def pop(self, owner: object) -> T | None:
        return self.entries.pop(id(owner), (None,))[0]


_has_plain_dict: Final[Notes[bool]] = Notes()  # by class; a proxy's `__dict__` is a property


def peek(value: Any, *names: str) -> Any:
    """Follow these attributes. Return None if one is missing, or would have to be computed."""
    for name in names:
        if value is None:
            break
        kind = type(value)
        known = _has_plain_dict.entries.get(id(kind))
        if known[0] if known else _examine_class(kind):
            stored = dict.get(object.__getattribute__(value, "__dict__"), name, _MISSING)
            if stored is not _MISSING:
                value = stored
                continue
        value = _read_through_class(value, find_in_class(kind, name))
    return value


def _examine_class(kind: type) -> bool:
    is_plain = is_a(find_in_class(kind, "__dict__"), _FIELDS) and not issubclass(kind, type)
    return _has_plain_dict.put(kind, is_plain)


def _read_through_class(owner: object, found: Any) -> Any:
    kind = type(found)
    if found is None or issubclass(kind, (str, int, tuple, FunctionType, staticmethod)):
        return found
    if issubclass(kind, _FIELDS):
        try:
            return found.__get__(owner)
        except Exception as error:
            if is_from_signal_handler(error):
                raise
            return None  # an empty slot, or a closed connection
    return found if find_in_class(kind, "__get__") is None else None


def find_in_class(kind: type, name: str) -> Any:
    """Return what the class or one of its bases stores under this name, or None."""
    for base in list_bases(kind):
        if name in (namespace := get_namespace(base)):
            return namespace[name]
    return None


def peek_first(value: object, *names: str) -> Any:
    """Return the first of these attributes that is not None."""
    for name in names:
        if (found := peek(value, name)) is not None:
            return found
    return None


def peek_item(mapping: Any, key: str) -> Any:
    """Return the item of a dictionary; None if it is missing, or this is no dictionary."""
    return dict.get(mapping, key) if issubclass(type(mapping), dict) else None


def is_a(value: object, kinds: type | tuple[type, ...]) -> bool:
    """`isinstance` asks for `__class__`, which makes a lazy object load itself."""
    return issubclass(type(value), kinds)


def get_module_name(kind: type) -> str:
    try:
        return read_text(_get_module_name(kind))
    except AttributeError:  # it was made outside any module
        return ""


def read_text(value: Any) -> str:
    """Return a string, bytes or a whole number as a plain string, and "" for anything else."""
    kind = type(value)
    if issubclass(kind, str):
        return str.__str__(value)
    if issubclass(kind, bytes):
        return bytes.decode(value, errors="replace")
    if kind is bytearray:
        return value.decode(errors="replace")
    return int.__repr__(value) if issubclass(kind, int) and int.bit_length(value) < 999 else ""


def read_number(value: object) -> int:
    """Return a whole number, or that with which a text such as "200 OK" begins; or else 0."""
    digits = read_text(value).strip().partition(" ")[0][:18]
    return int(digits) if digits.isdecimal() else 0


def count_items(values: Any) -> int:
    """Return the length of a list or tuple, and 0 for anything else."""
    if (kind := type(values)) is list or kind is tuple:  # the usual case
        return len(values)
    if issubclass(kind, list):
        return list.__len__(values)
    return tuple.__len__(values) if issubclass(kind, tuple) else 0
