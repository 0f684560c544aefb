"""With what something was asked, and what was answered, function by function.

Decides what a value means to a function: of a `cas` two are given, a flag may be written as 1, and
an answer that is not there is nil only where the mapping says so.
"""

from __future__ import annotations

from typing import Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Integers
from spanproof.history.recorded.cells import EXACT, INTEGER, NO, NULL, NUMBERS, TEXTS, Cells, Pool
from spanproof.history.recorded.mapping import NULL as NIL
from spanproof.history.recorded.mapping import Mapping, Source
from spanproof.history.recorded.places import Places
from spanproof.history.recorded.selection import returns
from spanproof.vocabulary.consistency import OBJECTS

OBSERVING: Final = frozenset({"r", "read", "get", "peek", "contains", "peek_front", "peek_back"})
BARE: Final = frozenset(
    {
        *(OBSERVING - {"contains"}),
        *("delete", "deq", "pop", "poll", "pop_front", "pop_back"),
        *("acquire", "release", "try_acquire"),
    }
)
"""Functions of our objects that take no argument."""

_CAS: Final = "cas"
_FLAGS: Final = {"true": True, "false": False, "ok": True, "1": True, "0": False}


class Values(NamedTuple):
    """Of each span: the argument (of a `cas` what it expects), what a `cas` writes, the answer."""

    arg: Cells
    new: Cells
    ret: Cells

    def at(self, rows: npt.NDArray[Any]) -> Values:
        """Those of these spans."""
        return Values(*(cells.at(rows) for cells in self))


def pool_of(mapping: Mapping) -> Pool:
    """How values are read: of a map that puts texts together, all are texts."""
    return Pool(EXACT if mapping.exact else TEXTS if mapping.object == "kv" else NUMBERS)


def values(
    places: Places,
    mapping: Mapping,
    pool: Pool,
    functions: tuple[str, ...],
    f: Integers,
) -> Values:
    """The values of all spans. A sort of each place's values."""
    found = Values(*(Cells.nothing(len(places)) for _ in range(3)))
    read: dict[Source, Cells] = {}

    def at(place: Source, rows: npt.NDArray[Any]) -> Cells:
        if place not in read:
            read[place] = places.cells(place, pool)
        return read[place].at(rows)

    for number, name in enumerate(functions):
        rows = np.flatnonzero(f == number)
        plain = name in BARE and mapping.object in OBJECTS
        sources = mapping.arg.get(name, () if plain else mapping.arg.get("", ()))
        parts = [at(place, rows) for place in sources]
        if name == _CAS and len(parts) == 1:
            parts = _pair(parts[0], pool)
        if name == _CAS and len(parts) == 2:
            found.arg.put(rows, parts[0])
            found.new.put(rows, parts[1])
        elif parts:
            found.arg.put(rows, parts[0] if len(parts) == 1 else _tuple(parts, pool))
        place = mapping.ret.get(name, mapping.ret.get("", ()))
        what = returns(mapping.object, name)
        if not what or not rows.size:
            continue
        answer = at(place, rows) if place else Cells.nothing(rows.size)
        if what == "flag":
            answer = _flags(answer, pool)
        elif mapping.missing == NIL:
            answer.kind[~answer.there] = NULL
        found.ret.put(rows, answer)
    return found


def _pair(cells: Cells, pool: Pool) -> list[Cells]:
    """What is expected and what is written, from values that are lists of two."""
    codes, told = pool.distinct(cells)
    pairs = [
        value if isinstance(value, tuple) and len(value) == 2 else (..., ...) for value in told
    ]
    return [pool.cells([*(pair[i] for pair in pairs), ...]).at(codes) for i in (0, 1)]


def _tuple(parts: list[Cells], pool: Pool) -> Cells:
    """Several values as one; none where one is missing."""
    columns = [pool.distinct(part) for part in parts]
    codes = np.stack([codes for codes, _values in columns], axis=1)
    known, place = np.unique(codes, axis=0, return_inverse=True)
    told = [
        ...
        if min(row) < 0
        else [told[code] for code, (_codes, told) in zip(row, columns, strict=True)]
        for row in known.tolist()
    ]
    return pool.cells(told).at(place.reshape(-1))


def _flags(cells: Cells, pool: Pool) -> Cells:
    """Yes or no, however it was written; nil is no, anything else says nothing."""
    if (cells.kind == INTEGER).any() or (cells.kind > INTEGER).any():
        codes, told = pool.distinct(cells)
        flags = [
            value
            if value is None or isinstance(value, bool)
            else _FLAGS.get(str(value).lower(), ...)
            for value in told
        ]
        cells = pool.cells([*flags, ...]).at(codes)
    cells.kind[cells.kind == NULL] = NO
    return cells
