"""Which key each line of a TOML text sets. tomllib keeps no positions, and refuses a broken file.

The lines are read one by one, so a line inside a multi-line string or array can be mistaken for a
key. That is good enough to point at a mistake, and to decide whether a file is worth parsing.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import takewhile
from typing import Final

from spanproof.guards.reading import DEPTH_MAX

_PART: Final = r"""[\w-]++|"[^"]*+"|'[^']*+'"""
_KEY: Final = rf"(?:{_PART})(?>(?:\s*+\.\s*+(?:{_PART})){{0,{DEPTH_MAX}}})"
_LINE: Final = rf"\s*+(?:\[\[?\s*+(?P<table>{_KEY})\s*+\]*+\s*+(?!,)|(?P<key>{_KEY})\s*+=)"


def keys_by_line(text: str) -> Iterator[tuple[int, tuple[str, ...]]]:
    """The number of each line that opens a table or sets a key, with the key's whole path."""
    table: tuple[str, ...] = ()
    for number, line in enumerate(text.split("\n"), 1):
        if found := re.match(_LINE, line):
            parts = re.findall(_PART, found["table"] or found["key"])
            path = tuple(part[1:-1] if part[0] in "\"'" else part for part in parts)
            table = path if found["table"] else table
            yield number, path if found["table"] else table + path


def line_of(text: str, keys: tuple[str, ...]) -> int:
    """The first line that sets this key, or else that of the innermost table around it."""
    best, depth = 1, 0
    for number, path in keys_by_line(text):
        shared = sum(takewhile(bool, map(str.__eq__, path, keys)))
        if shared > depth:
            best, depth = number, shared
        if depth == len(keys):
            break
    return best
