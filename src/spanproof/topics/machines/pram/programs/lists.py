"""List ranking by pointer jumping: what a parallel machine does with a chain."""

from __future__ import annotations

from itertools import pairwise
from random import Random
from typing import Final

from spanproof.topics.machines.pram.machine import Model, Processor
from spanproof.topics.machines.pram.program import Program

END: Final = -1
"""What the last element has for its next."""


def _jumping(i: int, n: int) -> Processor:
    """A step to look at its next, then ⌈log₂(n − 1)⌉ that each double how far everybody sees."""
    (after,) = yield (i,)
    rank = int(after != END)
    yield {n + i: rank}
    while after != END:
        further, beyond = yield after, n + after
        rank, after = rank + beyond, further
        yield {i: after, n + i: rank}


def _walking(n: int) -> Processor:
    """1½·n steps: the head is the one element that no other names; then along the list."""
    at = n * (n - 1) // 2
    for i in range(0, n, 2):
        named = yield tuple(range(i, min(i + 2, n)))
        at -= sum(after for after in named if after != END)
    for rank in range(n - 1, 0, -1):  # the last one has its 0
        (after,) = yield (at,)
        yield {n + at: rank}
        at = after


def _shuffled(random: Random, n: int) -> list[int]:
    """The next of each element of a list that lies about in no order."""
    order = sorted(range(n), key=lambda _i: random.random())
    given = [END] * n
    for one, after in pairwise(order):
        given[one] = after
    return given


LIST_RANKING: Final = Program(
    name="list-ranking",
    does="the distance of each element of a linked list from its end, in ⌈log₂ n⌉ rounds",
    needs=Model.CREW,
    n_processors=lambda n: n,
    processor=_jumping,
    sequential=_walking,
    memory=lambda given, n: given + [0] * n,
    answer=lambda memory, n: memory[n:],
    example=_shuffled,
    source="Wyllie 1979, The complexity of parallel computations; JáJá 1992, §2.2",
)
