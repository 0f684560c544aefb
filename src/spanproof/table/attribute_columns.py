"""Attributes as columns, each read under several keys.

A number and its digits as text count alike. Each column costs one pass over the attributes when it
is first asked for, and none if no record has its keys.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import cached_property
from typing import Final, Literal

import numpy as np
import numpy.typing as npt
import pyarrow as pa

from spanproof.arrays import Int32, Int64, Integers, Mask, Numbers, distinct
from spanproof.table import views
from spanproof.table.batches import Batches
from spanproof.table.grouping import mask_of
from spanproof.table.hashes import hash_columns, hash_texts
from spanproof.table.interning import Interner
from spanproof.table.texts import Texts, buffers_of, combine_texts, encode_texts, no_codes
from spanproof.vocabulary.otlp import ValueType

_DIGITS_MAX: Final = 18  # of a text that is read as a number: always an int64
_INT64_WIDTH: Final = 20  # characters, with a sign


class AttributeColumns:
    """Columns by row of the spans, events or log records. Those of `texts` share a dictionary."""

    def __init__(self, table: Batches, owner: Literal["span", "event", "log"]) -> None:
        self._table, self._name = table, f"{owner}_attributes"
        self._batch, self._n = getattr(table, self._name), getattr(table, f"{owner}s").num_rows
        self._texts: dict[tuple[str, ...], Texts] = {}

    def texts(self, keys: tuple[str, ...]) -> Texts:
        """Of each row, the text under the first of these keys that it has; "" is none."""
        if keys not in self._texts:
            present = tuple(filter(self._key_set.__contains__, keys))
            if present not in self._texts:  # other keys may stand for the same column
                self._texts[present] = Texts(self._read_texts(present), self._strings.dictionary)
            self._texts[keys] = self._texts[present]
        return self._texts[keys]

    def _read_texts(self, keys: tuple[str, ...]) -> Int32:
        if not keys:
            return self._none
        codes = self._codes(places := self._places(keys))
        if keys[1:] and (is_empty := (codes < 0) & (places >= 0)).any():
            return np.where(is_empty, self._read_texts(keys[1:]), codes)
        return codes

    def has(self, keys: tuple[str, ...]) -> Mask:
        """bool[n]: rows with one of these attributes, whatever its value."""
        return self._places(keys) >= 0 if self._has_any(keys) else np.zeros(self._n, np.bool_)

    def are_true(self, keys: tuple[str, ...]) -> Mask:
        """bool[n]: rows with true, or the text "true", under the first of these keys."""
        found = self.texts(keys).matches("true".__eq__)
        if self._has_any(keys):
            places, values = self._places(keys), views.values(self._batch.column("bool"), False)
            found |= (places >= 0) & values[places]
        return found

    def has_prefix(self, prefixes: tuple[str, ...]) -> Mask:
        """bool[n]: rows with an attribute whose key begins with one of these."""
        ranks = np.array([key.startswith(prefixes) for key in self._keys], np.uint8)
        return self._find(ranks) >= 0 if ranks.any() else np.zeros(self._n, np.bool_)

    def find_keys(self, test: Callable[[str], object]) -> tuple[str, ...]:
        """The keys that occur and pass the test, in alphabetical order."""
        return tuple(sorted(filter(test, self._keys)))

    def hash_values(self, keys: tuple[str, ...], rows: Integers) -> Int64:
        """For these rows: a hash of all values under these keys, or −1 without any.

        It is equal for equal values of any type, but only within this table.
        """
        hashes = np.full(rows.size, -1, np.int64)
        if not keys or not rows.size:
            return hashes
        owner, key = (
            self._table.numbers(self._name, "parent_id"),
            self._table.codes(self._name, "key")[0],
        )
        own = np.flatnonzero((self._ranks(keys) > 0)[key] & mask_of(rows, self._n)[owner])
        batch, parts = views.taken(self._batch, own), [key[own], self._types[own]]
        parts += (views.values(batch.column("str").indices), views.values(batch.column("int")))
        parts += (views.values(batch.column("double")).view(np.int64),)
        parts += (views.values(batch.column("bool"), False).astype(np.int8),)
        for column in map(batch.column, ("bytes", "ser")):
            if column.null_count < len(column):
                parts.append(hash_texts(value or b"" for value in column.to_pylist()))
        sums = np.zeros(self._n, np.int64)
        np.add.at(sums, owner[own], hash_columns(*parts))
        return np.where(mask_of(owner[own], self._n)[rows], hash_columns(sums[rows]), hashes)

    def identifiers(self, keys: tuple[str, ...], rows: Integers) -> Texts:
        """For these rows: the text under the first of these keys, or the digits of its integer."""
        if not rows.size:
            return Texts(no_codes(0), self._strings.dictionary)
        if not self._has_any(keys):
            return Texts(np.full(rows.size, -1, np.int32), self._strings.dictionary)
        places = self._places(keys)[rows]
        texts = Texts(self._codes(places), self._strings.dictionary)
        numbers, is_number = self._integers(places)
        if not is_number.any():
            return texts
        interner, known = Interner(text=False), np.full(len(texts.dictionary) + 1, -1, np.int32)
        if (used := texts.used()).size:
            ends, data = buffers_of(texts.dictionary)
            known[used] = interner.codes(data, ends[used], ends[used + 1] - ends[used])
        values = distinct(numbers := numbers[is_number])  # ports and statuses have very few
        digits = values.astype(f"S{_INT64_WIDTH}").view(np.uint8)
        at = np.arange(0, digits.size, _INT64_WIDTH, dtype=np.int32)
        codes = known[texts.codes]
        codes[is_number] = interner.codes(
            digits, at, np.add.reduceat(digits > 0, at, dtype=np.int32)
        )[np.searchsorted(values, numbers)]
        return Texts(codes, interner.dictionary())

    def counts(self, keys: tuple[str, ...]) -> Int64:
        """int64[n]: the whole number under the first of these keys; negative for none."""
        if not self._has_any(keys):
            return np.full(self._n, -1, np.int64)
        places = self._places(keys)
        rows = np.flatnonzero(places >= 0)
        numbers, is_number = self._integers(places[rows])
        if not is_number.all():
            texts = Texts(self._codes(places[rows]), self._strings.dictionary)
            parsed = texts.evaluate(lambda text: parse_count(text) + 1) - 1
            numbers = np.where(is_number, numbers, parsed)
            is_double = self._types[places[rows]] == ValueType.DOUBLE
            column = self._batch.column("double")
            doubles = _raw(column, np.float64)[places[rows[is_double]]]
            numbers[is_double] = np.where((doubles >= 0) & (doubles < 10**_DIGITS_MAX), doubles, -1)
        found = np.full(self._n, -1, np.int64)
        found[rows] = numbers
        return found

    def texts_or_lists(self, keys: tuple[str, ...]) -> Texts:
        """As `texts`, in a dictionary of its own if some values are lists: those are joined."""
        texts = self.texts(keys)
        if self._batch.column("ser").null_count == self._batch.num_rows:
            return texts
        places = self._places(keys)
        rows = np.flatnonzero((places >= 0) & ~texts.present)
        encoded = views.taken(self._batch.column("ser"), places[rows]).to_pylist()
        if not any(encoded):
            return texts
        joined = {wire: _join_list(wire) for wire in set(encoded)}
        lists, codes = encode_texts([joined[wire] for wire in encoded]), self._none.copy()
        codes[rows] = lists.codes
        return combine_texts(max, texts, Texts(codes, lists.dictionary))

    @cached_property
    def _keys(self) -> list[str]:
        return self._table.codes(self._name, "key")[1].to_pylist()

    @cached_property
    def _key_set(self) -> frozenset[str]:
        return frozenset(self._keys)

    def _has_any(self, keys: Sequence[str]) -> bool:
        return not self._key_set.isdisjoint(keys)

    @cached_property
    def _types(self) -> Integers:
        return self._table.numbers(self._name, "type")

    @cached_property
    def _strings(self) -> Texts:
        """By row of the attributes; the code of a value that is no text means nothing."""
        column = self._batch.column("str")
        return Texts(_raw(column.indices, np.int32), column.dictionary)

    @cached_property
    def _none(self) -> Int32:
        return no_codes(self._n)

    def _ranks(self, keys: Sequence[str]) -> npt.NDArray[np.uint8]:
        rank = {key: min(len(keys) - nth, 255) for nth, key in enumerate(keys)}
        return np.array([rank.get(key, 0) for key in self._keys], np.uint8)

    def _places(self, keys: Sequence[str]) -> Int32:
        """int32[n]: each row's place among the attributes, or −1."""
        return self._find(self._ranks(keys)) if self._has_any(keys) else self._none

    def _find(self, ranks: npt.NDArray[np.uint8]) -> Int32:
        from spanproof.kernels.attributes import find_attribute

        if not ranks.any():
            return self._none
        places = np.full(self._n, -1, np.int32)
        owner = self._table.numbers(self._name, "parent_id")
        find_attribute(owner, self._table.codes(self._name, "key")[0], ranks, places)
        return places

    def _codes(self, places: Int32) -> Int32:
        from spanproof.kernels.attributes import text_codes

        codes, text = np.empty(places.size, np.int32), int(ValueType.STR)
        places = np.ascontiguousarray(places)
        text_codes(places, self._types, text, self._strings.codes, self._empty, codes)
        return codes

    @cached_property
    def _empty(self) -> int:
        """The code of "", or −1."""
        texts = self._strings.dictionary
        offsets = np.frombuffer(texts.buffers()[1] or b"", np.int32)[texts.offset :]
        empty = np.flatnonzero(np.diff(offsets[: len(texts) + 1]) == 0)
        return int(empty[0]) if empty.size else -1

    def _integers(self, places: Int32) -> tuple[Int64, Mask]:
        numbers, is_number = np.zeros(places.size, np.int64), places >= 0
        is_number[is_number] = self._types[places[is_number]] == ValueType.INT
        values = _raw(self._batch.column("int"), np.int64)
        numbers[is_number] = values[places[is_number]]
        return numbers, is_number


def _raw(array: pa.Array, dtype: type[np.generic]) -> Numbers:
    """An array's values without a copy; where it is null they mean nothing."""
    return np.frombuffer(array.buffers()[1] or b"", dtype)[array.offset :][: len(array)]


def _join_list(wire: bytes | None) -> str:
    """The texts in an encoded list; "" for any other value."""
    from spanproof.table.values import python_value

    value = python_value(wire) if wire else None
    return ", ".join(one for one in value if isinstance(one, str)) if type(value) is list else ""


def parse_count(text: str) -> int:
    """The number that a text spells, or −1."""
    return int(text) if text.isascii() and text.isdigit() and len(text) <= _DIGITS_MAX else -1
