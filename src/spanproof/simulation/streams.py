"""Random numbers by name: SplitMix64 (Steele, Lea & Flood 2014) of the seed and a stream's name.

The n-th number depends on the seed, the name and n alone, so that a draw in one stream changes no
other. Only integer arithmetic is used: every machine gets the same bits.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from hashlib import blake2b
from itertools import chain
from typing import Final, TypeVar

import numpy as np
import numpy.typing as npt

T = TypeVar("T")
Words = npt.NDArray[np.uint64]
_GAMMA: Final = np.uint64(0x9E3779B97F4A7C15)
_MIXES: Final = ((30, 0xBF58476D1CE4E5B9), (27, 0x94D049BB133111EB))
_BLOCK_MAX: Final = 2**14


def words(state: int, start: int, n: int) -> Words:
    """SplitMix64's outputs from number `start` on."""
    z = np.arange(start + 1, start + n + 1, dtype=np.uint64) * _GAMMA + np.uint64(state)
    for shift, factor in _MIXES:
        z = (z ^ (z >> np.uint64(shift))) * np.uint64(factor)
    return z ^ (z >> np.uint64(31))


class Stream:
    """`next()` gives 64 random bits, or what `shaped` makes of them."""

    def __init__(
        self, seed: int, name: str, shaped: Callable[[Words], Words] | None = None
    ) -> None:
        self.next: Callable[[], int] = chain.from_iterable(_blocks(seed, name, shaped)).__next__

    def below(self, n: int) -> int:
        return self.next() % n

    def chance(self, p: float) -> bool:
        return self.next() < p * 2**64

    def one_of(self, things: Sequence[T]) -> T:
        return things[self.next() % len(things)]

    def shuffled(self, things: Sequence[T]) -> list[T]:
        return sorted(things, key=lambda _thing: self.next())


def _blocks(seed: int, name: str, shaped: Callable[[Words], Words] | None) -> Iterator[list[int]]:
    state = (seed ^ int.from_bytes(blake2b(name.encode(), digest_size=8).digest())) % 2**64
    start, n = 0, 128
    while True:
        block = words(state, start, n)
        yield (shaped(block) if shaped else block).tolist()
        start, n = start + n, min(4 * n, _BLOCK_MAX)
