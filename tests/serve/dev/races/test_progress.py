"""When `dev --races` says how far it has come."""

import pytest

from spanproof.cli.dev_progress import is_line_due
from spanproof.serve.dev.races.coordinating import Progress

SHOWN = Progress(n_pairs=1, n_left=20, seconds_left=100)


@pytest.mark.parametrize(
    ("progress", "passed_s", "is_due"),
    [
        (SHOWN, 99, False),
        (Progress(n_pairs=2, n_left=19, seconds_left=90), 15, False),
        (Progress(n_pairs=2, n_left=19, seconds_left=90), 16, True),
        (Progress(n_pairs=21), 1, True),
        (Progress(n_pairs=2, n_left=19, seconds_left=40), 5, False),
        (Progress(n_pairs=2, n_left=19, seconds_left=39), 5, True),
    ],
)
def test_a_line_comes_now_and_then_at_the_end_and_to_correct_an_estimate(
    progress, passed_s, is_due
):
    assert is_line_due(SHOWN, progress, passed_s, 15) is is_due
