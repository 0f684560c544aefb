"""Odd–even merge sort: a network of comparators, the same for every input."""

from __future__ import annotations

from functools import cache
from itertools import pairwise
from typing import Final

from spanproof.topics.machines.pram.machine import Model, Processor
from spanproof.topics.machines.pram.program import Program
from spanproof.topics.machines.pram.programs.prefixes import numbers, padded


@cache
def rounds(size: int) -> tuple[tuple[tuple[int, int], ...], ...]:
    """The comparators of each round, for a power of two: ½·k·(k + 1) rounds for 2ᵏ.

    Source: Batcher 1968, Sorting networks and their applications; Knuth, TAOCP 3, 5.3.4.
    """
    network = []
    run = 1
    while run < size:
        reach = run
        while reach:
            network.append(
                tuple(
                    (low, low + reach)
                    for start in range(reach % run, size - reach, 2 * reach)
                    for low in range(start, min(start + reach, size - reach))
                    if low // (2 * run) == (low + reach) // (2 * run)
                )
            )
            reach //= 2
        run *= 2
    return tuple(network)


def _comparing(p: int, n: int) -> Processor:
    """One comparator of each round that has so many."""
    for comparators in rounds(padded(n)):
        if p < len(comparators):
            low, high = comparators[p]
            a, b = yield low, high
            yield {low: min(a, b), high: max(a, b)}
        else:
            yield {}


def _alone(n: int) -> Processor:
    """At most n·⌈log₂ n⌉ steps: the comparators one by one, while those are fewer."""
    network = [pair for comparators in rounds(padded(n)) for pair in comparators if pair[1] < n]
    if len(network) > n * (n - 1).bit_length():
        yield from _merging(n)
        return
    for low, high in network:
        a, b = yield low, high
        yield {low: min(a, b), high: max(a, b)}


def _merging(n: int) -> Processor:
    """Runs are merged from one half of the memory into the other.

    Where the number of passes is odd, the first is done in place, pair by pair.
    """
    size, run, here, there = padded(n), 1, 0, padded(n)
    if (size.bit_length() - 1) % 2:
        for low in range(0, n - 1, 2):
            a, b = yield low, low + 1
            yield {low: min(a, b), low + 1: max(a, b)}
        run = 2
    while run < size:
        for start in range(0, n, 2 * run):
            cuts = [min(start + length, n) for length in (0, run, 2 * run)]
            (i, middle), (j, end) = pairwise(cuts)
            for to in range(start, end):
                heads = tuple(here + k for k, stop in ((i, middle), (j, end)) if k < stop)
                values = yield heads
                yield {there + to: min(values)}
                if i < middle and values[0] == min(values):
                    i += 1
                else:
                    j += 1
        here, there, run = there, here, 2 * run


ODD_EVEN_MERGE_SORT: Final = Program(
    name="odd-even-merge-sort",
    does="sorts with a fixed network of comparators, in ½·k·(k + 1) steps for n = 2ᵏ",
    needs=Model.EREW,
    n_processors=lambda n: padded(n) // 2,
    processor=_comparing,
    sequential=_alone,
    memory=lambda given, n: given + [max(given)] * (2 * padded(n) - n),
    answer=lambda memory, n: memory[:n],
    example=numbers,
    source="Batcher 1968, Sorting networks and their applications",
)
