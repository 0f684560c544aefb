"""A possessive repeat of a group, which every supported Python matches right, in little memory.

Before 3.11.5, `re` mismatches the usual form (https://github.com/python/cpython/issues/100061 and
106052), and up to 3.13.0 it can raise SystemError if the group captures (101955). An atomic group
around a greedy repeat means the same, and will do for a short text. But until it ends, it keeps
about 140 bytes for each repetition: 570 MB for a string of 4 MB.
"""

from __future__ import annotations


def repeat_possessively(body: str) -> str:
    """Return a pattern for any number of `body`, which must not match the empty text.

    The inner atomic group frees its memory after each thousand repetitions.
    """
    return f"(?>(?>(?:{body}){{1,1000}})*)"
