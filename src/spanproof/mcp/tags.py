"""Escapes what a model could take for the tag that opens or closes the block of telemetry.

A model reads by likeness, so the tag counts in any spelling: in compatibility forms such as the
full-width ones, with look-alike brackets, slashes and letters, and with invisible characters
between them. Only the opening bracket is replaced, so that `a < b` and `/items/<id>` stay.
"""

from __future__ import annotations

import re
import unicodedata
from functools import lru_cache
from itertools import accumulate
from typing import Final

from spanproof.guards.repeats import repeat_possessively

# Look-alikes, by their names in Unicode.
_BRACKET: Final = re.compile(
    r"LESS-THAN|PRECEDES|LEFT.* (?:ANGLE|ARROWHEAD|TRIANGLE)|SYLLABICS PA$|LETTER KAUNA$"
    r"|INSTRUMENTAL NOTATION SYMBOL-39$"
)
_SLASH: Final = re.compile(r"(?<!REVERSE )SOLIDUS|\bSLASH$|DIAGONAL")
_BLANK: Final = re.compile(r"FILLER$|BLANK$")
_ESCAPE: Final = r"\\(?:[nrt]|x[0-9a-f]{2}|u000[1e][0-9a-f]{4}|u[0-9a-f]{4})"  # of `printable`
_FOREIGN: Final = "\u00ff"  # in a skeleton: any other character, which may look like a letter
_GAP: Final = repeat_possessively(rf"{_ESCAPE}|[^\w</]|_")
_WORD: Final = _GAP.join(
    f"[{letters}{_FOREIGN}]" for letters in ("t7", "e3", "li1", "e3", "m", "e3", "t7", "r", "y")
)
_TAG: Final = re.compile(
    rf"<(?={_GAP}(?:/|{_GAP.join('tele')}|(?:{_FOREIGN}{_GAP})?{_WORD}(?!\w)))"
)


def escape_tags(text: str) -> str:
    """Return the text with `&lt;` for each bracket that may begin the tag, or any closing tag."""
    if text.isascii() and "<" not in text:
        return text
    pieces = [*map(_simplify, text)]
    starts = {found.start() for found in _TAG.finditer("".join(pieces))}
    offsets = accumulate(map(len, pieces), initial=0)  # of each character in that skeleton
    return "".join("&lt;" if at in starts else one for at, one in zip(offsets, text, strict=False))


@lru_cache(maxsize=4096)
def _simplify(character: str) -> str:
    """Return the ASCII that it looks like, a space, or `_FOREIGN`."""
    if (plain := unicodedata.normalize("NFKD", character)) != character:
        return "".join(map(_simplify, plain))
    name = unicodedata.name(plain, "")
    if plain.isascii():
        return plain.lower()
    if unicodedata.category(plain)[0] in "CMZ" or _BLANK.search(name):
        return " "
    if _BRACKET.search(name):
        return "<"
    if _SLASH.search(name):
        return "/"
    return _FOREIGN if plain.isalnum() or " LETTER " in name else " "
