"""EDN and JSON → tokens in columns, and the values that they stand for.

Decides what a word means: a keyword and a string are the same text, so that a history in EDN and
its twin in JSON are equal. Refuses to know what a history is.
"""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass, field
from functools import cache
from secrets import randbits
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Bytes, Int32, Int64, Mask
from spanproof.errors import LimitError, TraceError
from spanproof.history import NOTHING

DEPTH_MAX: Final = 64
_FAULTS: Final = (
    "",
    "unmatched closing bracket",
    "this bracket or string is never closed",
    "a map needs a value for each key",
    f"collections are nested more than {DEPTH_MAX} levels deep",
    "unexpected byte",
    "#_ is not followed by a value",
)
_CHARACTERS: Final = {"newline": "\n", "space": " ", "tab": "\t", "return": "\r"}
_ESCAPE: Final = re.compile(r"\\(u[0-9a-fA-F]{4}(?:\\u[0-9a-fA-F]{4})*|[0-7]{1,3}|.)", re.DOTALL)
_ESCAPED: Final = {"n": "\n", "t": "\t", "r": "\r", "b": "\b", "f": "\f"}
_DECIMAL: Final = re.compile(r"[+-]?\d+(\.\d*)?([eE][+-]?\d+)?M?", re.ASCII)
_CONSTANTS: Final = {"nil": None, "null": None, "true": True, "false": False}
_DIGITS_MAX: Final = 4000
_FEW: Final = 300  # values up to which looking for equal ones takes longer than asking for each


@cache
def _classes(blank: bytes, comment: bytes, marks: bytes) -> Bytes:
    """What each byte is for."""
    from spanproof.kernels import notation as k

    table = np.full(256, k.WORD, np.uint8)
    table[:32] = table[127] = k.STRANGE
    for what, those in (
        (k.DIGIT, b"0123456789"),
        (k.SIGN, b"+-"),
        (k.BLANK, blank),
        (k.COMMENT, comment),
        (k.OPEN, b"([{"),
        (k.CLOSE, b")]}"),
        (k.QUOTE, b'"'),
        (k.HASH, marks[:1]),
        (k.MARK, marks[1:]),
    ):
        table[list(those)] = what
    table.flags.writeable = False
    return table


def edn(data: Bytes) -> Tokens:
    """Raises TraceError with the line of what is no EDN."""
    return _scanned(data, _classes(b" \t\r\n\f,", b";", b"#\\"))


def json(data: Bytes) -> Tokens:
    """Of text that is known to be JSON, whose colons and commas then say nothing new."""
    return _scanned(data, _classes(b" \t\r\n,:", b"", b""))


