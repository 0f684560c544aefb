"""Hashes that are equal in every process and part, where dictionary codes are not.

They have 63 bits, and are not made to withstand chosen input: numbers are mixed by the finaliser of
SplitMix64 (Steele, Lea & Flood 2014).
"""

from __future__ import annotations

from collections.abc import Iterable

import numpy as np

from spanproof.arrays import Int64, Integers, Mask
from spanproof.table import views
from spanproof.table.batches import Batches, children_of
from spanproof.table.identity import raw_ids
from spanproof.table.interning import Numbering
from spanproof.table.table import Table


def hash_columns(*columns: Integers) -> Int64:
    """int64[n], not negative: a hash of each row of these columns of integers."""
    if not columns[0].size:
        return np.zeros(0, np.int64)
    state = np.zeros(columns[0].size, np.uint64)
    for column in columns:
        state += column.astype(np.uint64) + np.uint64(0x9E3779B97F4A7C15)
        state ^= state >> np.uint64(30)
        state *= np.uint64(0xBF58476D1CE4E5B9)
        state ^= state >> np.uint64(27)
        state *= np.uint64(0x94D049BB133111EB)
        state ^= state >> np.uint64(31)
    return (state >> np.uint64(1)).view(np.int64)


def hash_texts(texts: Iterable[str | bytes]) -> Int64:
    """int64, not negative: a hash of each text. It takes a microsecond each: pass distinct ones."""
    from _blake2 import blake2b  # hashlib would load OpenSSL

    spelt = (t if isinstance(t, bytes) else t.encode("utf-8", "surrogatepass") for t in texts)
    digests = b"".join([blake2b(text, digest_size=8).digest() for text in spelt])
    return (np.frombuffer(digests, "<u8") >> np.uint64(1)).view(np.int64)


def id_words(table: Batches, batch: str, column: str) -> Int64:
    """int64[n, words]: the ids of a column, equal where they are once normalised; 0 for none.

    An id of 8 bytes in a wider column is its last word. One of any other length is hashed.
    """
    array = getattr(table, batch).column(column)
    words = views.id_bytes(array).view(np.int64)
    if not array.null_count:
        return words
    words = words * views.valid(array)[:, None]
    if isinstance(table, Table):
        for row, raw in raw_ids(table, batch, column).items():
            is_word = len(raw) == words.itemsize
            words[row, -1] = (np.frombuffer(raw, np.int64) if is_word else hash_texts([raw]))[0]
            words[row, -1] *= any(raw)
    return words


def match_keys(wanted: Int64, own: Int64) -> tuple[Int64, Int64]:
    """(places in `wanted`, places in `own`) of all pairs of equal keys but 0, in that order."""
    numbering = Numbering(8, wanted.size + own.size)
    asked = numbering.numbers(np.ascontiguousarray(wanted), wanted != 0)
    n_asked = len(numbering)
    held = numbering.numbers(np.ascontiguousarray(own), own != 0)
    rows = np.flatnonzero((held >= 0) & (held < n_asked))
    rows = rows[np.argsort(held[rows], kind="stable")]
    at, place = children_of(held[rows], n_asked + 1, asked)
    return place, rows[at]


def find_keys(wanted: Int64, own: Int64) -> Mask:
    """bool by `wanted`: whether `own` has that key, which is not 0. Fast if few are wanted."""
    bits = max(int(wanted.size).bit_length() + 4, 16)
    may_be = np.zeros(1 << bits, np.bool_)
    may_be[_scramble(wanted, bits)] = True
    found = np.zeros(wanted.size, np.bool_)
    found[match_keys(wanted, np.unique(own[may_be[_scramble(own, bits)]]))[0]] = True
    return found


def _scramble(keys: Int64, bits: int) -> Int64:
    """Multiplicative hashing (Knuth, TAOCP 6.4)."""
    return (keys.view(np.uint64) * np.uint64(0x9E3779B97F4A7C15) >> np.uint64(64 - bits)).view(
        np.int64
    )
