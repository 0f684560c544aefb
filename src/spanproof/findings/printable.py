"""Text from a trace, made safe to show; evidence in words.

A span's name is whatever a stranger wrote: it may carry terminal escapes, line breaks or
bidirectional overrides that make one name look like another. Everything invisible is
written out (`\\x1b`, `\\u202e`), so what is seen is what stands there.
"""

from __future__ import annotations

import math
import re
import unicodedata
from collections.abc import Mapping
from typing import Any, Final

from spanproof.findings.credentials import hide_credentials, hide_in_message
from spanproof.findings.durations import count, duration, moment

CHARACTERS_MAX: Final = 200  # of one name on a page; evidence keeps all of it
_JOINERS: Final = "\u200c\u200d"  # needed by scripts and emoji, and without effect alone
_INVISIBLE: Final = frozenset({"Cc", "Cf", "Cs", "Zl", "Zp"})
_DEPTH_MAX: Final = 8
_PLAIN: Final = bytes([*b"\t\n", *range(32, 127)])
_ACTIVE: Final = (
    "[\x00-\x08\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069\ud800-\udfff]"
)
_NO_XML: Final = "[\x00-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff]"


def printable(text: str, n_characters_max: int = CHARACTERS_MAX) -> str:
    """The text in one line without credentials or anything invisible; cut with "…" if long."""
    text = hide_credentials(text)
    if len(text) > n_characters_max:
        text = text[: n_characters_max - 1] + "…"
    if text.isprintable():
        return text
    return "".join(map(_visible, text))


def abridge(text: str, n_characters_max: int) -> str:
    """An error without credentials. If it is long, its middle goes: its cause often comes last."""
    text, n_first = hide_in_message(text), n_characters_max // 2
    if len(text) <= n_characters_max:
        return text
    return f"{text[:n_first]}…{text[n_first + 1 - n_characters_max :]}"


def _visible(character: str) -> str:
    if unicodedata.category(character) not in _INVISIBLE or character in _JOINERS:
        return character
    code = ord(character)
    if code < 0x100:
        return {"\n": "\\n", "\r": "\\r", "\t": "\\t"}.get(character, f"\\x{code:02x}")
    return f"\\u{code:04x}" if code < 0x10000 else f"\\U{code:08x}"


def inert(text: str) -> str:
    """Lines of output without controls and marks of direction; JSON keeps its meaning."""
    if text.isascii() and not text.encode().translate(None, _PLAIN):
        return text
    if text.replace("\n", "").isprintable():
        return text
    return re.sub(_ACTIVE, lambda m: _visible(m[0]) if m[0] < " " else f"\\u{ord(m[0]):04x}", text)


def shell_line(*words: str) -> str:
    """Words of a command that is printed to be pasted into a shell."""
    from spanproof.findings.shells import guess_shell, join_words

    return join_words(words, guess_shell())


def escaped(text: str) -> str:
    """The text as XML or HTML holds it between tags and in quotes: what neither can is told."""
    text = re.sub(_NO_XML, lambda m: f"\\u{ord(m[0]):04x}", text)
    text = text.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")
    return text.replace('"', "&quot;")


def words(value: Any, name: str = "", *, depth: int = 0) -> str:
    """A value of the evidence as one line: `_ns` and `_us` numbers as times.

    `{"kind": "parent", "early_ns": 21000}` reads "kind parent, early 21 µs"; what is
    nested stands in brackets. Safe to show.
    """
    if depth > _DEPTH_MAX:
        return "…"
    match value:
        case None:
            return "none"
        case bool():
            return "yes" if value else "no"
        case int() | float():
            return _number(value, name)
        case Mapping():
            listed = ", ".join(
                f"{printable(label(str(k)))} {words(v, str(k), depth=depth + 1)}"
                for k, v in value.items()
            )
            return f"({listed})" if depth else listed
        case bytes():
            return value.hex()
        case list() | tuple():
            return "[" + ", ".join(words(v, name, depth=depth + 1) for v in value) + "]"
        case _:
            return printable(str(value))


def label(name: str) -> str:
    """A key as words: "early_ns" is "early", "missing_parents" is "missing parents"."""
    for unit in ("_unix_ns", "_ns", "_us"):
        name = name.removesuffix(unit)
    return name.replace("_", " ")


def _number(value: float, name: str) -> str:
    if name.endswith("_ns") and isinstance(value, int):
        # Nothing lasts thirty years, and no modern time is nearer to 1970.
        return moment(value) if value > 10**18 else duration(value)
    if name.endswith("_us") and math.isfinite(value):
        return duration(round(value * 1000))
    return count(value)
