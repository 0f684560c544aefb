"""What takes a constant number of steps where processors may write to one cell together."""

from __future__ import annotations

from random import Random
from typing import Final

from spanproof.topics.machines.pram.machine import Model, Processor
from spanproof.topics.machines.pram.program import Program
from spanproof.topics.machines.pram.programs.prefixes import numbers


def _bits(random: Random, n: int) -> list[int]:
    return [int(random.random() < 0.5) for _ in range(n)]


def _saying(i: int, n: int) -> Processor:
    (bit,) = yield (i,)
    if bit:
        yield {n: 1}


def _looking(n: int) -> Processor:
    """n steps at worst."""
    for i in range(n):
        (bit,) = yield (i,)
        if bit:
            yield {n: 1}
            return


OR: Final = Program(
    name="or",
    does="whether any of n bits is set, in one step; without common writes it takes log n",
    needs=Model.COMMON,
    n_processors=lambda n: n,
    processor=_saying,
    sequential=_looking,
    memory=lambda given, _n: [*given, 0],
    answer=lambda memory, n: memory[n:],
    example=_bits,
    source="JáJá 1992, §1.4; Cook, Dwork & Reischuk 1986 (the lower bound)",
)


def _duelling(p: int, n: int) -> Processor:
    """Two steps: whoever is less than another has lost; who has not lost is the greatest."""
    i, j = divmod(p, n)
    if i == j:
        (own,) = yield (i,)
        yield {}
        (lost,) = yield (n + i,)
        if not lost:
            yield {2 * n: own}
    else:
        a, b = yield i, j
        if (a, i) < (b, j):
            yield {n + i: 1}


def _remembering(n: int) -> Processor:
    """n steps."""
    greatest, own = None, 0
    for i in range(n):
        (own,) = yield (i,)
        greatest = own if greatest is None else max(own, greatest)
    if greatest is not None:
        yield {2 * n: greatest}


MAXIMUM: Final = Program(
    name="maximum",
    does="the greatest of n numbers by n² processors, in two steps",
    needs=Model.COMMON,
    n_processors=lambda n: n * n,
    processor=_duelling,
    sequential=_remembering,
    memory=lambda given, n: given + [0] * (n + 1),
    answer=lambda memory, n: memory[2 * n :],
    example=numbers,
    source="JáJá 1992, §2.6; Shiloach & Vishkin 1981",
)


def _claiming(i: int, n: int) -> Processor:
    (bit,) = yield (i,)
    if bit:
        yield {n: i}


def _searching(n: int) -> Processor:
    for i in range(n):
        (bit,) = yield (i,)
        if bit:
            yield {n: i}
            return


FIRST: Final = Program(
    name="first",
    does="the index of the first set bit, in one step; on crcw-arbitrary, of any set bit",
    needs=Model.PRIORITY,
    n_processors=lambda n: n,
    processor=_claiming,
    sequential=_searching,
    memory=lambda given, n: [*given, n],
    answer=lambda memory, n: memory[n:],
    example=_bits,
    source="Fich, Ragde & Wigderson 1988, Relations between concurrent-write models",
)
