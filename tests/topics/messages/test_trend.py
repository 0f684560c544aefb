"""Whether a queue grows: by the definition, and not for what only looks like it."""

from __future__ import annotations

from itertools import combinations
from statistics import median

import numpy as np
import pytest
from tests.support.properties import draw_seeds

from spanproof.topics.messages.trend import growth

SECOND = 10**9


def series(*depths: int) -> tuple[np.ndarray, np.ndarray]:
    """A depth a second."""
    return np.arange(len(depths), dtype=np.int64) * SECOND, np.array(depths, np.int64)


@pytest.mark.parametrize("seed", draw_seeds(5))
def test_the_rate_is_the_median_of_all_slopes(seed):
    rng = np.random.default_rng(seed)
    time_ns = np.cumsum(rng.integers(1, SECOND, 60))
    depth = (time_ns * 30 // SECOND) + rng.integers(0, 20, 60) + 100
    slopes = [
        float(depth[j] - depth[i]) / (float(time_ns[j] - time_ns[i]) / SECOND)
        for i, j in combinations(range(60), 2)
    ]
    found = growth(time_ns, depth)
    assert found is not None
    assert found.per_s == pytest.approx(median(slopes))
    assert found.least_per_s < 30 < found.most_per_s


@pytest.mark.parametrize(
    "depths",
    [
        range(0, 95, 2),  # never many
        range(500, 100, -10),  # worked off
        [200, 400] * 20,  # up and down
        [0] * 10 + [200] * 30,  # it rose once, and stayed there
        [150] * 40,
        range(100, 290, 10),  # too few points to say
    ],
)
def test_no_growth_where_there_is_none(depths):
    assert growth(*series(*depths)) is None


def test_a_long_series_is_judged_by_some_of_its_points():
    found = growth(*series(*range(100_000)))
    assert found is not None
    assert found == (1, 1, 1)
