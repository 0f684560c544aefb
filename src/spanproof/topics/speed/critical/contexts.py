"""The tree of calling contexts with their time on the critical paths, as data that merges."""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32

CONTEXTS_MAX: Final = 100_000  # that are collected from parts


class Operation(NamedTuple):
    service: str  # "" where the resource names none
    name: str


class ContextTotal(NamedTuple):
    context: tuple[Operation, ...]  # the topmost first
    exclusive_ns: int
    traces: int


class Contexts(NamedTuple):
    """Lists by context. A caller has a lower number than its calls, and the topmost have −1."""

    caller: list[int]
    operation: list[Operation]
    own_ns: list[int]
    traces: list[int]
    first: list[int]  # the position of the first span on a path that is in it or below it

    def ordered(self) -> Contexts:
        """Numbered as the input first reaches them, which is how one table numbers them."""
        order = sorted(range(len(self.first)), key=self.first.__getitem__)
        number = {old: new for new, old in enumerate(order)} | {-1: -1}
        return Contexts(
            [number[self.caller[i]] for i in order],
            [self.operation[i] for i in order],
            [self.own_ns[i] for i in order],
            [self.traces[i] for i in order],
            [self.first[i] for i in order],
        )

    def rank(self, frames_max: int) -> tuple[list[ContextTotal], int]:
        """(those with most time, of `frames_max` operations in all; how many more have time)."""
        own, depth = self.own_ns, self._count_operations()
        ranked = sorted((i for i in range(len(own)) if own[i]), key=lambda i: -own[i])
        room = int(np.searchsorted(np.cumsum([depth[i] for i in ranked]), frames_max, side="right"))
        found = []
        for i in ranked[:room]:
            names, at = [], i
            while at >= 0:
                names.append(self.operation[at])
                at = self.caller[at]
            found.append(ContextTotal(tuple(names[::-1]), own[i], self.traces[i]))
        found.sort(key=lambda t: (-t.exclusive_ns, t.context))
        return found, len(ranked) - len(found)

    def _count_operations(self) -> list[int]:
        depth: list[int] = []
        for around in self.caller:  # contexts, not spans: few unless a trace is hostile
            depth.append(1 if around < 0 else depth[around] + 1)
        return depth


def merge_contexts(one: Contexts | None, other: Contexts | None) -> Contexts | None:
    """Both trees as one, or None for more than `CONTEXTS_MAX` contexts. O(contexts)."""
    if one is None or other is None:
        return None
    own_ns, traces, first = list(one.own_ns), list(one.traces), list(one.first)
    known = {key: i for i, key in enumerate(zip(one.caller, one.operation, strict=True))}
    number: list[int] = []
    for caller, operation, ns, n_traces, position in zip(*other, strict=True):
        i = known.setdefault((number[caller] if caller >= 0 else -1, operation), len(known))
        number.append(i)
        if i == len(first):
            own_ns.append(ns)
            traces.append(n_traces)
            first.append(position)
        else:
            own_ns[i] += ns
            traces[i] += n_traces
            first[i] = min(first[i], position)
    if len(known) > CONTEXTS_MAX:
        return None
    return Contexts([key[0] for key in known], [key[1] for key in known], own_ns, traces, first)


def number_contexts(rows: Int32, parent: Int32, label: Int32) -> tuple[Int32, Int32, Int32]:
    """(by row: its context, for `rows` and their ancestors; by context: its caller; its label)."""
    from spanproof.kernels.critical_path import contexts

    context, stack = np.full(parent.size, -1, np.int32), np.zeros(parent.size, np.int32)
    room = 1 << 14
    while True:
        caller, called = np.zeros(room, np.int32), np.zeros(room, np.int32)
        slots = np.full(2 * room, -1, np.int32)
        count = contexts(rows, parent, label, context, caller, called, slots, stack)
        if count >= 0:
            return context, caller[:count].copy(), called[:count].copy()
        room *= 8  # as many as there are spans at most
        context.fill(-1)
