"""The kernels of indexing answer as NumPy does."""

import threading

import numpy as np
import pytest

from spanproof.table import indexing
from spanproof.table.growing import GrowingColumn
from spanproof.table.indexing import mask_of, rows_where, search_near, take
from spanproof.table.remembering import Remembering

pytestmark = pytest.mark.kernels


@pytest.fixture(autouse=True)
def _all_are_long(monkeypatch):
    monkeypatch.setattr(indexing, "LONG", 0)


@pytest.mark.parametrize("dtype", ["?", "i1", "i2", "i4", "u4", "i8", "f8", "S4"])
def test_take_and_mask_of_count_negative_rows_from_the_end(dtype):
    chance = np.random.default_rng(1)
    values = chance.integers(0, 100, 50).astype(dtype)
    rows = chance.integers(-50, 50, 200, dtype=np.int32)
    for some in (rows, rows[:0], rows[::2], rows.astype(np.int64)):
        for of in (values, values[::-1]):
            assert take(of, some).dtype == of.dtype
            assert take(of, some).tolist() == of[some].tolist()
        assert rows_where(mask_of(some, 50)).tolist() == sorted({row % 50 for row in some.tolist()})


@pytest.mark.parametrize("row", [3, -4])
def test_a_row_that_is_not_there_raises(row):
    rows = np.array([0, row], np.int32)
    with pytest.raises(IndexError):
        take(np.arange(3), rows)
    with pytest.raises(IndexError):
        mask_of(rows, 3)


@pytest.mark.parametrize("share", [0, 0.05, 0.5, 1])
def test_rows_where(share):
    mask = np.random.default_rng(2).random(300) < share
    assert rows_where(mask).dtype == np.int32
    assert rows_where(mask).tolist() == np.flatnonzero(mask).tolist()


@pytest.mark.parametrize("n", [0, 1, 2, 100])
def test_search_near_finds_numbers_in_any_order(n):
    chance = np.random.default_rng(n)
    values, wanted = np.sort(chance.integers(0, 60, n)), chance.integers(-3, 64, 200)
    for some in (wanted, np.sort(wanted), np.sort(wanted)[::-1]):
        assert search_near(values, some).tolist() == np.searchsorted(values, some).tolist()


def test_a_growing_column_keeps_its_rows_and_is_zero_elsewhere():
    column = GrowingColumn(np.int32)
    column.reserve(0, 2)[:] = 1
    column.reserve(5, 6, n_expected=8)[:] = 2
    column.reserve(9, 10)[:] = 3
    assert column.finish(12).tolist() == [1, 1, 0, 0, 0, 2, 0, 0, 0, 3, 0, 0]


def test_threads_that_ask_at_once_share_one_result():
    owner, calls, results, gate = Remembering(), [], [], threading.Barrier(4)

    def compute(_owner, argument):
        calls.append(argument)
        return [sum(range(200_000))]

    def ask():
        gate.wait()
        results.append(owner.remember(compute, "a"))

    for thread in (threads := [threading.Thread(target=ask) for _ in range(4)]):
        thread.start()
    for thread in threads:
        thread.join()
    assert all(result is results[0] for result in results)
    assert (owner.remember(compute, "b") is not results[0], calls) == (True, ["a", "b"])
