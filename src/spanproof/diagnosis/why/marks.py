"""Which calls and log messages appear in an operation, vanish from it, or multiply.

A *mark* is something that a span did: call an operation, call it unusually often, or log a message.
The share of spans with a mark is compared by Fisher's test, for an operation and for each of its
instances. Tests that could never be significant are not counted against the others (Tarone 1990).
"""

from __future__ import annotations

from collections.abc import Iterator
from enum import Enum, auto
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Mask
from spanproof.diagnosis.why.changes import BEFORE, DURING, SURPRISE_MIN, Split
from spanproof.diagnosis.why.statistics import find_quantiles, fisher_surprise
from spanproof.table.grouping import Groups, mask_of, number_keys, rows_where

_RATIO_MIN: Final = 4.0
_DIFFERENCE_MIN: Final = 0.08  # of the operation's spans; lost spans stay below it
_ERROR_DIFFERENCE_MIN: Final = 0.002
_WEIGHT_MAX: Final = 0.7  # in surprise: a factor of five
_INSTANCES_MAX: Final = 2  # that are tested for one mark


class Sort(Enum):
    CALL = auto()
    MANY_CALLS = auto()
    LOG = auto()
    ERROR_LOG = auto()


class Marks(NamedTuple):
    """Distinct pairs of a span and a mark, and for each pair a child's row or a log record."""

    row: Int32
    mark: Int32
    example: Int32
    n_times: Int32

    @staticmethod
    def of(rows: Int32, marks: Int32, examples: Int32) -> Marks:
        pairs = Groups.by(np.arange(rows.size), rows, marks)
        return Marks(rows[pairs.first], marks[pairs.first], examples[pairs.first], pairs.sizes)

    def take(self, chosen: Mask | Integers) -> Marks:
        return Marks(*(column[chosen] for column in self))


class Deviation(NamedTuple):
    """A mark whose share changed. `marked` has the spans of both periods that have it."""

    sort: Sort
    appears: bool
    operation: int
    instance: int
    surprise: float
    marked: Marks
    rows: Int32  # the spans of the second period that deviate
    peers: Int32
    counts: tuple[int, int, int, int]  # marked and all spans before, and the same during


def find_many(split: Split, calls: Marks) -> Marks:
    """The spans that make a call more than twice as often as nearly all spans did before."""
    place = number_keys(split.scene.operation[calls.row], calls.mark)
    before = split.side[calls.row] == BEFORE
    counts, n_places = calls.n_times.astype(np.int64), int(place.max(initial=-1)) + 1
    sizes, (high,) = find_quantiles(place[before], counts[before], n_places, (0.9,))
    return calls.take((counts > 2 * high[place]) & (sizes[place] > 0))


def find_deviations(split: Split, sort: Sort, marks: Marks, eligible: Mask) -> Iterator[Deviation]:
    """Yield the marks whose share among the eligible spans of an operation changed.

    Of an operation and its instances, the most surprising is kept. `eligible` is by row.
    """
    scene = split.scene
    hidden = marks.take(~eligible[marks.row] & (split.side[marks.row] == DURING))
    marks = marks.take(eligible[marks.row])
    if not marks.row.size:
        return
    rows = rows_where(eligible)
    spans = Groups.numbered(rows, scene.operation[rows], len(scene.operations))
    n = np.bincount(scene.operation[rows] * 2 + split.side[rows], minlength=2 * len(spans))
    by_mark = Groups.by(np.arange(marks.row.size), scene.operation[marks.row], marks.mark)
    # There is a test for each operation and mark, and the arrays below are by test. DURING is 1 and
    # BEFORE is 0, so the sum of the sides counts the second period.
    operation = scene.operation[marks.row[by_mark.first]]
    k1 = by_mark.sum(split.side[marks.row[by_mark.rows]]).astype(np.int64)
    k0, n0, n1 = by_mark.sizes - k1, n[2 * operation], n[2 * operation + 1]
    possible = _bound_surprises(k0 + k1, n0, n1)
    needed = split.surprise_min(_count_tests(possible))
    with np.errstate(divide="ignore", invalid="ignore"):
        differs = np.abs(k1 / n1 - k0 / n0) >= _ERROR_DIFFERENCE_MIN
    may_be_significant = (possible + _WEIGHT_MAX >= needed) & differs
    for number in np.flatnonzero(may_be_significant).tolist():
        marked, peers = marks.take(by_mark.members(number)), spans.members(operation[number])
        deviation = _test_mark(split, sort, marked, peers, needed)
        if deviation and (deviation.appears or not _has_moved(split, deviation, hidden)):
            yield deviation


def _has_moved(split: Split, deviation: Deviation, hidden: Marks) -> bool:
    """Whether a mark only seems to vanish, because the spans that have it now fail."""
    scene = split.scene
    rows = hidden.row[hidden.mark == deviation.marked.mark[0]]
    rows = rows[scene.operation[rows] == deviation.operation]
    if deviation.instance >= 0:
        rows = rows[scene.instance[rows] == deviation.instance]
    n_hidden, (k0, n0, k1, n1) = rows.size, deviation.counts
    before, during = k0 / n0, (k1 + n_hidden) / (n1 + n_hidden)
    return during >= before or not _is_large(deviation.sort, before, during)


