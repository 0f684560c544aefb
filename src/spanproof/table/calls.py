"""What the attributes of spans say of remote calls, as columns: method, URL, statement, status.

Old and new attribute names count alike, and so do a number and its digits as text. Each column
costs one pass over the attributes when it is first asked for, and none if no span has its keys.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property
from typing import Final

import numpy as np
import numpy.typing as npt
import pyarrow as pa

from spanproof.arrays import Int32, Int64, Integers, Mask, Numbers
from spanproof.table.interning import Interner
from spanproof.table.table import Table
from spanproof.table.texts import MASK, Style, Texts, buffers_of, no_codes
from spanproof.vocabulary import calls as names
from spanproof.vocabulary.otlp import StatusCode, ValueType

SERVER_ERROR: Final = 500
WEBSOCKET: Final = 101
_DIGITS_MAX: Final = 18  # of a text that is read as a number: always an int64
_INT64_WIDTH: Final = 20  # characters, with a sign


class CallAttributes:
    """Columns by row of `table.spans`. All `Texts` share one dictionary, but for the names."""

    def __init__(self, table: Table) -> None:
        self.table, self._texts = table, dict[tuple[str, ...], Texts]()

    def texts(self, keys: tuple[str, ...]) -> Texts:
        """Of each span, the text under the first of these keys that it has; "" is none."""
        if keys not in self._texts:
            codes = self._codes(self._places(keys)) if self._ranks(keys).any() else self._none
            self._texts[keys] = Texts(codes, self._strings.dictionary)
        return self._texts[keys]

    def has(self, keys: tuple[str, ...]) -> Mask:
        """bool[n]: spans with one of these attributes, whatever its value."""
        return self._places(keys) >= 0

    def has_prefix(self, prefixes: tuple[str, ...]) -> Mask:
        """bool[n]: spans with an attribute whose key begins with one of these."""
        ranks = np.array([key.startswith(prefixes) for key in self._keys], np.uint8)
        return self._find(ranks) >= 0

    def identifiers(self, keys: tuple[str, ...], rows: Integers) -> Texts:
        """For these rows: the text under the first of these keys, or the digits of its integer."""
        if not rows.size:
            return Texts(no_codes(0), self._strings.dictionary)
        places = self._places(keys)[rows]
        texts = Texts(self._codes(places), self._strings.dictionary)
        numbers, is_number = self._integers(places)
        if not is_number.any():
            return texts
        interner, known = Interner(text=False), np.full(len(texts.dictionary) + 1, -1, np.int32)
        if (used := texts.used()).size:
            ends, data = buffers_of(texts.dictionary)
            known[used] = interner.codes(data, ends[used], ends[used + 1] - ends[used])
        digits = numbers[is_number].astype(f"S{_INT64_WIDTH}").view(np.uint8)
        at = np.arange(0, digits.size, _INT64_WIDTH, dtype=np.int32)
        codes = known[texts.codes]
        codes[is_number] = interner.codes(
            digits, at, np.add.reduceat(digits > 0, at, dtype=np.int32)
        )
        return Texts(codes, interner.dictionary())

    def counts(self, keys: tuple[str, ...]) -> Int64:
        """int64[n]: the whole number under the first of these keys; negative for none."""
        places = self._places(keys)
        rows = np.flatnonzero(places >= 0)
        numbers, is_number = self._integers(places[rows])
        if not is_number.all():
            texts = Texts(self._codes(places[rows]), self._strings.dictionary)
            parsed = texts.evaluate(lambda text: _number(text) + 1) - 1
            numbers = np.where(is_number, numbers, parsed)
            is_double = self._types[places[rows]] == ValueType.DOUBLE
            column = self.table.span_attributes.column("double")
            doubles = _raw(column, np.float64)[places[rows[is_double]]]
            numbers[is_double] = np.where((doubles >= 0) & (doubles < 10**_DIGITS_MAX), doubles, -1)
        found = np.full(len(self.table), -1, np.int64)
        found[rows] = numbers
        return found

    @cached_property
    def name(self) -> Texts:
        return Texts(*self.table.codes("spans", "name"))

    @property
    def method(self) -> Texts:
        return self.texts(names.METHOD)

    @property
    def url(self) -> Texts:
        return self.texts(names.URL)

    @property
    def path(self) -> Texts:
        """As a server records it; it may include the query."""
        return self.texts(names.PATH)

    @property
    def route(self) -> Texts:
        return self.texts(names.ROUTE)

    @property
    def statement(self) -> Texts:
        return self.texts(names.STATEMENT)

    @property
    def peer(self) -> Texts:
        return self.texts(names.PEER)

    @property
    def rpc_service(self) -> Texts:
        return self.texts(names.RPC_SERVICE)

    @property
    def rpc_method(self) -> Texts:
        return self.texts(names.RPC_METHOD)

    @cached_property
    def http_status(self) -> npt.NDArray[np.int16]:
        """int16[n]: from 100 to 599, or 0."""
        numbers = self.counts(names.HTTP_STATUS)
        return np.where((numbers >= 100) & (numbers < 600), numbers, 0).astype(np.int16)

    @cached_property
    def failed(self) -> Mask:
        """bool[n]: status ERROR, or an HTTP status of 500 or more."""
        marked = self.table.numbers("spans", "status_code") == StatusCode.ERROR
        return np.asarray(marked | (self.http_status >= SERVER_ERROR))

    @cached_property
    def own(self) -> Mask:
        """bool[n]: spans of spanproof's runtime and machines, which have checks of their own."""
        return self.has_prefix(names.OWN_SPANS)

    def describe(self, row: int) -> str:
        """What one call asks for, without ids and literals: its statement, URL, method or name."""
        if self.statement.codes[row] >= 0:
            statement = self.statement.template_at(row, Style.STATEMENT)
            return " ".join(statement.replace(f"${MASK}", MASK).replace(MASK, "?").split())
        if self.rpc_method.codes[row] >= 0:
            return "/".join(filter(None, (self.rpc_service.at(row), self.rpc_method.at(row))))
        url = self.url.template_at(row, Style.URL) or self.path.template_at(row, Style.URL)
        if not url or self.method.codes[row] < 0:
            return self.name.at(row)
        host = self.peer.at(row) if url.startswith("/") else ""
        return f"{self.method.at(row)} {host}{url.replace(MASK, '{id}')}"

    @cached_property
    def _keys(self) -> list[str]:
        return self.table.codes("span_attributes", "key")[1].to_pylist()

    @cached_property
    def _types(self) -> Integers:
        return self.table.numbers("span_attributes", "type")

    @cached_property
    def _strings(self) -> Texts:
        """By row of the attributes; the code of a value that is no text means nothing."""
        column = self.table.span_attributes.column("str")
        return Texts(_raw(column.indices, np.int32), column.dictionary)

    @cached_property
    def _none(self) -> Int32:
        return no_codes(len(self.table))

    def _ranks(self, keys: Sequence[str]) -> npt.NDArray[np.uint8]:
        rank = {key: len(keys) - nth for nth, key in enumerate(keys)}
        return np.array([rank.get(key, 0) for key in self._keys], np.uint8)

    def _places(self, keys: Sequence[str]) -> Int32:
        """int32[n]: each span's row among the attributes, or −1."""
        return self._find(self._ranks(keys))

    def _find(self, ranks: npt.NDArray[np.uint8]) -> Int32:
        from spanproof.kernels.attributes import find_attribute

        if not ranks.any():
            return self._none
        places = np.full(len(self.table), -1, np.int32)
        owner = self.table.numbers("span_attributes", "parent_id")
        find_attribute(owner, self.table.codes("span_attributes", "key")[0], ranks, places)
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
        values = _raw(self.table.span_attributes.column("int"), np.int64)
        numbers[is_number] = values[places[is_number]]
        return numbers, is_number


def _raw(array: pa.Array, dtype: type[np.generic]) -> Numbers:
    """An array's values without a copy; where it is null they mean nothing."""
    return np.frombuffer(array.buffers()[1] or b"", dtype)[array.offset :][: len(array)]


def _number(text: str) -> int:
    """The number that a text spells, or −1."""
    return int(text) if text.isascii() and text.isdigit() and len(text) <= _DIGITS_MAX else -1
