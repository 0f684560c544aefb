"""Points of a series, late, reordered or twice: one timeline; and where that cannot be, why."""

from __future__ import annotations

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from spanproof.errors import UsageError
from spanproof.topics.metrics.temporality import (
    CUMULATIVE,
    DELTA,
    timeline,
    to_delta,
)

# A busy machine is no fault.

MASKS = ("first", "overlap", "conflict", "reset", "fall", "gap", "last")


def line(points, temporality=CUMULATIVE, **options):
    """A timeline of (start, time, value) of one series, or (series, start, time, value)."""
    rows = [point if len(point) == 4 else (0, *point) for point in points]
    columns = zip(*rows, strict=True) if rows else [()] * 4
    series, start, time, value = (np.array(column, np.int64) for column in columns)
    return timeline(series, start, time, value, temporality=temporality, **options)


def told(found):
    """Which masks hold of which points."""
    return {
        name: np.flatnonzero(getattr(found, name)).tolist()
        for name in MASKS
        if name not in {"first", "last"} and getattr(found, name).any()
    }


@pytest.mark.parametrize(
    ("temporality", "points", "said"),
    [
        (CUMULATIVE, [(1, 5, 3), (1, 9, 3), (1, 12, 8)], {}),
        (CUMULATIVE, [(1, 5, 3), (5, 9, 1)], {"reset": [1]}),  # counted anew
        (CUMULATIVE, [(1, 5, 3), (1, 9, 2)], {"fall": [1]}),  # less, and says since when
        (CUMULATIVE, [(0, 5, 3), (0, 9, 2)], {"reset": [1]}),  # nobody says since when
        (CUMULATIVE, [(1, 5, 30), (2, 7, 4), (1, 9, 33)], {"overlap": [1]}),  # two writers
        (CUMULATIVE, [(3, 5, 30), (2, 7, 34), (3, 9, 36)], {}),  # a start that wobbles
        (CUMULATIVE, [(1, 5, 3), (1, 5, 4)], {"conflict": [1]}),
        (DELTA, [(1, 5, 3), (5, 9, 2)], {}),
        (DELTA, [(1, 5, 3), (6, 9, 2)], {"gap": [1]}),
        (DELTA, [(1, 5, 3), (4, 9, 2)], {"overlap": [1]}),
        (DELTA, [(1, 5, 3), (1, 9, 2)], {"overlap": [1]}),
        (DELTA, [(1, 5, 3), (1, 5, 2)], {"conflict": [1]}),
        (DELTA, [(0, 5, 3), (0, 9, 2)], {}),
        (0, [(0, 5, 3), (0, 5, 2), (0, 7, 1)], {"conflict": [1]}),  # a gauge
    ],
)
def test_what_a_point_says_of_the_one_before(temporality, points, said):
    assert told(line(points, temporality)) == said
    # Another series in between changes nothing.
    others = [(7, *point) for point in points] + [(3, 1, 5, 9)]
    both = line([*others, *((9, *p) for p in points)], temporality)
    n = len(points)
    assert told(both) == {k: [r + 1 for r in v] + [r + 1 + n for r in v] for k, v in said.items()}


def test_what_may_fall_does_not_begin_anew():
    found = line([(1, 5, 3), (1, 9, 2), (4, 12, 1)], monotonic=False)
    assert told(found) == {}


POINTS = st.lists(
    st.tuples(st.integers(0, 2), st.integers(0, 9), st.integers(1, 9), st.integers(0, 5)),
    max_size=12,
)


@given(POINTS, st.sampled_from([0, DELTA, CUMULATIVE]), st.data())
def test_who_brings_a_point_when_and_how_often_changes_nothing(points, temporality, data):
    again = data.draw(st.permutations([*points, *points[: len(points) // 2]]))
    one, other = line(points, temporality), line(again, temporality)
    for column in ("series", "start", "time", "value", *MASKS):
        assert getattr(one, column).tolist() == getattr(other, column).tolist()
    assert len(other.repeated) + len(other.order) == len(again)
    assert [again[i] for i in other.order] == sorted(
        set(points), key=lambda p: (p[0], p[2], p[1], p[3])
    )


RUNS = st.lists(
    st.tuples(st.integers(0, 3), st.integers(1, 5), st.integers(0, 9)), min_size=1, max_size=12
)


@given(RUNS)
def test_the_deltas_of_running_sums_are_what_was_summed(runs):
    now, since, total, points, sums = 1, 1, 0, [], []
    for pause, length, value in runs:
        if pause:  # the sum begins again after a gap
            since, total = now + pause, 0
        total += value
        points.append((now + pause, now + pause + length, value))
        now += pause + length
        sums.append((since, now, total))
    deltas, again = line(points, DELTA), line(sums)
    assert told(again).keys() <= {"reset"}
    assert again.reset.tolist() == deltas.gap.tolist()
    back, values, known = to_delta(again)
    assert known.all()
    assert back.tolist() == deltas.start.tolist()
    assert values.tolist() == deltas.value.tolist()


def test_the_first_of_unknown_start_is_no_delta():
    start, value, known = to_delta(line([(0, 5, 30), (0, 9, 32), (0, 12, 1)]))
    assert known.tolist() == [False, True, True]
    assert value.tolist()[1:] == [2, 1]
    assert start.tolist()[1:] == [5, 9]


def test_differences_never_wrap():
    most = 2**63 - 1
    _start, value, _known = to_delta(line([(1, 5, -most), (1, 9, most)], monotonic=False))
    assert value.tolist() == [-most, 2 * most]


def test_columns_of_different_lengths_are_refused():
    with pytest.raises(UsageError, match="a row for each point"):
        timeline([0], [1], [2, 3], [4])
