"""Ruling out segments for a trace without touching the disk.

Each segment has a Bloom filter of one byte for each entry of its index. A key sets four bits of
one 64-bit word (Putze, Sanders and Singler, "Cache-, Hash- and Space-Efficient Bloom Filters",
2007), so about 3 % of the keys that a segment lacks still pass.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np

from spanproof.formats.store.frames import KEY, MIXER

_KEYS_PER_WORD: Final = 8
_TESTS_AT_ONCE: Final = 2**16  # bounds the temporary arrays
_SHIFTS: Final = np.array([[8], [14], [20], [26]], np.uint64)


def count_words(n_keys: int) -> int:
    """The length of the filter for that many keys."""
    return n_keys // _KEYS_PER_WORD + 1


def build_filter(keys: np.ndarray) -> bytes:
    """The filter that these keys pass."""
    words = np.zeros(count_words(len(keys)), KEY)
    places, masks = _spread(keys)
    np.bitwise_or.at(words, (places % np.uint64(len(words))).astype(np.intp), masks)
    return words.tobytes()


class Filters:
    """The filters of several files in one array, so that all are tested at once. Immutable."""

    def __init__(self, by_number: dict[int, np.ndarray]) -> None:
        lengths = np.array([len(words) for words in by_number.values()], np.int64)
        starts = np.cumsum(lengths) - lengths
        self._words = np.concatenate([np.zeros(0, KEY), *by_number.values()])
        self._numbers, self._starts, self._lengths = list(by_number), starts, lengths
        self.by_number = {
            number: self._words[start : start + length]
            for number, start, length in zip(by_number, starts, lengths, strict=True)
        }

    def sift(self, keys: np.ndarray) -> Iterator[tuple[int, np.ndarray]]:
        """The number of each file that may have some of the keys, with those keys."""
        places, masks = _spread(keys)
        step = _TESTS_AT_ONCE // (len(keys) + 1) + 1
        for first in range(0, len(self._numbers), step):
            some = slice(first, first + step)
            at = self._starts[some, None] + places.astype(np.int64) % self._lengths[some, None]
            passes = self._words[at] & masks == masks
            for row in np.flatnonzero(passes.any(axis=1)).tolist():
                yield self._numbers[first + row], keys[passes[row]]


def _spread(keys: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """For each key, 32 bits that choose its word, and its bits in that word."""
    half = np.uint64(32)
    mixed = keys * MIXER
    mixed = (mixed ^ mixed >> half) * MIXER
    bits = np.uint64(1) << (mixed >> _SHIFTS & np.uint64(63))
    return mixed >> half, np.bitwise_or.reduce(bits)
