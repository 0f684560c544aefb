"""Lists in a sentence, and cells in columns."""

import pytest

from spanproof.drawing.tables import table
from spanproof.findings.lists import few, join_all, join_first, keep_first


@pytest.mark.parametrize(
    ("names", "whole", "first", "some"),
    [
        ("", "", "", ""),
        ("a", "a", "a", "a"),
        ("abc", "a, b and c", "a, b, c", "a, b and c"),
        ("abcd", "a, b, c and d", "a, b, c and 1 more", "a, b and 2 more"),
    ],
)
def test_a_list_is_cut_only_if_it_is_too_long(names, whole, first, some):
    assert (join_all(names), join_first(names, 3), few(names, n_max=3)) == (whole, first, some)


def test_the_rest_and_the_conjunction_have_other_words():
    assert few("a" * 1003, "or", rest="{:,} others") == "a, a, a or 1,000 others"
    assert keep_first("abc", 2, "…") == ["a", "b", "…"]


def test_columns_are_as_wide_as_a_terminal_shows_them():
    rows = [("名前", "1", "22", "last"), ("a", "333", "4", "")]
    assert table(rows, "<>", "") == ["名前    1  22  last", "a     333   4"]
    assert table(rows) == ["  名前    1  22  last", "     a  333   4"]
    assert table([]) == []
