"""Which set of spans best explains an excess of bad ones? A scan statistic (Kulldorff 1997).

A span has a *level* of badness, and belongs to a *cell*, such as one operation in one instance. A
*hypothesis* is a set of cells: an operation, an instance, all links of an instance. The one with
the greatest likelihood ratio is taken if it is significant, its cells are removed, and the rest is
scanned again.

The expected rate of a cell is twice that of its baseline or of all baselines together, and never
below the level's floor. So a rare operation borrows the tail of the others, and a large sample
makes no small effect significant. The test is beta-binomial, and counts traces, not spans.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Float64, Int32, Integers
from spanproof.diagnosis.why.changes import DURING, SURPRISE_MIN, Split
from spanproof.diagnosis.why.statistics import beta_binomial_surprise, likelihood_ratio
from spanproof.table.grouping import number_keys

_HITS_MAX: Final = 12
_CANDIDATES_MAX: Final = 40  # that are tested exactly in one round
_MARGIN: Final = 2.0  # how far a rate may rise by itself
_RATE_MAX: Final = 0.9
_CELL_STRENGTH: Final = 10  # spans at its place's rate that are added to a cell's baseline


class Level(NamedTuple):
    floor: float  # the least rate that is expected
    prior: float = 1.0  # bad spans that the expected rate is worth; less where places differ more
    baseline_min: int = 1  # spans that a place needs in the first period
    traces_min: int = 2  # that must be bad


class Hit(NamedTuple):
    """`family` and `key` name the hypothesis. `level` counts from 1."""

    family: int
    key: int
    level: int
    surprise: float
    bad: Int32  # indexes into the scanned rows: those of the second period at that level or above
    members: Int32  # the same: all of both periods


class Cells:
    """The rows that are scanned, by their place and further keys. `example` indexes the rows."""

    def __init__(self, rows: Int32, place: Integers, *keys: Integers) -> None:
        self.rows, self.number = rows, number_keys(place, *keys)
        self.example = np.zeros(int(self.number.max(initial=-1)) + 1, np.int32)
        self.example[self.number] = np.arange(rows.size, dtype=np.int32)
        self.place = number_keys(place[self.example])

    def __len__(self) -> int:
        return self.example.size


def scan_operations(
    split: Split, rows: Int32, level: Integers, levels: Sequence[Level]
) -> Iterator[Hit]:
    """The hypotheses are an operation, that in one instance, an instance, and a service."""
    scene = split.scene
    cells = Cells(rows, scene.operation[rows], scene.instance[rows])
    first, each = rows[cells.example], np.arange(len(cells), dtype=np.int32)
    keys = (scene.operation[first], each, scene.instance[first], scene.service[first])
    return scan(split, cells, level, levels, [[family] for family in keys])


def scan(
    split: Split,
    cells: Cells,
    level: Integers,
    levels: Sequence[Level],
    families: Sequence[Sequence[Integers]],
) -> Iterator[Hit]:
    """The significant hypotheses, the best first; of equal ones, that of the earlier family.

    A family has one or more arrays of keys by cell. A cell belongs to the hypothesis of each key.
    """
    if not len(cells):
        return
    side = split.side[cells.rows]
    shape = (len(cells), 2, len(levels) + 1)
    counts = np.bincount(
        (cells.number * 2 + side) * np.int64(shape[2]) + level, minlength=int(np.prod(shape))
    )
    at_least = counts.reshape(shape)[:, :, ::-1].cumsum(axis=2)[:, :, ::-1].astype(np.float64)
    rates, n_baseline = _expect_rates(cells, at_least[:, 0], levels)
    n = at_least[:, 1, :1] * (rates < 1)
    k = at_least[:, 1, 1:] * (rates < 1)
    cell, hypothesis, names = _list_hypotheses(families)
    n_tests = np.count_nonzero(np.bincount(cells.place, n[:, -1]))
    needed = split.surprise_min(int(n_tests))
    flagged = np.flatnonzero((level > 0) & (side == DURING)).astype(np.int32)
    for _ in range(_HITS_MAX):
        sums = [_sum_by(hypothesis, each[cell], len(names)) for each in (k, n, n * rates)]
        ratios = likelihood_ratio(*sums).round(9)
        for flat in np.argsort(-ratios, axis=None, kind="stable")[:_CANDIDATES_MAX].tolist():
            best, nth = divmod(flat, len(levels))
            if ratios[best, nth] < needed:
                return
            chosen = np.zeros(len(cells), np.bool_)
            chosen[cell[hypothesis == best]] = True
            chosen &= n[:, nth] > 0
            bad = flagged[chosen[cells.number[flagged]] & (level[flagged] > nth)]
            n_traces = split.scene.count_traces(cells.rows[bad])
            total, expected = sums[1][best, nth], sums[2][best, nth]
            rate, scale = expected / total, n_traces / bad.size
            baseline = n_baseline[np.unique(cells.place[chosen])].sum() * scale
            strength = baseline + levels[nth].prior / rate
            surprise = beta_binomial_surprise(n_traces, round(total * scale), rate, strength)
            if surprise >= needed and n_traces >= levels[nth].traces_min:
                members = np.flatnonzero(chosen[cells.number]).astype(np.int32)
                family, key = names[best]
                yield Hit(family, key, nth + 1, surprise - needed + SURPRISE_MIN, bad, members)
                k[chosen] = n[chosen] = 0
                break
        else:
            return


def _expect_rates(
    cells: Cells, before: Float64, levels: Sequence[Level]
) -> tuple[Float64, Float64]:
    """(by cell and level, the expected rate, or 1 without a baseline; by place, its spans)."""
    of_place = _sum_by(cells.place, before, int(cells.place.max()) + 1)
    n_place = of_place[cells.place, :1]
    place = of_place[cells.place, 1:] / n_place.clip(1)
    own = (before[:, 1:] + _CELL_STRENGTH * place) / (before[:, :1] + _CELL_STRENGTH)
    pooled = before[:, 1:].sum(axis=0) / max(before[:, 0].sum(), 1)
    rates = _MARGIN * np.maximum(np.maximum(place, own), pooled)
    rates = np.maximum(rates, [each.floor for each in levels])
    rates = np.minimum(rates, np.maximum(_RATE_MAX, np.maximum(place, own)))
    has_baseline = n_place >= [each.baseline_min for each in levels]
    return np.where(has_baseline, rates, 1.0), of_place[:, 0]


def _list_hypotheses(
    families: Sequence[Sequence[Integers]],
) -> tuple[Integers, Integers, list[tuple[int, int]]]:
    """Pairs of a cell and a hypothesis that has it; and the family and key of each hypothesis."""
    triples = [
        np.stack([np.full(keys.size, family), keys, np.arange(keys.size)])[:, keys >= 0]
        for family, arrays in enumerate(families)
        for keys in arrays
    ]
    family, key, cell = np.concatenate(triples, axis=1).astype(np.int64)
    named, hypothesis = np.unique(family << 32 | key, return_inverse=True)
    pairs = np.unique(hypothesis.astype(np.int64) << 32 | cell)
    return pairs & 0xFFFFFFFF, pairs >> 32, [divmod(each, 1 << 32) for each in named.tolist()]


def _sum_by(group: Integers, values: Float64, n_groups: int) -> Float64:
    return np.stack([np.bincount(group, column, n_groups) for column in values.T], axis=1)
