"""Values of many spans as two columns, whatever types they were written as.

Decides which values are equal. A store answers with the text "1" where a client wrote the number
1: unless a history is `exact`, a text that spells an integer is that integer, and where texts are
put together (a map's `append`) every number is its text. Refuses to know where values come from.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Hashable, Sequence
from typing import Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Bytes, Int32, Int64, Mask
from spanproof.execution.numbering import distinct
from spanproof.history.building import Coder
from spanproof.history.operations import FALSE, NIL, NOTHING, TRUE

ABSENT, NULL, NO, YES, INTEGER, OTHER = range(6)
EXACT, NUMBERS, TEXTS = "exact", "numbers", "texts"
_INTEGER: Final = re.compile(r"0|-?[1-9][0-9]{0,17}", re.ASCII)


class Cells(NamedTuple):
    """One value a span.

    kind    uint8[n]  ABSENT, NULL, NO, YES; of INTEGER and OTHER `number` tells more
    number  int64[n]  the integer, or the place among the other values of the `Pool`
    """

    kind: Bytes
    number: Int64

    @classmethod
    def nothing(cls, n: int) -> Cells:
        """n times no value."""
        return cls(np.zeros(n, np.uint8), np.zeros(n, np.int64))

    @property
    def there(self) -> Mask:
        """bool[n]: where there is a value, be it null."""
        return self.kind != ABSENT

    def put(self, rows: npt.NDArray[Any], cells: Cells) -> None:
        """Values of those rows, written over what is there."""
        self.kind[rows], self.number[rows] = cells

    def at(self, rows: npt.NDArray[Any]) -> Cells:
        """The values of these rows."""
        return Cells(self.kind[rows], self.number[rows])

    def or_else(self, other: Callable[[], Cells]) -> Cells:
        """These, and where there is none the other's."""
        if (there := self.there).all():
            return self
        second = other()
        if not there.any():
            return second
        return Cells(
            np.where(there, self.kind, second.kind), np.where(there, self.number, second.number)
        )

    def followed_by(self, more: Cells) -> Cells:
        """These, then the others."""
        return Cells(
            np.concatenate([self.kind, more.kind]), np.concatenate([self.number, more.number])
        )


class Pool:
    """Every value that is no integer, each once; and how values are read."""

    def __init__(self, how: str = NUMBERS) -> None:
        self.how = how
        self._coder = Coder()

    @property
    def others(self) -> list[Hashable]:
        """The values by their number."""
        return self._coder.values

    def cells(self, values: Sequence[Any]) -> Cells:
        """Python values as cells; `...` is none. O(values), for few or distinct ones."""
        if self.how != NUMBERS and all(type(value) is str for value in values):
            numbers = np.array(self._coder.codes(values), np.int64)
            return Cells(np.full(numbers.size, OTHER, np.uint8), numbers)
        found = Cells.nothing(len(values))
        for i, value in enumerate(values):
            if value is not ...:
                found.kind[i], found.number[i] = self._cell(value)
        return found

    def integers(self, numbers: Int64) -> Cells:
        """Integers as cells."""
        if self.how != TEXTS:
            return Cells(np.full(numbers.size, INTEGER, np.uint8), numbers.astype(np.int64))
        known, place = distinct(numbers)
        return self.cells(list(map(str, known.tolist()))).at(place)

    def _cell(self, value: Any) -> tuple[int, int]:
        if value is None:
            return NULL, 0
        if isinstance(value, bool):
            return (YES if value else NO), 0
        if self.how == NUMBERS:
            value = _number(value)
        elif self.how == TEXTS and isinstance(value, int | float):
            value = str(value)
        if type(value) is int and -(2**63) <= value < 2**63:
            return INTEGER, value
        return OTHER, self._coder.code(value)

    def distinct(self, cells: Cells) -> tuple[Int32, list[Any]]:
        """(place of each among the different values, −1 for none; those values). O(n log n)."""
        codes, values = np.full(cells.kind.size, -1, np.int32), list[Any]()
        met = np.bincount(cells.kind, minlength=OTHER + 1)
        for kind, value in ((NULL, None), (NO, False), (YES, True)):
            if met[kind]:
                codes[cells.kind == kind] = len(values)
                values.append(value)
        for kind in (kind for kind in (INTEGER, OTHER) if met[kind]):
            rows = np.flatnonzero(cells.kind == kind)
            numbers, place = distinct(cells.number[rows])
            codes[rows] = place + len(values)
            told = numbers.tolist()
            values += told if kind == INTEGER else [self.others[number] for number in told]
        return codes, values

    def coded(self, *columns: Cells) -> tuple[list[Int32], npt.NDArray[Any]]:
        """The columns as a history has them, and its `values`. O(n log n)."""
        kind = np.concatenate([cells.kind for cells in columns])
        number = np.concatenate([cells.number for cells in columns])
        codes = np.array([NOTHING, NIL, FALSE, TRUE, 0, 0], np.int32)[kind]
        integers, others = np.zeros((2, 0), np.int64)
        if (mine := np.flatnonzero(kind == INTEGER)).size:
            integers, codes[mine] = distinct(number[mine])
        if (mine := np.flatnonzero(kind == OTHER)).size:
            others, place = distinct(number[mine])
            codes[mine] = place + integers.size
        found = np.split(codes, np.cumsum([cells.kind.size for cells in columns])[:-1])
        if not others.size:
            return found, integers
        values = np.empty(integers.size + others.size, object)
        values[: integers.size] = integers.tolist()
        for i, number in enumerate(others.tolist(), integers.size):
            values[i] = self.others[number]
        return found, values


def _number(value: Any) -> Any:
    """What a text or a float spells, if that is an integer; lists are read through."""
    if isinstance(value, str):
        return int(value) if _INTEGER.fullmatch(value) else value
    if isinstance(value, float) and value.is_integer() and abs(value) < 2**53:
        return int(value)
    return [_number(each) for each in value] if isinstance(value, list | tuple) else value
