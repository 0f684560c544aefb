"""A text for each row, as codes into a dictionary; work on texts is done once per distinct one."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from enum import IntEnum
from typing import Final, NamedTuple

import numpy as np
import pyarrow as pa

from spanproof.arrays import Bytes, Int32, Integers, Mask, Numbers
from spanproof.table import views
from spanproof.table.indexing import mask_of, rows_where, take
from spanproof.table.interning import Interner

MASK: Final = "\x1a"
"""Stands in a template where an id or a literal was."""
_FEW: Final = 1000  # texts that are faster decoded one by one than through Arrow's `take`
_ROWS_AT_ONCE: Final = 1 << 14
_NO_CODE: Final = np.int32(-1).tobytes()


class Style(IntEnum):
    """What a template keeps; kernels/templates.py defines each."""

    NAME = 0
    STATEMENT = 1  # to show
    SHAPE = 2  # of a statement, to compare
    URL = 3
    PATH = 4
    URL_SHAPE = 5  # to compare


def no_codes(n: int) -> Int32:
    """The codes of n rows without a text, in no memory."""
    return np.ndarray(n, np.int32, _NO_CODE, 0, (0,))  # `np.broadcast_to` takes far longer


class Texts(NamedTuple):
    """Equal texts have equal codes; a row without a text has −1."""

    codes: Int32
    dictionary: pa.StringArray

    @property
    def is_absent(self) -> bool:
        """Whether it is made of `no_codes`; then nothing needs a pass over the rows."""
        return self.codes.strides == (0,) and self.codes.size > 1

    @property
    def _is_empty(self) -> bool:
        """Whether it is plain, without a pass over the rows, that none has a text."""
        codes = self.codes
        return not codes.size or ((codes.size == 1 or codes.strides == (0,)) and codes[0] < 0)

    @property
    def present(self) -> Mask:
        return np.zeros(self.codes.size, np.bool_) if self.is_absent else self.codes >= 0

    def at(self, row: int) -> str:
        """The text of one row, or ""."""
        code = int(self.codes[row])
        return self.dictionary[code].as_py() if code >= 0 else ""

    def take(self, rows: Integers | list[int]) -> Texts:
        """Those of these rows, in their order."""
        codes = no_codes(len(rows)) if self.is_absent else take(self.codes, rows)
        return Texts(codes, self.dictionary)

    def otherwise(self, other: Texts) -> Texts:
        """With the other's text where there is none. Both have the same dictionary."""
        if self.is_absent or other.is_absent:
            return other if self.is_absent else self
        return Texts(np.where(self.present, self.codes, other.codes), self.dictionary)

    def templates(self, style: Style) -> Texts:
        """Each text's template. O(rows + bytes of the distinct texts)."""
        if self._is_empty:
            return self
        from spanproof.kernels.templates import templates

        if not (used := self.used()).size:
            return self
        offsets, data = buffers_of(self.dictionary)
        written = np.empty(int((offsets[used + 1] - offsets[used]).sum()), np.uint8)
        ends = np.zeros(used.size + 1, np.int32)
        templates(data, offsets, used, int(style), written, ends[1:])
        interner = Interner(text=False)
        codes = interner.codes(written, ends[:-1], np.diff(ends))
        return Texts(self._spread(used, codes, -1), interner.dictionary())

    def template_at(self, row: int, style: Style) -> str:
        """The template of one row's text, or ""."""
        return self.take([row]).templates(style).at(0)

    def evaluate(self, function: Callable[[str], int]) -> Integers:
        """int64[n]: the function's number for each row's text; 0 where there is none."""
        used = self.used()
        return self._spread(used, np.array([*map(function, self._decode(used))], np.int64), 0)

    def matches(self, test: Callable[[str], object]) -> Mask:
        """bool[n]: rows with a text for which the test's result is true."""
        if self._is_empty:
            return np.zeros(self.codes.size, np.bool_)
        used = self.used()
        passed = np.array([bool(test(text)) for text in self._decode(used)], np.bool_)
        return self._spread(used, passed, False)

    def may_contain(self, words: Sequence[bytes]) -> Mask:
        """bool[n]: true at least where the text has one of these words, in any case of ASCII.

        No text is decoded, so this is much faster than `matches`.
        """
        used = self.used()
        found = np.zeros(used.size, np.bool_)
        if used.size:
            offsets, data = buffers_of(views.taken(self.dictionary, used))
            text = data[: offsets[-1]].tobytes().lower()
            for word in filter(text.__contains__, words):
                places = [match.start() for match in re.finditer(re.escape(word), text)]
                found[np.searchsorted(offsets, places, "right") - 1] = True
        return self._spread(used, found, False)

    def only(self, chosen: Mask) -> Texts:
        """The texts of the chosen rows; a column without any costs no memory."""
        if self.is_absent or not (chosen & self.present).any():
            return Texts(no_codes(chosen.size), self.dictionary)
        return Texts(np.where(chosen, self.codes, np.int32(-1)), self.dictionary)

    def to_list(self) -> list[str]:
        """A string for each row, "" for none; equal ones are one object."""
        if self.is_absent:
            return [""] * self.codes.size
        used = self.used()
        strings = [*self._decode(used), ""]
        number = self._spread(used, np.arange(used.size, dtype=np.int32), -1)
        return [strings[nth] for nth in number.tolist()]

    def used(self) -> Int32:
        """The codes that occur, ascending."""
        if self.is_absent or self.codes.size <= 1:
            return self.codes[:1][self.codes[:1] >= 0]
        return rows_where(mask_of(self.codes, len(self.dictionary) + 1)[:-1])

    def _spread(self, used: Int32, values: Numbers, missing: int) -> Numbers:
        """By row: the value of its code, given those of the used codes."""
        if not used.size or (self.codes.size > _FEW and (values == missing).all()):
            return np.full(self.codes.size, missing, values.dtype)
        if self.codes.size == 1:
            return values
        by_code = np.full(len(self.dictionary) + 1, missing, values.dtype)
        by_code[used] = values
        return take(by_code, self.codes)

    def _decode(self, codes: Int32) -> list[str]:
        if codes.size > _FEW:
            return views.taken(self.dictionary, codes).to_pylist()
        return [self.dictionary[code].as_py() for code in codes.tolist()]


