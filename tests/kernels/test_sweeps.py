"""The sweeps of `kernels/requests.py` against their definitions."""

import random
from itertools import combinations, pairwise

import numpy as np
import pytest
from tests.support.properties import draw_seeds

from spanproof.kernels import requests

pytestmark = [pytest.mark.kernels, pytest.mark.parametrize("seed", draw_seeds(100))]
N, BOUNDS = 18, np.array([0, 0, 1, 9, 18], np.int32)
GROUPS = [range(*pair) for pair in pairwise(BOUNDS.tolist())]


def draw_times(seed):
    """The starts and ends of spans, many of which tie."""
    draw = np.random.default_rng(seed)
    start = draw.integers(0, 12, N)
    return start, start + draw.integers(1, 6, N)


def sort_groups(*keys):
    ordered = (sorted(group, key=lambda row: [key[row] for key in keys]) for group in GROUPS)
    return np.array([row for group in ordered for row in group], np.int32)


def test_roots_depths_and_maxima_of_a_forest(seed):
    draw = random.Random(seed)
    order = draw.sample(range(N), N)
    parent = np.zeros(N, np.int32)
    parent[order] = [draw.choice([-1, *order[:nth]]) for nth in range(N)]
    ways = [[row] for row in range(N)]
    for way in ways:
        while parent[way[-1]] >= 0:
            way.append(parent[way[-1]])
    top, depth = np.full(N, -1, np.int32), np.zeros(N, np.int32)
    requests.climb(parent, top, depth)
    assert [*zip(top, depth, strict=True)] == [(way[-1], len(way) - 1) for way in ways]
    value = draw_times(seed)[0]
    expected = [max(value[way[0]] for way in ways if row in way) for row in range(N)]
    requests.raise_maxima(parent, np.zeros(N, np.int32), value)
    assert value.tolist() == expected


@pytest.mark.parametrize("size", [6, 300])  # by insertion, and by the heap
def test_sorting_and_searching_within_groups(seed, size):
    keys = [*np.random.default_rng(seed).integers(0, 4, (2, 2 * size)), np.arange(2 * size)]
    bounds, rows = np.array([0, size, 2 * size], np.int32), np.arange(2 * size, dtype=np.int32)
    requests.sort_within(bounds, *keys, rows)
    assert rows.tolist() == np.lexsort([*keys[::-1], np.arange(2 * size) // size]).tolist()
    values, wanted, place = keys[0][rows], np.arange(5), np.zeros(5, np.int32)
    requests.search_within(bounds, values, np.ones(5, np.int32), wanted, place)
    assert place.tolist() == (size + np.searchsorted(values[size:], wanted)).tolist()


def test_covered_time_and_spans_in_turn(seed):
    start, end = draw_times(seed)
    rows, own_start, in_turn = sort_groups(start, end), np.zeros(N, int), np.zeros(4, int)
    requests.cover(BOUNDS, rows, start, end, own_start, in_turn)
    for group, n_in_turn in zip(GROUPS, in_turn, strict=True):
        pieces = [time for at in group for time in range(own_start[at], end[rows[at]])]
        assert sorted(pieces) == sorted({t for row in group for t in range(start[row], end[row])})
        choices = (each for n in range(len(group) + 1) for each in combinations(rows[group], n))
        apart = (each for each in choices if all(end[a] <= start[b] for a, b in pairwise(each)))
        assert n_in_turn == max(map(len, apart))


def test_what_a_span_finds_when_it_starts(seed):
    start, end = draw_times(seed)
    by_start, running, since = sort_groups(start), np.zeros(N, np.int32), np.zeros(N, int)
    requests.occupancy(BOUNDS, by_start, sort_groups(end), start, end, running, since)
    for group in GROUPS:
        for at in group:
            row, earlier_ends = by_start[at], end[by_start[group.start : at]]
            assert running[row] == sum(earlier_ends > start[row])
            gaps = start[row] - earlier_ends[earlier_ends <= start[row]]
            assert since[row] == min(gaps, default=-1)
