"""Hashes that are equal in every process and part, where dictionary codes are not.

They have 63 bits, and are not made to withstand chosen input: numbers are mixed by the finaliser of
SplitMix64 (Steele, Lea & Flood 2014).
"""

from __future__ import annotations

from collections.abc import Iterable

import numpy as np

from spanproof.arrays import Int64, Integers


def hash_columns(*columns: Integers) -> Int64:
    """int64[n], not negative: a hash of each row of these columns of integers."""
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
