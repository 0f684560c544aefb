"""Walks through a graph that a function describes. Graphs in arrays have kernels."""

from collections.abc import Callable, Hashable, Iterable, Iterator
from typing import TypeVar

_Node = TypeVar("_Node", bound=Hashable)
_Edge = TypeVar("_Edge")


def reach(starts: Iterable[_Node], following: Callable[[_Node], Iterable[_Node]]) -> list[_Node]:
    """Return the starts and all that they lead to, each once, nearest first."""
    found = [*dict.fromkeys(starts)]
    seen = {*found}
    for node in found:  # grows while it is walked
        for other in following(node):
            if other not in seen:
                seen.add(other)
                found.append(other)
    return found


def find_path(
    start: _Node,
    edges: Callable[[_Node], Iterable[tuple[_Edge, _Node]]],
    is_goal: Callable[[_Node], bool],
) -> list[_Edge]:
    """Return the edges of the first shortest path to a goal, or [] if there is none.

    A path has at least one edge, so one from a goal to itself is a cycle.
    """
    came: dict[_Node, tuple[_Edge, _Node]] = {}
    queue = [start]
    for node in queue:  # grows while it is walked
        for edge, target in edges(node):
            if is_goal(target):
                path, back = [edge], node
                while back in came:
                    earlier, back = came[back]
                    path.append(earlier)
                return path[::-1]
            if target != start and target not in came:
                came[target] = edge, node
                queue.append(target)
    return []


def in_postorder(
    roots: Iterable[_Node], following: Callable[[_Node], Iterable[_Node]]
) -> Iterator[_Node]:
    """Yield each node as a depth-first search leaves it; of several, it enters the last first."""
    seen: set[_Node] = set()
    stack = [(root, False) for root in roots]
    while stack:
        node, is_leaving = stack.pop()
        if is_leaving:
            yield node
        elif node not in seen:
            seen.add(node)
            stack += [(node, True), *((other, False) for other in following(node))]
