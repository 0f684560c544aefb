"""Traces as trees of labelled spans: who stands below whom, and which subtrees are alike.

A label is a span's service, name and kind; a shape is a label and the shapes below it, in
whatever order. Equal numbers mean equal labels and shapes in all trees made together.
Refuses to know ids.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np

from spanproof.arrays import Int64
from spanproof.order.order import Order
from spanproof.table.facts import parent_cycles
from spanproof.vocabulary.attributes import SERVICE_NAME
from spanproof.vocabulary.otlp import SpanKind

_BELOW_MAX: Final = 1000  # spans below a span that tell how much it is like another


@dataclass(frozen=True, slots=True)
class Tree:
    """A trace of n spans; made by `trees_of`, lists by row.

    rows      in reading order: parents before their children
    roots     rows without a parent in the trace; of a cycle of parents, its least label
    children  of each row, by start
    label     of each row; labels: all of them
    shape     of each row; greater numbers for higher subtrees
    """

    rows: list[int]
    roots: list[int]
    children: list[list[int]]
    label: list[int]
    labels: frozenset[int]
    shape: list[int]
    _labels: Int64  # in reading order
    _place: list[int]
    _end: list[int]  # place after the subtree

    def below(self, row: int) -> Int64:
        """Labels of the spans below a row, the first thousand in reading order."""
        begin = self._place[row] + 1
        return self._labels[begin : min(self._end[row], begin + _BELOW_MAX)]


def trees_of(*orders: Order) -> list[Tree]:
    """The trees of traces, with common numbers of labels and shapes. O(n log n)."""
    labels = _labels(orders)
    parts = [_Parts(order, label) for order, label in zip(orders, labels, strict=True)]
    shapes = _shapes(parts)
    trees = []
    for order, part, shape in zip(orders, parts, shapes, strict=True):
        start = order.start.tolist()
        for siblings in (part.roots, *part.children):
            if len(siblings) > 1:  # by shape where they start together: rows say nothing
                siblings.sort(key=lambda row: (start[row], shape[row]))
        place, end = part.places()
        trees.append(
            Tree(
                part.rows, part.roots, part.children, part.label, frozenset(part.label), shape,
                np.array(part.label, np.int64)[part.rows], place, end,
            )
        )  # fmt: skip
    return trees


class _Parts:
    """Rows in reading order, and who stands below whom."""

    def __init__(self, order: Order, label: list[int]) -> None:
        n = len(label)
        parent = np.where(order.identity.parent >= 0, order.identity.parent, -1).astype(np.int32)
        cycle = parent_cycles(parent)[0]
        on = np.lexsort((order.start, np.array(label, np.int64)))
        on = on[cycle[on] >= 0]
        parent[on[np.unique(cycle[on], return_index=True)[1]]] = -1
        self.label = label
        self.roots: list[int] = []
        self.children: list[list[int]] = [[] for _ in range(n)]
        above = parent.tolist()
        for row in np.argsort(order.start, kind="stable").tolist():
            (self.children[above[row]] if above[row] >= 0 else self.roots).append(row)
        self.rows: list[int] = []
        waiting = self.roots[::-1]
        while waiting:
            row = waiting.pop()
            self.rows.append(row)
            waiting += reversed(self.children[row])

    def heights(self) -> list[int]:
        """By row: spans on the longest way down, itself not counted."""
        height = [0] * len(self.rows)
        for row in reversed(self.rows):
            height[row] = max((height[child] + 1 for child in self.children[row]), default=0)
        return height

    def places(self) -> tuple[list[int], list[int]]:
        """(place of each row in reading order, place after its subtree)."""
        place, end = [0] * len(self.rows), [0] * len(self.rows)
        for i, row in enumerate(self.rows):
            place[row] = i
        for row in reversed(self.rows):
            end[row] = max((end[child] for child in self.children[row]), default=place[row] + 1)
        return place, end


def _labels(orders: Sequence[Order]) -> list[list[int]]:
    """By row, the number of (service, name, kind): by their order as texts."""
    named: list[list[tuple[str, str, int]]] = []
    for order in orders:
        table = order.table
        services = [
            "" if service is None else str(service)
            for service in table.attribute("resources", SERVICE_NAME)
        ]
        codes, texts = table.codes("spans", "name")
        names = [*texts.to_pylist(), ""]  # −1, a null, is the last
        # An unspecified kind may be taken for INTERNAL (opentelemetry-proto, trace.proto).
        kinds = np.maximum(table.numbers("spans", "kind"), int(SpanKind.INTERNAL))
        resources = order.identity.resource
        columns = (resources.tolist(), codes.tolist(), kinds.tolist())
        named.append([(services[r], names[c], k) for r, c, k in zip(*columns, strict=True)])
    known = sorted(set().union(*named))
    numbers = {label: number for number, label in enumerate(known)}
    return [[numbers[label] for label in labels] for labels in named]


def _shapes(parts: Sequence[_Parts]) -> list[list[int]]:
    """By row, the number of its shape. Aho, Hopcroft, Ullman 1974, section 3.2."""
    shapes = [[0] * len(part.rows) for part in parts]
    levels: list[list[tuple[int, int]]] = []
    for tree, part in enumerate(parts):
        for row, height in enumerate(part.heights()):
            while len(levels) <= height:
                levels.append([])
            levels[height].append((tree, row))
    n_known = 0
    for level in levels:
        keys = [
            (parts[tree].label[row], *sorted(shapes[tree][c] for c in parts[tree].children[row]))
            for tree, row in level
        ]
        numbers = {key: n_known + i for i, key in enumerate(sorted(set(keys)))}
        n_known += len(numbers)
        for (tree, row), key in zip(level, keys, strict=True):
            shapes[tree][row] = numbers[key]
    return shapes
