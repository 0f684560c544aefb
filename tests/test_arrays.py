"""Operations on columns that many modules share."""

import numpy as np

from spanproof.arrays import join_ranges, look_up, mark_changes


def test_a_key_that_is_not_there_has_no_value():
    keys, values, wanted = np.array([2, 4, 4, 6]), np.array([7, 8, 9, 0]), np.arange(1, 8)
    assert look_up(keys, values, wanted).tolist() == [-1, 7, -1, 8, -1, 0, -1]
    assert look_up(keys[:0], values[:0], wanted).tolist() == [-1] * 7


def test_the_first_value_counts_as_a_change():
    assert mark_changes(np.array([3, 3, 1, 3])).tolist() == [True, False, True, True]
    assert mark_changes(np.zeros(0)).size == 0


def test_ranges_may_be_empty_or_overlap():
    assert join_ranges(np.array([5, 9, 4]), np.array([2, 0, 3])).tolist() == [5, 6, 4, 5, 6]
