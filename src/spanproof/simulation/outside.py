"""`Outside`: state that nodes keep outside their attributes, where no search can undo it."""

from __future__ import annotations

from collections import deque
from collections.abc import Hashable, Iterable, Iterator
from types import CodeType, FunctionType
from typing import Any

from spanproof.simulation.setup import Setup
from spanproof.simulation.snapshots import Id, frozen


class Outside:
    """Watches the settings, the collections in the nodes' classes, and the global variables that
    both a node's method and a property name."""

    def __init__(self, setup: Setup) -> None:
        ids, space = tuple(map(Id, setup.ids)), setup.protocol.space
        kinds = [type(setup.maker(node, ids, setup.settings)) for node in ids]
        bases = dict.fromkeys(base for kind in kinds for base in kind.__mro__[:-1])
        self._places: dict[str, tuple[Any, str]] = {
            f"settings.{name}": (vars(setup.settings), name) for name in vars(setup.settings)
        }
        self._places |= {
            f"{base.__name__}.{name}": (vars(base), name)
            for base in bases
            for name, value in vars(base).items()
            if isinstance(value, list | dict | set | deque) and not name.startswith("__")
        }
        used = {name for _, name in _globals(v for base in bases for v in vars(base).values())}
        tests = [*space.always.values(), *space.sometimes.values(), *space.eventually.values()]
        self._places |= {name: (scope, name) for scope, name in _globals(tests) if name in used}
        self._before = self._values()

    def find_change(self) -> str:
        """The name of one that has changed, or ""."""
        return next((k for k, value in self._values().items() if value != self._before[k]), "")

    def _values(self) -> dict[str, Hashable]:
        return {label: _snapshot(scope.get(name)) for label, (scope, name) in self._places.items()}


def _snapshot(value: Any) -> Hashable:
    try:
        return frozen(value)
    except RecursionError:
        return None


def _globals(functions: Iterable[Any]) -> Iterator[tuple[dict[str, Any], str]]:
    """The variables that these name, directly or through the functions of their module."""
    todo = [each for each in functions if isinstance(each, FunctionType)]
    for function in todo:
        scope, codes = function.__globals__, [function.__code__]
        for code in codes:
            codes += [each for each in code.co_consts if isinstance(each, CodeType)]
            for name in filter(scope.__contains__, code.co_names):
                value = scope[name]
                if not isinstance(value, FunctionType):
                    yield scope, name
                elif value.__globals__ is scope and value not in todo:
                    todo.append(value)
