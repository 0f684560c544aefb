"""Time and space of machines: what is measured, and which class of growth is named."""

from __future__ import annotations

import json

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from spanproof import UsageError
from spanproof.machines.turing import parse
from spanproof.topics.machines.complexity import report
from spanproof.topics.machines.complexity.answer import complexity, words_of
from spanproof.topics.machines.complexity.growth import CLASSES, growth
from spanproof.topics.machines.turing.answer import machines

LENGTHS = range(1, 25)
MACHINES = {  # time, and T(n); space
    "palindrome": ("n²", lambda n: (n + 1) * (n + 2) // 2 + 1, "n"),
    "copy": ("n²", lambda n: 2 * n * n + 4 * n + 3, "n"),
    "counter": ("2ⁿ", lambda n: 2 ** (n + 2) - 1, "n"),
    "addition": ("n", lambda n: n + 3, "n"),
}


@pytest.mark.extended
@pytest.mark.compiled
@pytest.mark.parametrize("name", MACHINES)
def test_shipped_machines_grow_as_is_known(name):
    time, exact, space = MACHINES[name]
    ((_path, machine, _word),) = machines(f"examples/machines/{name}.yaml")
    found = complexity(name, machine, LENGTHS)
    assert [fit.growth for fit in found.time.best] == [time]
    assert [fit.growth for fit in found.space.best] == [space]
    assert [each.time for each in found.lengths] == [exact(each.n) for each in found.lengths]
    assert found.stopped == (16 if name == "counter" else None)
    told = json.loads(report.json(found))
    assert told["time"]["best"] == [time]
    assert f"time grows as {time}, space as {space}" in report.text(found)
    assert f"T(n), configurations: {time}" in report.svg(found)


@given(
    st.sampled_from([name for name in CLASSES if name != "1"]),
    st.integers(1, 50),
    st.integers(1, 50),
)
def test_exact_growth_is_recognised(name, c, d):
    ns = list(range(1, 31))
    values = [c * float(CLASSES[name](np.float64(n))) + d for n in ns]
    assert growth(ns, values).fits[0].growth == name


def test_what_does_not_grow_is_constant():
    found = growth(range(1, 20), [7] * 19)
    assert found.best[0].growth == "1"
    assert found.best[0].at(100) == pytest.approx(7)


@pytest.mark.integration
@pytest.mark.parametrize(
    "value",
    [lambda n: 2 * n * n + 4 * n + 3, lambda n: 2 * n, lambda _: 3, lambda n: 10 + n % 2],
    ids=["no class fits exactly", "no constant term", "constant", "no trend"],
)
def test_fits_do_not_depend_on_rounding(value):
    """Another order of the lengths changes the rounding, as another processor does."""
    ns = list(range(1, 18))
    orders = ns, ns[::-1], ns[::2] + ns[1::2]
    assert len({growth(order, [value(n) for n in order]) for order in orders}) == 1


def test_only_a_term_that_is_noise_is_dropped():
    assert growth(LENGTHS, [2 * n for n in LENGTHS]).fits[0][:4] == ("n", 2, 0, 0)
    assert growth(LENGTHS, [199_000 + n for n in LENGTHS]).fits[0][:4] == ("n", 1, 199_000, 0)
    assert growth(LENGTHS, [8000 * n + 1 for n in LENGTHS]).fits[0][:4] == ("n", 8000, 1, 0)
    assert [fit.growth for fit in growth(LENGTHS, [3] * len(LENGTHS)).fits] == ["1"]


def test_too_little_is_no_growth():
    assert "5 lengths are too few" in growth(range(1, 6), range(1, 6)).lacking
    assert "must be 4 times the shortest" in growth(range(10, 30), range(10, 30)).lacking


def test_words_of_a_length():
    words, whole = words_of(2, 3)
    assert (sorted(words), whole) == (
        [(a, b, c) for a in (0, 1) for b in (0, 1) for c in (0, 1)],
        True,
    )
    words, whole = words_of(2, 20)
    sample = list(words)
    assert not whole
    assert len(sample) == len(set(sample))
    assert {len(word) for word in sample} == {20}
    assert (0,) * 20 in sample
    assert sum(word == word[::-1] for word in sample) > 10
    assert sample == list(words_of(2, 20)[0])


def test_a_machine_without_inputs_has_no_complexity():
    with pytest.raises(UsageError, match="takes no input"):
        complexity("0RA", parse("0RA"), LENGTHS)
