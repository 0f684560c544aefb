"""Prefix sums, twice: in the fewest steps, and with the least work."""

from __future__ import annotations

from random import Random
from typing import Final

from spanproof.topics.machines.pram.machine import Model, Processor
from spanproof.topics.machines.pram.program import Program


def numbers(random: Random, n: int) -> list[int]:
    """An input of small numbers."""
    return [int(random.random() * 100) for _ in range(n)]


def _in_order(n: int) -> Processor:
    """n − 1 steps: each cell gets what stands before it."""
    for i in range(1, n):
        before, own = yield i - 1, i
        yield {i: before + own}


# -- fewest steps: every cell adds what stands 1, 2, 4, … before it


def _doubling(i: int, n: int) -> Processor:
    """⌈log₂ n⌉ steps of up to n − 1 processors. Hillis & Steele 1986, Data parallel algorithms."""
    own, distance = None, 1
    while distance <= i < n:
        if own is None:
            own, before = yield i, i - 1
        else:
            (before,) = yield (i - distance,)
        own += before
        yield {i: own}
        distance *= 2


PREFIX_SUM: Final = Program(
    name="prefix-sum",
    does="running totals of n numbers, in ⌈log₂ n⌉ steps and n·log n work",
    needs=Model.CREW,
    n_processors=lambda n: n,
    processor=_doubling,
    sequential=_in_order,
    memory=lambda given, _n: list(given),
    answer=lambda memory, _n: memory,
    example=numbers,
    source="Hillis & Steele 1986, Data parallel algorithms",
)


# -- least work: sums go up a tree of pairs, and what stands before each pair comes down


def padded(n: int) -> int:
    """The next power of two from 2 on."""
    return 1 << max(n - 1, 1).bit_length()


def _tree(p: int, n: int) -> Processor:
    """2⌈log₂ n⌉ steps; the sum of all goes to the cell behind the others."""
    size = padded(n)
    half = 1
    while half < size:
        left, right = (2 * p + 1) * half - 1, (2 * p + 2) * half - 1
        if right < size:
            a, b = yield left, right
            yield {size if 2 * half == size else right: a + b}
        else:
            yield {}
        half *= 2
    while half > 1:
        half //= 2
        left, right = (2 * p + 1) * half - 1, (2 * p + 2) * half - 1
        if right >= size:
            yield {}
        elif 2 * half == size:  # nothing stands before the whole
            (a,) = yield (left,)
            yield {left: 0, right: a}
        else:
            a, b = yield left, right
            yield {left: b, right: a + b}


def _before(n: int) -> Processor:
    """n steps: each cell becomes the sum before it, and the next one the sum of all."""
    total = 0
    for i in range(n):
        (value,) = yield (i,)
        yield {i: total, n: total + value} if i == n - 1 else {i: total}
        total += value


PREFIX_SUM_TREE: Final = Program(
    name="prefix-sum-tree",
    does="running totals with exclusive access, in 2⌈log₂ n⌉ steps and 2n work",
    needs=Model.EREW,
    n_processors=lambda n: padded(n) // 2,
    processor=_tree,
    sequential=_before,
    memory=lambda given, n: given + [0] * (padded(n) + 1 - n),
    answer=lambda memory, n: memory[1 : n + 1],
    example=numbers,
    source="Blelloch 1990, Prefix sums and their applications",
)
