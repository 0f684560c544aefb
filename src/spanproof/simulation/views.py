"""`Views`: evaluates properties once for all states that they cannot tell apart.

A property is any function of the nodes and the memory. While it runs, the names of the attributes
that it reads are recorded. A state's view is its memory and, for each node, the class and the
values of all names recorded so far. A property that read no other name takes the same path through
its code in every state with that view. When it reads a new name, all views are computed again.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Iterator
from contextlib import ExitStack, contextmanager
from threading import RLock
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.simulation.rows import Column, Numbers, Rows, first_occurrences
from spanproof.simulation.snapshots import SHARED, attributes, frozen
from spanproof.simulation.successors import Model

_PATCHING: Final = RLock()


class Goal(NamedTuple):
    """The states in which a property's test gives `sought`."""

    kind: str
    name: str
    test: Callable[..., bool]
    sought: bool


Hit = tuple[Goal, Exception | None]


class Views:
    """`goals` are still sought; `drop` removes one."""

    def __init__(self, model: Model, goals: Iterable[Goal]) -> None:
        self._model, self.goals = model, list(goals)
        self._remembers = model.machines.setup.protocol.space.remember is not None
        self._names: set[str] = {*SHARED, "__class__"}
        self._reads_all = False
        self._classes: dict[type, None] = {}
        self._forget()

    def drop(self, goal: Goal) -> None:
        """Stop looking for it."""
        self.goals.remove(goal)
        for view, hits in self._hits.items():
            self._is_hit.array[view] = any(each in self.goals for each, _error in hits)

    def of_local(self, local: int) -> int:
        """A number that is equal for local states that the properties have not told apart."""
        self._project()
        return int(self._of_local.array[local])

    def hits(self, heads: Numbers) -> Iterator[tuple[int, list[Hit]]]:
        """The states that meet a goal, in order, each with those goals or with what they raised.

        A row of `heads` is a state's memory and its local states.
        """
        views = self._numbers(heads)
        for nth in self._is_hit.array[views].nonzero()[0].tolist():
            yield nth, self._hits[views[nth]]

    def are_hit(self, heads: Numbers) -> Numbers:
        """For each state, whether it meets a goal. Raises what a property raises."""
        views = self._numbers(heads)
        if self._error:
            raise self._error
        return self._is_hit.array[views]

    def _forget(self) -> None:
        self._views, self._of_local, self._is_hit = Rows(), Column(), Column()
        self._projections: dict[Hashable, int] = {}
        self._of_node: dict[int, int] = {}
        self._nodes: list[Any] = []
        self._hits: dict[int, list[Hit]] = {}
        self._error: Exception | None = None

    def _project(self) -> None:
        new = range(self._of_local.size, len(self._model.timer_moves))
        if new:
            self._nodes += [next(iter(self._model.nodes([local])), None) for local in new]
            self._of_local.extend([self._projection(node) for node in self._nodes[new.start :]])

    def _projection(self, node: Any) -> int:
        if node is None:
            return 0
        if id(node) not in self._of_node:  # with clocks, many local states share a node
            self._classes[type(node)] = None
            held = attributes(node)
            names = (held.keys() if self._reads_all else held.keys() & self._names) - set(SHARED)
            key: Any = (type(node), frozenset([(name, frozen(held[name])) for name in names]))
            self._of_node[id(node)] = self._projections.setdefault(key, len(self._projections) + 1)
        return self._of_node[id(node)]

    def _numbers(self, heads: Numbers) -> Numbers:
        starts = np.arange(0, heads.size + 1, heads.shape[1], dtype=np.int64)
        while True:
            self._project()
            rows, n_known = heads.copy(), self._views.size
            rows[:, 1:] = self._of_local.array[heads[:, 1:]]
            views = self._views.enter(rows.ravel(), starts)
            if self._views.size == n_known:
                return views
            if self._evaluate(heads[first_occurrences(views, n_known)].tolist()):
                return views
            self._reads_all |= any(
                name.startswith("__") and name != "__class__" for name in self._names
            )
            self._forget()

    def _evaluate(self, heads: list[list[int]]) -> bool:
        """Test a state of each new view. False as soon as a test has read a new name."""
        n_names, first, of_local = len(self._names), self._is_hit.size, self._nodes
        memories = self._model.machines.memories
        tests = [(goal, goal.test, goal.sought) for goal in self.goals]
        with _recording(() if self._reads_all else self._classes, self._names):
            for view, (memory, *locals_) in enumerate(heads, first):
                nodes = [of_local[local] for local in locals_ if local]
                for goal, test, sought in tests:
                    try:
                        given = (
                            test(nodes[:], memories[memory]) if self._remembers else test(nodes[:])
                        )
                        if bool(given) is sought:
                            self._hits.setdefault(view, []).append((goal, None))
                    except MemoryError:
                        raise
                    except Exception as error:  # noqa: BLE001 - raised in its turn
                        self._hits.setdefault(view, []).append((goal, error))
                        self._error = self._error or error
                if len(self._names) > n_names:
                    return False
        self._is_hit.extend([view in self._hits for view in range(first, first + len(heads))])
        return True


@contextmanager
def _recording(classes: Iterable[Any], names: set[str]) -> Iterator[None]:
    """Add the name of every attribute that is read from an instance of these classes.

    The classes are patched, since a proxy would fail tests of type and identity.
    """

    def recorder(get: Callable[[Any, str], Any]) -> Callable[[Any, str], Any]:
        def read(node: Any, name: str) -> Any:
            add(name)
            return get(node, name)

        return read

    add = names.add
    with _PATCHING, ExitStack() as undo:
        for kind, get in [(kind, kind.__getattribute__) for kind in classes]:
            own = vars(kind).get("__getattribute__")
            try:
                kind.__getattribute__ = recorder(get)
            except (TypeError, AttributeError):  # an immutable class: assume that all is read
                add("__dict__")
                continue
            if own is None:
                undo.callback(delattr, kind, "__getattribute__")
            else:
                undo.callback(setattr, kind, "__getattribute__", own)
        yield
