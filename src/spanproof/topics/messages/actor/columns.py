"""Attributes of chosen spans as columns: numbers, and texts as codes of one numbering."""

from __future__ import annotations

from functools import cached_property
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int32, Int64, Mask
from spanproof.table import Table, views
from spanproof.table.attribute_columns import parse_count

NONE: Final = -1


class Columns:
    """Of n spans, given by row. O(attributes) for each key that is asked for, once."""

    def __init__(self, table: Table, rows: Int64) -> None:
        position = np.full(len(table), NONE, np.int32)
        position[rows] = np.arange(rows.size, dtype=np.int32)
        owner = position[table.numbers("span_attributes", "parent_id")]
        self._mine = np.flatnonzero(owner >= 0)
        self._owner = owner[self._mine]
        keys, self._keys = table.codes("span_attributes", "key")
        self._key = keys[self._mine]
        self._column = table.span_attributes.column("int")
        codes, self._texts = table.codes("span_attributes", "str")
        self._codes = codes[self._mine]
        self._read: dict[tuple[str, type], npt.NDArray[Any]] = {}
        self.n = rows.size

    def codes(self, key: str) -> Int32:
        """int32[n]: number of the text, for `text`; −1 where there is none."""
        if (key, str) not in self._read:
            found = np.full(self.n, NONE, np.int32)
            chosen = views.find_text(self._key, self._keys, key)
            found[self._owner[chosen]] = self._codes[chosen]
            self._read[key, str] = found
        return self._read[key, str]

    def text(self, code: int) -> str:
        """The text of a code; "" for none."""
        return "" if code < 0 else str(self._texts[code].as_py())

    def code_of(self, text: str) -> int:
        """The code of a text; one that nothing has where the text is nowhere."""
        code = views.code_of(self._texts, text)
        return code if code >= 0 else NONE - 1

    def numbers(self, key: str) -> Int64:
        """int64[n]: the integer, or the one that a text of digits tells (Zipkin); else −1."""
        if (key, int) not in self._read:
            found = np.full(self.n, NONE, np.int64)
            chosen = views.find_text(self._key, self._keys, key)
            owner, (known, numbers) = self._owner[chosen], self._numbers
            known = known[chosen]
            found[owner[known]] = numbers[chosen[known]]
            told, place = np.unique(self._codes[chosen[~known]], return_inverse=True)
            spelt = np.array([parse_count(self.text(code)) for code in told.tolist()], np.int64)
            found[owner[~known]] = spelt[place]
            self._read[key, int] = found
        return self._read[key, int]

    @cached_property
    def _numbers(self) -> tuple[Mask, Int64]:
        """Of each attribute: whether it is an integer, and which."""
        return views.valid(self._column)[self._mine], views.values(self._column)[self._mine]
