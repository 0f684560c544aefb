"""Messages and records ↔ what JSON can hold. Decoding makes tuples and sets, and runs nothing.

A tuple is a list, a named tuple {"Name": [fields]}, and a frozen set {"": [elements]}.
"""

from __future__ import annotations

import sys
from collections.abc import Hashable
from typing import Any, Final

_PLAIN: Final = frozenset({int, str, bool, float, type(None)})


def encoded(value: Any) -> Any:
    kind = type(value)
    if kind in _PLAIN or (kind is tuple and _PLAIN.issuperset(map(type, value))):
        return value
    items = [each if type(each) in _PLAIN else encoded(each) for each in value]
    return items if kind is tuple else {"" if kind is frozenset else kind.__name__: items}


class Decoder:
    """Knows the named tuples of the modules that a node's class and its bases are in."""

    def __init__(self, node: object) -> None:
        modules = [vars(sys.modules[base.__module__]) for base in reversed(type(node).__mro__)]
        self._makers: dict[str, Any] = {"": frozenset} | {
            kind.__name__: kind._make
            for names in modules
            for kind in names.values()
            if isinstance(kind, type) and hasattr(kind, "_make")
        }

    def __call__(self, said: Any) -> Hashable:
        """Raises ValueError for what `encoded` does not make."""
        try:
            return self._decoded(said)
        except (KeyError, TypeError, RecursionError) as error:
            raise ValueError(f"not a message of this protocol: {error!s:.60}") from None

    def _decoded(self, said: Any) -> Any:
        if type(said) is list:
            return tuple([x if type(x) in _PLAIN else self._decoded(x) for x in said])
        if type(said) is dict:
            ((name, items),) = said.items()
            return self._makers[name]([x if type(x) in _PLAIN else self._decoded(x) for x in items])
        return said
