"""Which set of spans best explains an excess of bad ones? A scan statistic (Kulldorff 1997).

A span has a *level* of badness, and belongs to a *cell*, such as one operation in one instance. A
*hypothesis* is a set of cells: an operation, an instance, all links of an instance. The one with
the greatest likelihood ratio is taken if it is significant, its cells are removed, and the rest is
scanned again.

A cell is expected to have twice the odds of its baseline or of all baselines together, and a rate
of at least the level's floor. So a rare operation borrows the tail of the others, and a large
sample makes no small effect significant. The test is beta-binomial, and counts traces, not spans.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Float64, Int32, Integers, Mask
from spanproof.diagnosis.why.changes import BEFORE, DURING, SURPRISE_MIN, Split
from spanproof.diagnosis.why.statistics import beta_binomial_surprise, likelihood_ratio
from spanproof.table.grouping import mask_of, number_keys, rows_where

_HITS_MAX: Final = 12
_ROUNDS_MAX: Final = 100
_MARGIN: Final = 2.0  # how far the odds may rise by themselves
_CELL_STRENGTH: Final = 10  # spans at its place's rate that are added to a cell's baseline


class Level(NamedTuple):
    floor: float  # the least rate that is expected
    prior: float = 1.0  # bad spans that the expected rate is worth; less where places differ more
    baseline_min: int = 1  # spans that a place needs in the first period
    traces_min: int = 2  # that must be bad
    per_request: bool = False  # the floor is shared by all spans of a place in one request


class Hit(NamedTuple):
    """A significant hypothesis: the cells that have `key` in `families[family]`.

    `level` counts from 1, since a span of level 0 is not bad.
    """

    family: int
    key: int
    level: int
    surprise: float
    bad: Int32  # indexes into the scanned rows: those of the second period at that level or above
    members: Int32  # the same: all of the second period, and the baseline of their places


Accept = Callable[[Hit], bool]


class Cells:
    """The rows that are scanned, in cells by their place and further keys.

    number   aligned with `rows`: the span's cell
    example  by cell: the index in `rows` of one of its spans
    place    by cell: its place, numbered again from 0. The cells of a place share a baseline.
    """

    def __init__(self, rows: Int32, place: Integers, *keys: Integers) -> None:
        self.rows, self.number = rows, number_keys(place, *keys)
        self.example = np.zeros(int(self.number.max(initial=-1)) + 1, np.int32)
        self.example[self.number] = np.arange(rows.size, dtype=np.int32)
        self.place = number_keys(place[self.example])

    def __len__(self) -> int:
        return self.example.size


def scan_operations(
    split: Split,
    rows: Int32,
    level: Integers,
    levels: Sequence[Level],
    accept: Accept | None = None,
) -> Iterator[Hit]:
    """The hypotheses are an operation, that in one instance, an instance, and a service."""
    scene = split.scene
    cells = Cells(rows, scene.operation[rows], scene.instance[rows])
    first, each = rows[cells.example], np.arange(len(cells), dtype=np.int32)
    keys = (scene.operation[first], each, scene.instance[first], scene.service[first])
    return scan(split, cells, level, levels, [[family] for family in keys], accept)


def scan(
    split: Split,
    cells: Cells,
    level: Integers,
    levels: Sequence[Level],
    families: Sequence[Sequence[Integers]],
    accept: Accept | None = None,
) -> Iterator[Hit]:
    """The significant hypotheses that are accepted, the best first; of equal ones, the earlier.

    A family has one or more arrays of keys by cell. A cell belongs to the hypothesis of each key.
    """
    if not len(cells) or not level.any():
        return
    search, n_hits = _Search(split, cells, level, levels, families), 0
    for _ in range(_ROUNDS_MAX):
        if n_hits == _HITS_MAX or (found := search.find_best()) is None:
            return
        hit, chosen = found
        is_accepted = accept is None or accept(hit)
        # The cells of a rejected hit stay at the higher levels, where fewer spans may still matter.
        search.remove(chosen, len(levels) if is_accepted else hit.level)
        if is_accepted:
            n_hits += 1
            yield hit


class _Search:
    """By cell and level: `k` bad spans of `n` in the second period, and the expected `rates`."""

    def __init__(
        self,
        split: Split,
        cells: Cells,
        level: Integers,
        levels: Sequence[Level],
        families: Sequence[Sequence[Integers]],
    ) -> None:
        self.split, self.cells, self.level, self.levels = split, cells, level, levels
        self.side = split.side[cells.rows]
        # `counts` and `at_least` are indexed by [cell, period, level]. Every span has at least
        # level 0, so that column of `at_least` has the totals. `k`, `n` and `rates` lack it.
        shape = (len(cells), 2, len(levels) + 1)
        index = (cells.number * 2 + self.side) * np.int64(shape[2]) + level
        counts = np.bincount(index, minlength=int(np.prod(shape))).reshape(shape)
        at_least = counts[:, :, ::-1].cumsum(axis=2)[:, :, ::-1].astype(np.float64)
        before, during = at_least[:, BEFORE], at_least[:, DURING]
        self.rates, self.n_baseline = _expect_rates(split, cells, before, levels)
        is_testable = self.rates < 1
        self.n = np.where(is_testable, during[:, :1], 0.0)
        self.k = np.where(is_testable, during[:, 1:], 0.0)
        self.cell, self.hypothesis, self.names = _list_hypotheses(families)
        # A hypothesis is one of as many tests as there are places, or others of its family.
        n_places = np.count_nonzero(np.bincount(cells.place, self.n[:, -1]))
        family = np.array([family for family, _key in self.names])
        sizes = np.bincount(family, self._sum(self.n)[:, -1] > 1)
        self.needed = [split.surprise_min(int(max(n_places, size))) for size in sizes]
        self.flagged = np.flatnonzero((level > 0) & (self.side == DURING)).astype(np.int32)
        self.refuted: set[tuple[int, float]] = set()  # a test holds until it loses spans

    def _sum(self, by_cell: Float64) -> Float64:
        """Add up an array by [cell, level] to one by [hypothesis, level]."""
        return _sum_by(self.hypothesis, by_cell[self.cell], len(self.names))

    def remove(self, chosen: Mask, n_levels: int) -> None:
        self.k[chosen, :n_levels] = self.n[chosen, :n_levels] = 0

    def find_best(self) -> tuple[Hit, Mask] | None:
        """The significant hypothesis with the greatest likelihood ratio, and its cells."""
        cells = self.cells
        k, n, expected = map(self._sum, (self.k, self.n, self.n * self.rates))
        # The ratio is cheap, and orders the candidates for the exact test. It is rounded so that
        # hypotheses that fit equally well tie, and the earlier family wins.
        ratios = likelihood_ratio(k, n, expected).round(9)
        for flat in np.argsort(-ratios, axis=None, kind="stable").tolist():
            best, nth = divmod(flat, len(self.levels))
            if ratios[best, nth] < min(self.needed):
                break
            if (test := (flat, n[best, nth])) in self.refuted:
                continue
            chosen = mask_of(self.cell[self.hypothesis == best], len(cells)) & (self.n[:, nth] > 0)
            bad = self.flagged[
                chosen[cells.number[self.flagged]] & (self.level[self.flagged] > nth)
            ]
            # The spans of one trace are not independent, so all counts are scaled to traces.
            n_traces = self.split.scene.count_traces(cells.rows[bad])
            rate, scale = expected[best, nth] / n[best, nth], n_traces / bad.size
            places = mask_of(cells.place[chosen], self.n_baseline.size)
            strength = self.n_baseline[places].sum() * scale + self.levels[nth].prior / rate
            surprise = beta_binomial_surprise(n_traces, round(n[best, nth] * scale), rate, strength)
            family, key = self.names[best]
            surprise += SURPRISE_MIN - self.needed[family]
            if surprise >= SURPRISE_MIN and n_traces >= self.levels[nth].traces_min:
                is_baseline = places[cells.place][cells.number] & (self.side == BEFORE)
                members = rows_where(chosen[cells.number] | is_baseline)
                return Hit(family, key, nth + 1, surprise, bad, members), chosen
            self.refuted.add(test)
        return None


def _expect_rates(
    split: Split, cells: Cells, before: Float64, levels: Sequence[Level]
) -> tuple[Float64, Float64]:
    """Return the expected rates by [cell, level], and the size of each place's baseline.

    `before` has a line for each cell: its number of spans, then those at each level or above. The
    rate is 1 where the baseline is too small, so that nothing there is surprising.
    """
    of_place = _sum_by(cells.place, before, int(cells.place.max()) + 1)
    n_place = of_place[cells.place, :1]
    # The highest of three estimates counts, against false alarms: the rate of the cell's place, its
    # own rate drawn towards that, and the rate of all cells.
    place = of_place[cells.place, 1:] / n_place.clip(1)
    own = (before[:, 1:] + _CELL_STRENGTH * place) / (before[:, :1] + _CELL_STRENGTH)
    pooled = before[:, 1:].sum(axis=0) / max(before[:, 0].sum(), 1)
    usual = np.maximum(np.maximum(place, own), pooled)
    per_request = (n_place / split.n_requests[BEFORE]).clip(1)
    n_sharing = np.where([each.per_request for each in levels], per_request, 1.0)
    floors = [each.floor for each in levels] / n_sharing
    # The margin multiplies the odds, since a multiplied rate could exceed 1.
    rates = np.maximum(_MARGIN * usual / (1 + (_MARGIN - 1) * usual), floors)
    has_baseline = n_place >= [each.baseline_min for each in levels]
    return np.where(has_baseline, rates, 1.0), of_place[:, 0]


def _list_hypotheses(
    families: Sequence[Sequence[Integers]],
) -> tuple[Integers, Integers, list[tuple[int, int]]]:
    """Return the cell and the hypothesis of each membership, and each hypothesis's family and key.

    Hypotheses are numbered by family and then by key, which is the order that breaks ties.
    """
    triples = [
        np.stack([np.full(keys.size, family), keys, np.arange(keys.size)])[:, keys >= 0]
        for family, arrays in enumerate(families)
        for keys in arrays
    ]
    family, key, cell = np.concatenate(triples, axis=1).astype(np.int64)
    # Two numbers are packed into one, so that `unique` sorts pairs. The second call keeps a cell
    # from counting twice if two arrays of a family give it the same key.
    named, hypothesis = np.unique(family << 32 | key, return_inverse=True)
    pairs = np.unique(hypothesis.astype(np.int64) << 32 | cell)
    return pairs & 0xFFFFFFFF, pairs >> 32, [divmod(each, 1 << 32) for each in named.tolist()]


def _sum_by(group: Integers, values: Float64, n_groups: int) -> Float64:
    return np.stack([np.bincount(group, column, n_groups) for column in values.T], axis=1)
