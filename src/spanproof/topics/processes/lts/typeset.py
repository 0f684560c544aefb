"""Textbook notation, as it is typed or pasted: bars over names, subscripts, primes, symbols.

Decides what a character beyond ASCII means in a name, so that none makes another name unnoticed.
Sources: Milner, Communication and Concurrency, 1989; the Unicode Character Database's
decompositions. Refuses to know the grammars.
"""

from __future__ import annotations

import re
import unicodedata
from typing import Final, NamedTuple

from spanproof.errors import TraceError
from spanproof.findings.printable import printable

BEYOND_ASCII: Final = "[^\\W\x00-\x7f]|[\u0300-\u036f\u20d0-\u20ef¯‾′’]"  # a pattern: in a name
SYMBOLS: Final = {
    written: meant
    for meant, spellings in {
        "=": "≝≜≙≔", "|": "∣‖∥", ".": "·", "0": "𝟎𝟘∅", "\\": "∖⧵", "'": "’‘", "tau": "τ𝜏",
        "<": "⟨\u2329\u3008‹", ">": "⟩\u232a\u3009›",
    }.items()
    for written in spellings
}  # fmt: skip
_BARS: Final = re.compile("[\u0304\u0305\u033f\u035e¯‾ˉ]")
_PRIMES: Final = str.maketrans("′’ʹʼ", "''''")
_STYLES: Final = ("<font>", "<sub>", "<wide>", "<compat>")  # 𝑥, x₁, full width, ligatures
_AS_LATIN: Final = str.maketrans(  # Cyrillic, then Greek
    "аеорсухіјѕАВЕКМНОРСТХοΑΒΕΖΗΙΚΜΝΟΡΤΥΧ", "aeopcyxijsABEKMHOPCTXoABEZHIKMNOPTYX"
)  # fmt: skip


class Name(NamedTuple):
    """`barred` is the length of the name up to its last letter with a bar; 0 without one."""

    text: str
    barred: int


def read_name(written: str) -> Name:
    """Raises TraceError, without a place, for a character that may not be what it seems."""
    pieces = [_plain(piece) for piece in _BARS.split(unicodedata.normalize("NFD", written))]
    text = "".join(pieces)
    if "" in pieces[1:-1] or not text:
        raise TraceError(
            f"`{written}` has a bar without a letter", hint="put each bar over a letter"
        )
    has_latin = bool(re.search("[A-Za-z]", text))
    for character in text:
        latin = character.translate(_AS_LATIN)
        if latin != character and (has_latin or text.translate(_AS_LATIN).isascii()):
            hint = f"write the Latin letter {latin}"
        elif character in "ντ" and has_latin:
            hint = "write an operator before and after it: (νx)P, τ.P"
        elif unicodedata.category(character) in ("Mn", "Me", "No", "Lm"):
            hint = "write a name with letters and digits; the only accent allowed is a bar"
        else:
            continue
        raise TraceError(f"`{printable(written, 40)}` contains {described(character)}", hint=hint)
    barred = len(text) - len(pieces[-1]) or len(text)
    return Name(text, barred * (len(pieces) > 1))


def _plain(piece: str) -> str:
    letters = (
        unicodedata.normalize("NFKC", c) if unicodedata.decomposition(c).startswith(_STYLES) else c
        for c in piece.translate(_PRIMES)
    )
    return unicodedata.normalize("NFC", "".join(letters))


def unaccented(name: str) -> str:
    return "".join(c for c in unicodedata.normalize("NFD", name) if not unicodedata.combining(c))


def described(character: str) -> str:
    """Such as "U+0430 (Cyrillic Small Letter A)"."""
    name = unicodedata.name(character, "").title()
    return f"U+{ord(character):04X}" + f" ({name})" * bool(name)