def encode_texts(strings: Sequence[str]) -> Texts:
    """A row for each string; "" is none."""
    codes = {"": -1}
    numbers = [codes.setdefault(text, len(codes) - 1) for text in strings]
    return Texts(np.array(numbers, np.int32), views.strings(list(codes)[1:]))


def list_distinct(columns: Sequence[Texts]) -> tuple[Int32, list[tuple[str, ...]]]:
    """(by row, a number that is equal where all columns are; the texts of each number)."""
    n = columns[0].codes.size
    number = np.zeros(n, np.int32)
    if n > 1 and (used := [column.codes for column in columns if not column.is_absent]):
        interner = Interner(text=False)
        for at in range(0, n, _ROWS_AT_ONCE):
            part = np.stack([codes[at : at + _ROWS_AT_ONCE] for codes in used], axis=1)
            sizes = np.full(len(part), part[0].nbytes, np.int32)
            starts = np.arange(0, part.nbytes, part[0].nbytes, dtype=np.int32)
            number[at : at + len(part)] = interner.codes(part.view(np.uint8).ravel(), starts, sizes)
    example = np.zeros(number.max(initial=-1) + 1, np.int32)
    example[number] = np.arange(n, dtype=np.int32)
    return number, [*zip(*(column.take(example).to_list() for column in columns), strict=True)]


def combine_texts(write: Callable[..., str], *columns: Texts) -> Texts:
    """For each row, `write` of its text in each column. It is called once for equal rows."""
    if not columns[0].codes.size:
        return encode_texts(())
    number, distinct = list_distinct(columns)
    return encode_texts([write(*texts) for texts in distinct]).take(number)


def buffers_of(texts: pa.StringArray) -> tuple[Int32, Bytes]:
    """(where each text begins, and where the last ends; their bytes)."""
    _valid, offsets, data = texts.buffers()
    window = slice(texts.offset, texts.offset + len(texts) + 1)
    return np.frombuffer(offsets, np.int32)[window], np.frombuffer(data or b"", np.uint8)