@dataclass(slots=True, eq=False)
class Tokens:
    """Every token of a text in its order.

    kind   uint8[n]  of kernels.notation: INTEGER, ATOM, VECTOR, MAP, SET; + KEY
    depth  uint8[n]  collections around it
    value  int64[n]  the integer; the atom; the first token behind a collection
    at     int64[n]  its first byte
    """

    data: Bytes
    kind: Bytes
    depth: Bytes
    value: Int64
    at: Int64
    atoms: Int64  # of each: first byte, size, hash
    _known: dict[int, Any] = field(default_factory=dict)

    def __len__(self) -> int:
        return int(self.kind.size)

    def spelled(self, atom: int) -> str:
        """The name that an atom is: without its colon or quotation marks."""
        at, size = self.atoms[3 * atom : 3 * atom + 2].tolist()
        return self.data[at : at + size].tobytes().decode("utf-8", "replace").strip(':"')

    def plain(self, tokens: Iterable[int]) -> list[Any]:
        """The value of each token; `...` for one below zero.

        Vectors are tuples, sets sorted ones, maps sorted tuples of pairs. Raises TraceError.
        """
        from spanproof.kernels.notation import ATOM, INTEGER

        picked = np.asarray(tokens, np.int64)
        kinds, values = self._kinds(picked), self.value[picked].tolist()
        if not kinds.any():
            return values
        known = self._known
        for atom in {v for k, v in zip(kinds.tolist(), values, strict=True) if k == ATOM}:
            if atom not in known:
                known[atom] = self._atom(atom)
        return [
            value
            if kind == INTEGER
            else known[value]
            if kind == ATOM
            else ...
            if token < 0
            else self._collection(token)
            for token, kind, value in zip(picked.tolist(), kinds.tolist(), values, strict=True)
        ]

    def coded(self, tokens: Int64, codes: Callable[[Iterable[Any]], list[int]]) -> Int32:
        """What `codes` gives for each value, asked once for each distinct one; −1 gives NOTHING."""
        from spanproof.kernels.notation import ATOM, INTEGER

        if tokens.size < _FEW:
            return np.array(codes(self.plain(tokens)), np.int32)
        found, kinds = np.full(tokens.size, NOTHING, np.int32), self._kinds(tokens)
        for kind in (INTEGER, ATOM):
            such = kinds == kind
            if such.any():
                rows = slice(None) if such.all() else np.flatnonzero(such)
                found[rows] = coded(
                    self.value[tokens[rows]],
                    codes if kind == INTEGER else lambda atoms: codes(map(self._atom, atoms)),
                )
        rest = np.flatnonzero(kinds > ATOM)
        if rest.size:
            found[rest] = codes(self.plain(tokens[rest]))
        return found

    def are_vectors(self, tokens: Int64) -> Mask:
        """Where a vector stands."""
        from spanproof.kernels.notation import VECTOR

        return self._kinds(tokens) == VECTOR

    def are_words(self, tokens: Int64) -> Mask:
        """Where something stands that is neither an integer nor a collection."""
        from spanproof.kernels.notation import ATOM

        return self._kinds(tokens) == ATOM

    def are_maps(self, tokens: Int64) -> Mask:
        """Where a map stands."""
        from spanproof.kernels.notation import MAP

        return self._kinds(tokens) == MAP

    def are_sets(self, tokens: Int64) -> Mask:
        """Where a set stands."""
        from spanproof.kernels.notation import SET

        return self._kinds(tokens) == SET

    def spell(self, tokens: Int64, names: Collection[str]) -> Mask:
        """Where one of these names stands. No other word has to mean anything."""
        from spanproof.kernels.notation import ATOM

        atoms = np.where(self._kinds(tokens) == ATOM, self.value[tokens], -1)
        named = np.bincount(atoms + 1, minlength=1) > 0  # by atom + 1: first whether it occurs
        for at in np.flatnonzero(named).tolist():
            named[at] = at > 0 and self.spelled(at - 1) in names
        return named[atoms + 1]

    def pairs(self, tokens: Int64) -> tuple[Int64, Int64]:
        """(first, second) form of each vector of two; −1 for anything else."""
        from spanproof.kernels.notation import pairs

        first, second = np.empty(tokens.size, np.int64), np.empty(tokens.size, np.int64)
        pairs(self.kind, self.value, tokens, first, second)
        return first, second

    def triples(self, tokens: Int64) -> tuple[Int64, Int64, Int64]:
        """(first, second, third) form of each vector of three; −1 for anything else."""
        found = np.full((3, tokens.size), -1, np.int64)
        rows = np.flatnonzero(self.are_vectors(tokens))
        begins, inner = self.inside(tokens[rows])
        three = np.diff(begins) == 3
        found[:, rows[three]] = inner[begins[:-1][three] + np.arange(3)[:, None]]
        return found[0], found[1], found[2]

    def member(self, maps: Int64, name: str) -> Int64:
        """The value of this key in each map; −1 where there is no such key, or no map."""
        from spanproof.kernels.notation import ATOM, KEY

        found, rows = np.full(maps.size, -1, np.int64), np.flatnonzero(self.are_maps(maps))
        if rows.size:
            rows = rows[np.argsort(maps[rows])]
            keys = np.flatnonzero(self.kind == KEY + ATOM)
            keys = keys[self.spell(keys, (name,)) & (keys > maps[rows[0]])]
            row = rows[np.searchsorted(maps[rows], keys) - 1]
            own = (keys < self.value[maps[row]]) & (self.depth[keys] == self.depth[maps[row]] + 1)
            found[row[own]] = keys[own] + 1
        return found

    def inside(self, tokens: Int64) -> tuple[Int64, Int64]:
        """(offsets, tokens): what each vector or set holds directly; nil holds nothing.

        Raises TraceError for anything else.
        """
        from spanproof.kernels import notation as k

        kinds = self.kind[tokens] & 7
        strange = (kinds == k.INTEGER) | (kinds == k.MAP)
        for atom in set(self.value[tokens[kinds == k.ATOM]].tolist()):
            if self._atom(atom) is not None:
                strange |= (kinds == k.ATOM) & (self.value[tokens] == atom)
        if strange.any():
            raise TraceError("expected a list", self.place(int(tokens[strange][0])))
        most = np.where(kinds >= k.VECTOR, self.value[tokens] - tokens - 1, 0).sum()
        first, inner = np.empty(tokens.size + 1, np.int64), np.empty(most, np.int64)
        return first, inner[: k.inside(self.kind, self.value, tokens, first, inner)]

    def place(self, token: int) -> str:
        """Where a token stands."""
        return _line(self.data, int(self.at[token]))

    def lines(self, tokens: Int64) -> Int64:
        """The line of each token, the first being 1."""
        ends = np.flatnonzero(self.data == 10)
        return np.searchsorted(ends, self.at[tokens]).astype(np.int64) + 1

    def _kinds(self, tokens: Int64) -> npt.NDArray[np.int8]:
        """What each token is; −1 for none."""
        return np.where(tokens < 0, np.int8(-1), (self.kind[tokens] & 7).view(np.int8))

    def _collection(self, token: int) -> tuple[Any, ...]:
        """From its last token to its first: what was read last is what a collection begins with."""
        from spanproof.kernels.notation import ATOM, MAP, SET

        inner: list[tuple[int, Any]] = []
        for i in range(int(self.value[token]) - 1, token - 1, -1):
            kind, value = int(self.kind[i]) & 7, int(self.value[i])
            if kind <= ATOM:
                inner.append((i, value if kind < ATOM else self._atom(value)))
                continue
            items = []
            while inner and inner[-1][0] < value:
                items.append(inner.pop()[1])
            if kind == MAP:
                items = in_order(zip(map(_key, items[::2]), items[1::2], strict=True))
            inner.append((i, tuple(in_order(items) if kind == SET else items)))
        found: tuple[Any, ...] = inner[0][1]
        return found

    def _atom(self, atom: int) -> Any:
        at, size = self.atoms[3 * atom : 3 * atom + 2].tolist()
        try:
            found = _word(self.data[at : at + size].tobytes().decode())
        except (ValueError, OverflowError) as error:
            told = "invalid UTF-8" if isinstance(error, UnicodeDecodeError) else str(error)
            raise TraceError(told, _line(self.data, at)) from None
        return self._known.setdefault(atom, found)


