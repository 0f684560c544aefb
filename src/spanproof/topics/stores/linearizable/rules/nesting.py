"""Lives of the values of a stack: each within another, or apart.

Decides by taking away, again and again, a value that can lie below all others. Refuses to know
empty stacks. O(n log n) time. Source: Lee & Mathur, OOPSLA 2025.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from spanproof.arrays import Bytes, Int32, Int64
from spanproof.topics.stores.linearizable.rules.inside import ADD, TAKE, Inside


class Nested(NamedTuple):
    """The gaps in which each value comes and goes, and its rank: the innermost have the least."""

    comes: Int32
    goes: Int32
    rank: Int32


class Pieces(NamedTuple):
    """Time, cut where a value begins or ends to be inside for certain."""

    of: Int32  # by gap
    begin: Int32  # first gap of each, and the number of gaps
    stay: Int32  # for each value: the piece from which it is inside, and the first after it


class Spans(NamedTuple):
    """Operations on values, sorted by the first piece that they can take effect in."""

    operation: Int64
    what: Bytes
    item: Int32
    first: Int32
    last: Int32


def nest(inside: Inside, at: Int32) -> Nested | Int32:
    """Lives that explain all operations, and gaps `at` which looks have them; or the values that
    none of them can lie below the rest."""
    from spanproof.kernels import rules_stack as kernel

    pieces, n_values = _pieces(inside), inside.since.size
    n_pieces, spans = pieces.begin.size - 1, _spans(inside, pieces)
    places, need = np.empty(spans.item.size, np.int32), np.zeros(2 * n_values, np.int32)
    need[:n_values] = np.bincount(spans.item, minlength=n_values)
    log = np.empty(n_pieces + n_values, np.int32)
    own, todo = np.empty(log.size, np.int32), np.empty(n_pieces, np.int32)
    count = kernel.take_away(*_trees(pieces, spans, n_values), need, own, todo, places, log)
    if (places < 0).any():
        return np.flatnonzero(need[:n_values]).astype(np.int32)
    scratch = np.empty(n_pieces + 2, np.int32), np.empty(n_pieces + 2, np.int32)
    life, rank = np.empty(2 * n_values, np.int32), np.empty(n_values, np.int32)
    kernel.nest(
        log, count, pieces.of, pieces.begin, inside.since, inside.until, *scratch, life, rank
    )
    comes, goes = life.reshape(-1, 2).T
    found = np.maximum(inside.line.low[spans.operation], pieces.begin[places])
    found = np.clip(found, comes[spans.item], goes[spans.item])
    at[spans.operation] = np.where(spans.what == TAKE, goes[spans.item], found)
    return Nested(comes, goes, rank)


def _spans(inside: Inside, pieces: Pieces) -> Spans:
    own = np.flatnonzero(inside.item >= 0)
    what, item = inside.what[own], inside.item[own]
    first = np.where(what == TAKE, inside.until[item], inside.line.low[own])
    last = np.where(what == ADD, inside.since[item], inside.line.high[own]) - 1
    order = np.argsort(first, kind="stable")
    ends = pieces.of[first[order]], pieces.of[last[order]]
    return Spans(own[order], what[order], item[order], *ends)


def _trees(pieces: Pieces, spans: Spans, n_values: int) -> tuple[Int32, ...]:
    """What the kernel `take_away` reads and what it keeps up to date, as it wants them."""
    looks = np.flatnonzero(spans.what > TAKE)
    looks = looks[np.argsort(spans.item[looks], kind="stable")]
    look_from = spans.item.size + np.searchsorted(spans.item[looks], np.arange(n_values + 1))
    entries = np.append(np.arange(spans.item.size), looks).astype(np.int32)
    reach = np.full(2 * _power(entries.size + 1), -1, np.int32)
    reach[reach.size // 2 :][: entries.size] = spans.last[entries]
    n_pieces = pieces.begin.size - 1
    cover = np.zeros(2 * _power(n_pieces), np.int32)
    begun, ended = (np.bincount(stay, minlength=n_pieces) for stay in pieces.stay)
    cover[cover.size // 2 :][:n_pieces] = np.cumsum(begun - ended)
    owners = _owners(pieces.stay, cover.size if looks.size else 0)
    stay, start = pieces.stay.T.reshape(-1), spans.first[entries]
    return start, entries, spans.item, stay, look_from.astype(np.int32), cover, owners, reach


def _pieces(inside: Inside) -> Pieces:
    since, until = inside.since, inside.until
    cut = np.zeros(inside.line.size, np.int32)
    certain = since < until
    cut[since[certain]] = 1
    cut[until[certain]] = 1
    begin = np.concatenate([[0], np.flatnonzero(cut), [cut.size]]).astype(np.int32)
    of = np.cumsum(cut, dtype=np.int32)
    stay = np.where(certain, of[np.stack([since, until])], 0).astype(np.int32)
    return Pieces(of, begin, stay)


def _owners(stay: Int32, size: int) -> Int32:
    """The numbers of all values inside each piece, in exclusive or; nothing of size 0."""
    owners = np.zeros(size, np.int32)
    leaves = owners[size // 2 :]
    for bound in stay if size else ():
        np.bitwise_xor.at(leaves, bound, np.arange(bound.size, dtype=np.int32))
    np.bitwise_xor.accumulate(leaves, out=leaves)
    return owners


def _power(n: int) -> int:
    """The least power of two that is no less than n."""
    return 1 << max(n - 1, 0).bit_length()