def _bound_surprises(n_marked: Int64, n0: Int64, n1: Int64) -> np.ndarray:
    """The greatest surprise that each test could have, with its totals."""
    log_factorial = np.append(0, np.cumsum(np.log10(np.arange(1, (n0 + n1).max() + 1))))

    def log_choose(n: Int64, k: Int64) -> np.ndarray:
        return np.asarray(log_factorial[n] - log_factorial[k] - log_factorial[n - k])

    extremes = [
        log_choose(first, np.minimum(n_marked, first))
        + log_choose(second, (n_marked - first).clip(0))
        for first, second in ((n0, n1), (n1, n0))
    ]
    return np.asarray(log_choose(n0 + n1, n_marked) - np.minimum(*extremes))


def _count_tests(possible: np.ndarray) -> int:
    """The least K for which at most K tests can be significant as one of K."""
    descending = np.sort(possible)[::-1]
    return int((descending >= SURPRISE_MIN + np.log10(np.arange(1, possible.size + 1))).sum())


def _test_mark(
    split: Split, sort: Sort, marked: Marks, peers: Int32, needed: float
) -> Deviation | None:
    """Test one mark in a whole operation, and in the instances that are furthest from its baseline.

    Return the most surprising result, if any is significant. Masks are aligned with `peers`, the
    operation's spans; `sizes` and `hits` are by instance.
    """
    scene, side = split.scene, split.side[peers]
    has_mark = mask_of(np.searchsorted(peers, marked.row), peers.size)
    before, during, instance = side == BEFORE, side == DURING, scene.instance[peers]
    k0, n0 = int(has_mark[before].sum()), int(before.sum())
    sizes = np.bincount(instance[during])
    hits = np.bincount(instance[during], has_mark[during]).astype(np.int64)
    instances = np.flatnonzero(sizes).tolist()
    options = [(instances[0] if len(instances) == 1 else -1, int(hits.sum()), int(sizes.sum()))]
    if len(instances) > 1:
        distance = np.abs(hits - sizes * k0 / n0)[instances] / np.sqrt(sizes[instances])
        furthest = [instances[i] for i in np.argsort(-distance, kind="stable")[:_INSTANCES_MAX]]
        options += [(i, int(hits[i]), int(sizes[i])) for i in furthest]
    best = None
    for nth, (one, k1, n1) in enumerate(options):
        is_subset = nth > 0  # the first option is the whole operation
        appears = k1 * n0 > k0 * n1
        if not _is_large(sort, k0 / n0, k1 / n1):
            continue
        chosen = (instance == one) if is_subset else np.ones(peers.size, np.bool_)
        deviates = has_mark == appears
        surprise = _test_traces(split, peers, deviates, before, during & chosen)
        if is_subset and (before & chosen).any():  # an instance may always have been different
            own = has_mark[before & chosen].mean()
            if not _is_large(sort, float(own), k1 / n1):
                surprise = 0.0
        surprise += _weigh_test(sort, k0, n0, k1, n1)
        # An instance was picked from all of them, which counts as a test of each.
        surprise += SURPRISE_MIN - needed - (np.log10(len(instances)) if is_subset else 0)
        if surprise >= SURPRISE_MIN and (best is None or surprise > best.surprise):
            rows, operation = peers[deviates & during & chosen], int(scene.operation[peers[0]])
            counts = (k0, n0, k1, n1)
            best = Deviation(sort, appears, operation, one, surprise, marked, rows, peers, counts)
    return best


def _weigh_test(sort: Sort, k0: int, n0: int, k1: int, n1: int) -> float:
    """Tests are weighted by how rarely their outcome is harmless (Genovese et al. 2006)."""
    if sort is Sort.ERROR_LOG:
        return 0.0
    if k0 == n0 and not k1:  # a step that was always taken, and now never is
        return _WEIGHT_MAX
    return -2 * _WEIGHT_MAX if 0 < k0 < n0 and 0 < k1 < n1 else 0.0  # it depends on the input


def _is_large(sort: Sort, before: float, during: float) -> bool:
    """An error that vanishes is no cause, and neither are fewer calls."""
    if during < before:
        if sort in (Sort.ERROR_LOG, Sort.MANY_CALLS):
            return False
        is_far = before > _RATIO_MIN * during or 1 - during > _RATIO_MIN * (1 - before)
        return is_far and before - during >= _DIFFERENCE_MIN
    least = _ERROR_DIFFERENCE_MIN if sort is Sort.ERROR_LOG else _DIFFERENCE_MIN
    return during > _RATIO_MIN * before and during - before >= least


def _test_traces(split: Split, rows: Int32, deviates: Mask, before: Mask, during: Mask) -> float:
    """Spans of one trace are not independent, so traces are counted."""
    masks = (before & deviates, before, during & deviates, during)
    return fisher_surprise(*(split.scene.count_traces(rows[mask]) for mask in masks))
