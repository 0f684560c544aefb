"""A column gets the weakest mask under which repetitions agree."""

import pytest

from spanproof.probe.races.masking import choose_mask


@pytest.mark.parametrize(
    ("alone", "serial", "harmless", "lost"),
    [
        (["8", "8"], ["9", "9"], "9", "8"),
        (["0.9501", "0.9503"], ["0.9001", "0.9004"], "0.9007", "0.9507"),
        (["a 1", "a 7921"], ["a 1 2", "a 7921 7922"], "a 3 2", "a 1"),
        (["[1, 0.5]", "[1, 0.6]"], ["[2, 0.7]", "[2, 0.8]"], "[2, 0.9]", "[1, 0.9]"),
        (['["a b"]', '["c"]'], ['["d", "e f"]', '["g", "h"]'], '["i j", "k"]', '["l m"]'),
        (
            ["2030-01-30 23:59:58", "2030-01-30 23:59:59"],
            ["2030-02-28 23:59:58", "2030-02-28 23:59:59"],
            "2030-03-01 00:00:01.5",
            "2030-01-31 00:00:01",
        ),
    ],
)
def test_a_lost_update_shows_through_the_noise(alone, serial, harmless, lost):
    mask = choose_mask([[[value] for value in group] for group in (alone, serial)])
    assert mask(serial[0]) == mask(serial[1]) == mask(harmless) != mask(lost)


def test_durations_have_no_levels():
    mask = choose_mask([[["0.031"], ["0.035"]], [["0.012"], ["0.013"]]])
    assert mask("0.012") == mask("0.9")


def test_a_clock_that_does_not_always_tick_is_ignored():
    assert choose_mask([[[], ["1900000001"]]]) is None
