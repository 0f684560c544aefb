"""Ids that only their number gives away: where many different words follow one beginning.

A user's name in a path looks like any word. A word is rare if more than k different ones follow the
same beginning, and it has less than 1/k of their rows. What follows a masked word counts as
following one beginning, so the places of the texts are settled from the first to the last.

Words and beginnings are counted by their hashes, so that the counts of several tables add up.
recording/labelling.py takes the steps: `Words.count`, `condense_words`, `find_crowds`.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Bytes, Int32, Int64, Mask
from spanproof.table import views
from spanproof.table.hashes import hash_columns, hash_texts
from spanproof.table.interning import Interner, Numbering
from spanproof.table.texts import MASK, Texts, buffers_of

FEW: Final = 30  # different words in one place of a path or key
MANY: Final = 1000  # tables, routes: a system may well have hundreds
FIRST_MAX: Final = 10_000  # first words: hosts, operations
_PLACES_MAX: Final = 100
_SEPARATES: Final = np.isin(np.arange(256), [*b'/ :?&=,"()'])
_NO_WORD: Final = -1  # in place of a hash

WordCounts = dict[str, Int64]
"""Columns: `place`, `beginning`, its `limit` k, `word` (a hash of both), `n_words`, `n_rows`."""


class Crowds(NamedTuple):
    """The beginnings that too many words follow in one place, and those words that are not rare."""

    place: int
    beginnings: Int64
    frequent: Int64

    def merged(self, other: Crowds) -> Crowds:
        """Those of the first place that has any."""
        if self.place != other.place:
            return self if self.place < other.place else other
        beginnings = np.concatenate([self.beginnings, other.beginnings])
        return Crowds(self.place, beginnings, np.concatenate([self.frequent, other.frequent]))


class Words:
    """The words of the distinct texts of a column. O(rows + bytes).

    `words_max` gives the limit k by a text's first word; for that word itself it is FIRST_MAX.
    `settled` lists the crowds of the first places that have any, in order.
    """

    def __init__(self, texts: Texts, words_max: Callable[[str], int]) -> None:
        self._texts, self._used = texts, texts.used()
        offsets, data = buffers_of(views.taken(texts.dictionary, self._used))
        self._offsets, self._data = offsets - offsets[0], data[offsets[0] : offsets[-1]]
        at, size = _find_words(self._offsets, self._data)
        first = np.searchsorted(at, self._offsets)
        text = np.repeat(np.arange(self._used.size), np.diff(first))
        place = np.arange(at.size) - first[text]
        counted = place < _PLACES_MAX
        self._at, self._size, self._place = at[counted], size[counted], place[counted]
        self._first = np.arange(self._at.size) - self._place
        interner = Interner(text=False)
        words = Texts(interner.codes(self._data, self._at, self._size), interner.dictionary())
        self._hash = hash_texts(words.dictionary.to_pylist())[words.codes]
        self._limit = np.where(self._place, words.take(self._first).evaluate(words_max), FIRST_MAX)
        self._n_rows = np.bincount(texts.codes + 1)[self._used + 1][text[counted]]

    def count(self, settled: Sequence[Crowds]) -> WordCounts:
        """A row for each different word after each beginning, in the places after those."""
        beginning = self._hash_beginnings(self._find_rare(settled))
        later = self._place > (settled[-1].place if settled else -1)
        rows = {
            "place": self._place[later],
            "beginning": beginning[later],
            "limit": self._limit[later],
            "word": hash_columns(beginning[later], self._hash[later]),
            "n_words": np.ones(np.count_nonzero(later), np.int64),
            "n_rows": self._n_rows[later],
        }
        return _add_up(rows, "word", "n_rows")[0]

    def mask(self, settled: Sequence[Crowds]) -> Texts:
        """The texts with MASK for their rare words."""
        rare, texts = self._find_rare(settled), self._texts
        if not rare.any():
            return texts
        data, offsets = _replace(self._data, self._offsets, self._at[rare], self._size[rare])
        interner, codes = Interner(text=False), np.full(len(texts.dictionary) + 1, -1, np.int32)
        codes[self._used] = interner.codes(data, offsets[:-1], np.diff(offsets))
        return Texts(codes[texts.codes], interner.dictionary())

    def _find_rare(self, settled: Sequence[Crowds]) -> Mask:
        rare = np.zeros(self._at.size, np.bool_)
        for crowds in settled:
            here = self._place == crowds.place
            beginning = self._hash_beginnings(rare)[here]
            frequent = np.isin(hash_columns(beginning, self._hash[here]), crowds.frequent)
            rare[here] = np.isin(beginning, crowds.beginnings) & ~frequent
        return rare

    def _hash_beginnings(self, rare: Mask) -> Int64:
        """For each word, a hash of its limit and of the words before it."""
        own = hash_columns(np.where(rare, _NO_WORD, self._hash), self._place)
        before = np.cumsum(own) - own  # wraps around; differences hold
        return hash_columns(before - before[self._first], self._limit)


def condense_words(rows: WordCounts) -> WordCounts:
    """Given all rows of some words: those that may be frequent, and one row for a beginning's rest.

    A word that is rare among these is rare among all.
    """
    words = _add_up(rows, "word", "n_rows")[0]
    sums, number = _add_up(words, "beginning", "n_rows")
    kept = words["n_rows"] * words["limit"] >= sums["n_rows"][number]
    rest = _add_up({k: v[~kept] for k, v in words.items()}, "beginning", "n_rows", "n_words")[0]
    rest["word"][:] = _NO_WORD
    return {name: np.concatenate([column[kept], rest[name]]) for name, column in words.items()}


def find_crowds(rows: WordCounts) -> Crowds:
    """Given all condensed rows of some beginnings: the crowds of the first place that has any."""
    sums, number = _add_up(rows, "beginning", "n_rows", "n_words")
    crowded = sums["n_words"] > sums["limit"]
    place = int(sums["place"][crowded].min(initial=_PLACES_MAX))
    crowded &= sums["place"] == place
    frequent = crowded[number] & (rows["n_rows"] * rows["limit"] >= sums["n_rows"][number])
    return Crowds(place, sums["beginning"][crowded], rows["word"][frequent])


def _add_up(rows: WordCounts, key: str, *amounts: str) -> tuple[WordCounts, Int32]:
    """(a row for each value of the key, with the amounts added; the new row of each old one)."""
    n, numbering = rows[key].size, Numbering(8)
    number = numbering.numbers(~rows[key], np.ones(n, np.bool_))  # 0 would be no key
    example = np.zeros(len(numbering), np.intp)
    example[number] = np.arange(n)
    sums = {name: np.bincount(number, rows[name]).astype(np.int64) for name in amounts}
    return {name: column[example] for name, column in rows.items()} | sums, number


def _find_words(offsets: Int32, data: Bytes) -> tuple[Int32, Int32]:
    """(where each word begins, its bytes)."""
    in_word = ~_SEPARATES[data]
    boundary = np.zeros(data.size + 1, np.bool_)
    boundary[offsets] = True
    boundary[1:] |= ~in_word
    boundary[:-1] |= ~in_word
    at = np.flatnonzero(in_word & boundary[:-1]).astype(np.int32)
    return at, np.flatnonzero(in_word & boundary[1:]).astype(np.int32) + 1 - at


def _replace(data: Bytes, offsets: Int32, at: Int32, size: Int32) -> tuple[Bytes, Int32]:
    """The data with MASK in place of these words, and the texts' new offsets."""
    masked, step = data.copy(), np.zeros(data.size + 1, np.int8)
    masked[at] = ord(MASK)
    step[at + 1] += 1
    step[at + size] -= 1
    dropped = np.concatenate([[0], np.cumsum(size - 1)])[np.searchsorted(at, offsets)]
    return masked[np.cumsum(step[:-1], dtype=np.int8) == 0], (offsets - dropped).astype(np.int32)
