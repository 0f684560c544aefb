"""Exact quantiles of groups of amounts that lie in many parts, in bounded memory.

A small group is brought together and sorted. A large one is split into *cells* by the leading bits
of its amounts, until the cell that holds a wanted rank is small or has only one value (radix
selection). Only histograms and answers are collected.
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from functools import partial
from operator import or_
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.recording.steps import Columns, Scattered, Sent, Steps, reduce_groups, regroup
from spanproof.table.hashes import hash_columns

CELL_MAX: Final = 250_000  # amounts that are brought together
_DIGIT_BITS: Final = 10
_N_DIGITS: Final = 1 << _DIGIT_BITS


class _Place(NamedTuple):
    """Where a quantile is: at this rank, from 0, among the amounts of a cell."""

    cell: int
    rank: int
    size: int
    known_bits: int = 0


class _Split(NamedTuple):
    """Some cells, ascending, and the position of the digit that splits them."""

    cells: Int64
    shift: int

    def digits(self, amounts: Int64) -> Int64:
        return (amounts >> self.shift) & (_N_DIGITS - 1)


def send_amounts(group: Int64, amount: Int64, value: object = None) -> Sent:
    """The rows for `find_quantiles`, spread evenly. Groups are hashes; no amount is negative."""
    return Sent(hash_columns(np.arange(amount.size)), {"cell": group, "amount": amount}, value)


def find_quantiles(
    rows: Scattered, sizes: Mapping[int, int], largest: int, shares: Sequence[float]
) -> Steps[dict[int, tuple[int, ...]]]:
    """Group → for each share, the smallest of its amounts that is not below that share of them.

    `sizes` counts the rows of each wanted group, and no amount exceeds `largest`.
    """
    places = {
        group: [_Place(group, _find_rank(share, n), n) for share in shares]
        for group, n in sizes.items()
        if n
    }
    split = _Split(np.zeros(0, np.int64), largest.bit_length())
    while split.shift and (large := _list_cells(places, large=True)).size:
        finer = _Split(large, max(split.shift - _DIGIT_BITS, 0))
        wanted = np.sort(np.concatenate([large, _list_cells(places, large=False)]))
        rows, counts = yield from regroup(rows, partial(_count, split, wanted, finer), np.add)
        split = finer
        places = {g: [_descend(p, split, counts) for p in some] for g, some in places.items()}
    ranks: dict[int, list[int]] = {}
    for place in (p for some in places.values() for p in some if p.size <= CELL_MAX):
        ranks.setdefault(place.cell, []).append(place.rank)
    small = _list_cells(places, large=False)
    rows, _ = yield from regroup(rows, partial(_bring_together, split, small))
    found = yield from reduce_groups(rows, partial(_select, ranks), or_)
    return {
        group: tuple(found.get((p.cell, p.rank), p.known_bits) for p in some)
        for group, some in places.items()
    }


def _find_rank(share: float, size: int) -> int:
    return math.ceil(share * size) - 1


def _list_cells(places: Mapping[int, Sequence[_Place]], *, large: bool) -> Int64:
    cells = {p.cell for some in places.values() for p in some if (p.size > CELL_MAX) == large}
    return np.array(sorted(cells), np.int64)


def _descend(place: _Place, split: _Split, counts: Int64) -> _Place:
    """The same place, in a cell that the split made."""
    if place.size <= CELL_MAX:
        return place
    sizes = counts[np.searchsorted(split.cells, place.cell)]
    digit = int(np.searchsorted(np.cumsum(sizes), place.rank, side="right"))
    return _Place(
        int(hash_columns(np.array([place.cell]), np.array([digit]))[0]),
        place.rank - int(sizes[:digit].sum()),
        int(sizes[digit]),
        place.known_bits | digit << split.shift,
    )


def _look_up(cells: Int64, cell: Int64) -> tuple[Int64, Mask]:
    """(the index of each `cell` among the ascending `cells`; whether it is there)."""
    at = np.searchsorted(cells, cell)
    return at, np.append(cells, -1)[at] == cell


def _narrow(split: _Split, wanted: Int64, rows: Columns) -> tuple[Int64, Int64]:
    """(cell, amount) of the rows that are in a wanted cell after the split."""
    cell, amount = rows["cell"], rows["amount"]
    if split.cells.size:
        moves = _look_up(split.cells, cell)[1]
        cell = np.where(moves, hash_columns(cell, split.digits(amount)), cell)
    kept = _look_up(wanted, cell)[1]
    return cell[kept], amount[kept]


def _count(split: _Split, wanted: Int64, finer: _Split, rows: Columns) -> Sent:
    """The wanted rows, and a histogram of the next digit for each cell that is still large."""
    cell, amount = _narrow(split, wanted, rows)
    at, large = _look_up(finer.cells, cell)
    bins = at[large] * _N_DIGITS + finer.digits(amount[large])
    counts = np.bincount(bins, minlength=finer.cells.size * _N_DIGITS)
    return send_amounts(cell, amount, counts.reshape(-1, _N_DIGITS))


def _bring_together(split: _Split, wanted: Int64, rows: Columns) -> Sent:
    cell, amount = _narrow(split, wanted, rows)
    return Sent(cell, {"cell": cell, "amount": amount})


def _select(ranks: Mapping[int, Sequence[int]], rows: Columns) -> dict[tuple[int, int], int]:
    by = np.lexsort((rows["amount"], rows["cell"]))
    cell, amount = rows["cell"][by], rows["amount"][by]
    first = np.flatnonzero(np.diff(cell, prepend=-1))
    return {
        (each, rank): int(amount[at + rank])
        for each, at in zip(cell[first].tolist(), first.tolist(), strict=True)
        for rank in ranks[each]
    }
