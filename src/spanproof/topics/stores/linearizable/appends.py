"""Texts that grow, as numbers: what a map's keys hold where something is appended to them.

Decides which texts are worth telling apart: those with which an answer begins. All others are one,
since no answer will ever show them. Refuses to know the search.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Sequence
from itertools import accumulate, chain, pairwise
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64
from spanproof.history import NIL, History
from spanproof.kernels.linear_search import CLOSED, READS, TABLE
from spanproof.topics.stores.linearizable.effects import Effects
from spanproof.topics.stores.linearizable.transitions import Table

LOST: Final = 2**30
"""A text that no answer begins with."""
_MOST_WORK: Final = 10**10  # letters to look at, about a second; more is left to `objects`


class Grown(NamedTuple):
    """Effects with numbers of texts for codes of values. `table`: what follows a text; LOST, where
    it does not say. `initial`: what each of `keys` holds at first."""

    effects: Effects
    table: Table
    keys: Int64
    initial: Int64


def grown(history: History, told: Effects) -> Grown | None:
    """The same effects, but for keys that are appended to.

    None where something else than text is stored there. O(n + length of all texts · appends).
    """
    keys, appends = history.key[told.rows].astype(np.int64), told.how & TABLE != 0
    there = np.isin(keys, keys[appends])
    gets, puts = there & (told.how & READS != 0), there & (told.how == 0)
    if min(told.low[gets].min(initial=0), told.value[puts].min(initial=0)) < NIL:
        return None
    got, of_got = _distinct(keys[gets], told.low[gets])
    put, of_put = _distinct(keys[puts], told.value[puts])
    added, column = _distinct(keys[appends], told.low[appends])
    values = history.values.tolist()
    codes = {code for _, code in chain(got, put, added)} | {told.initial}
    text: dict[int, Any] = {code: None if code == NIL else values[code] for code in codes}
    if not {str, type(None)}.issuperset(map(type, text.values())):
        return None
    seen: dict[int, list[str]] = {key: [] for key, _ in added}
    for key, code in got:
        if code != NIL:
            seen[key].append(text[code])
    if len(added) * sum(len(held) for of in seen.values() for held in of) > _MOST_WORK:
        return None
    texts = {key: Texts(held) for key, held in seen.items()}

    def numbers(pairs: Iterable[tuple[int, int]]) -> Int64:
        return np.array(
            [NIL if c == NIL else texts[key].number(text[c]) for key, c in pairs], np.int64
        )

    low, value, how = told.low.copy(), told.value.copy(), told.how.copy()
    low[gets], value[puts], low[appends] = numbers(got)[of_got], numbers(put)[of_put], column
    value[appends], how[appends] = LOST, TABLE | CLOSED
    table = Table()
    steps = _steps(texts, [(key, text[code]) for key, code in added], nil=NIL in codes)
    table.learn(*np.array(steps, np.int64).reshape(-1, 3).T.copy())
    return Grown(
        told._replace(low=low, high=np.where(gets, low, told.high), value=value, how=how),
        table,
        np.array(list(texts), np.int64),
        numbers((key, told.initial) for key in texts),
    )


def _distinct(keys: Int64, codes: Int64) -> tuple[list[tuple[int, int]], Int64]:
    """Each (key, code) once, and where each entry is among them."""
    found, which = np.unique(keys << 32 | codes - NIL, return_inverse=True)
    pairs = zip((found >> 32).tolist(), ((found & 2**32 - 1) + NIL).tolist(), strict=True)
    return list(pairs), which


def _steps(
    texts: dict[int, Texts], columns: Sequence[tuple[int, str]], *, nil: bool
) -> list[tuple[int, int, int]]:
    """(before, column, after) for each column: a key, and what is appended to it.

    `nil`: a key may hold nothing, to which appending begins a text.
    """
    of_key: dict[int, list[int]] = {key: [] for key in texts}
    for column, (key, _added) in enumerate(columns):
        of_key[key].append(column)
    steps: list[tuple[int, int, int]] = []
    for key, mine in of_key.items():
        if nil:
            steps += [(NIL, column, texts[key].number(columns[column][1])) for column in mine]
        steps += texts[key].grown([(column, columns[column][1]) for column in mine])
    return steps


class Texts:
    """Beginnings of the texts that one key was seen to hold, each with a number.

    Sorted, the texts with a common beginning stand side by side; the first of them numbers it. All
    texts are one, and a number is where in it the beginning ends.
    """

    def __init__(self, seen: Iterable[str]) -> None:
        texts = sorted(set(seen))
        self._texts = [a for a, b in pairwise(texts) if not b.startswith(a)] + texts[-1:]
        self._shared = [_shared(a, b) for a, b in pairwise(self._texts)]
        self._base = [0, *accumulate(len(text) + 1 for text in self._texts)]
        self._seen, at = dict[str, int](), 0
        for text in texts:
            self._seen[text] = self._base[at] + len(text)
            at += text is self._texts[at]

    def number(self, text: str) -> int:
        """Of a beginning, or LOST. O(length · log texts)."""
        if text in self._seen:
            return self._seen[text]
        at = bisect_left(self._texts, text)
        if at == len(self._texts) or not self._texts[at].startswith(text):
            return LOST
        return self._base[at] + len(text)

    def grown(self, added: Sequence[tuple[int, str]]) -> list[tuple[int, int, int]]:
        """(before, name, after) wherever one of the named texts may have been appended.

        O(length of all texts · added ones), as fast as text is searched for.
        """
        between = _other(set().union(*(more for _name, more in added)))
        everything, steps, number = between.join(self._texts), [], self._numbers()
        for name, more in added if self._texts else ():
            at = everything.find(more)
            while at >= 0:
                steps.append((number[at], name, number[at + len(more)]))
                at = everything.find(more, at + 1)
        return steps

    def _numbers(self) -> list[int]:
        """The number of what ends at each place: what two texts share is the former's."""
        number = list(range(self._base[-1]))
        for (a, b), shared in zip(pairwise(self._base[:-1]), self._shared, strict=True):
            number[b : b + shared + 1] = number[a : a + shared + 1]
        return number


def _other(letters: set[str]) -> str:
    """A letter that is none of these."""
    return next(letter for letter in map(chr, range(len(letters) + 1)) if letter not in letters)


def _shared(a: str, b: str) -> int:
    """How many first letters are the same."""
    low, high = 0, min(len(a), len(b))
    while low < high:
        middle = (low + high + 1) // 2
        if a[low:middle] == b[low:middle]:
            low = middle
        else:
            high = middle - 1
    return low
