"""The pause before each interval of a group, against its definition."""

import numpy as np
import pytest

from spanproof.execution.restarts import NO_PAUSE, measure_pauses

pytestmark = pytest.mark.kernels


def test_a_pause_begins_at_the_latest_end_of_the_earlier_intervals():
    group, start, length = np.random.default_rng(1).integers(0, [[4], [200], [30]], (3, 60))
    order, pause = measure_pauses(group, start, start + length)
    assert order.tolist() == sorted(range(60), key=lambda row: (group[row], start[row]))
    for place, row in enumerate(order):
        ends = [start[r] + length[r] for r in order[:place] if group[r] == group[row]]
        assert pause[place] == (start[row] - max(ends) if ends else NO_PAUSE)