def in_order(items: Iterable[Any]) -> list[Any]:
    """Sorted, by their spelling where they do not compare."""
    found = list(items)
    try:
        return sorted(found)
    except TypeError:
        return sorted(found, key=repr)


def coded(numbers: Int64, codes: Callable[[Iterable[int]], list[int]]) -> Int32:
    """What `codes` gives for each number, asked once for each distinct one."""
    distinct, place = _distinct(numbers)
    return np.array(codes(distinct.tolist()), np.int32)[place]


def _distinct(numbers: Int64) -> tuple[Int64, Int64]:
    """(distinct numbers in order, the place of each among them)."""
    if not numbers.size:
        return numbers, numbers
    low, high = int(numbers.min()), int(numbers.max())
    if high - low > 4 * numbers.size + 1000:
        return np.unique(numbers, return_inverse=True)
    place = np.zeros(high - low + 1, np.int64)
    place[numbers - low] = 1
    distinct = np.flatnonzero(place)
    place[distinct] = np.arange(distinct.size)
    return distinct + low, place[numbers - low]


def _scanned(data: Bytes, classes: Bytes) -> Tokens:
    from spanproof.kernels import notation as k

    n_tokens, n_slots = data.size // 3 + 16, 2**10
    while True:
        kind, depth = np.empty(n_tokens, np.uint8), np.empty(n_tokens, np.uint8)
        value, at = np.empty(n_tokens, np.int64), np.empty(n_tokens, np.int64)
        atoms, state = np.empty(3 * n_slots // 2, np.int64), np.zeros(4, np.int64)
        state[k.STATE_SEED] = randbits(36)
        wrong = k.scan(
            data, classes, np.zeros(n_slots, np.int64), atoms,
            np.zeros(k.FRAME * (DEPTH_MAX + 1), np.int64), state, kind, depth, value, at,
        )  # fmt: skip
        if wrong != k.FULL:
            break
        n_tokens, n_slots = min(2 * n_tokens, data.size + 16), 8 * n_slots
    if wrong >= 0:
        what = int(state[k.STATE_FAULT])
        kind_of = LimitError if what == k.DEEP else TraceError
        raise kind_of(_FAULTS[what], _line(data, wrong))
    n, n_atoms = int(state[k.STATE_TOKENS]), int(state[k.STATE_ATOMS])
    return Tokens(data, kind[:n], depth[:n], value[:n], at[:n], atoms[: 3 * n_atoms])


def _word(text: str) -> Any:
    """What a word stands for. Raises ValueError for one that stands for nothing."""
    if text[0] == ":":
        return text[1:]
    if text[0] == '"':
        return _ESCAPE.sub(_unescaped, text[1:-1]) if "\\" in text else text[1:-1]
    if text in _CONSTANTS:
        return _CONSTANTS[text]
    if text[0] == "\\":
        return _CHARACTERS.get(text[1:], text[1:])
    if len(text) < _DIGITS_MAX and _DECIMAL.fullmatch(text.removesuffix("N")):
        digits = text.rstrip("MN")
        if digits.lstrip("+-").isdecimal():
            return int(digits)
        if math.isfinite(number := float(digits)):
            return number
    raise ValueError(f"{text[:40]!r} is not a valid value")


def _unescaped(found: re.Match[str]) -> str:
    text = found[1]
    if text[0] == "u" and len(text) > 1:  # UTF-16; half of a pair stays written out
        units = bytes.fromhex(text[1:].replace("\\u", "")).decode("utf-16-be", "surrogatepass")
        return units.encode(errors="backslashreplace").decode()
    return chr(int(text, 8)) if text[0].isdigit() else _ESCAPED.get(text, text)


def _key(text: Any) -> Any:
    """JSON can only write the account 7 as "7"."""
    if isinstance(text, str) and len(text) < 19 and text.removeprefix("-").isdecimal():
        return int(text)
    return text


def _line(data: Bytes, at: int) -> str:
    return f"line {int(np.count_nonzero(data[:at] == 10)) + 1}"
