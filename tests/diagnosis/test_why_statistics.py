"""The arithmetic of `why` against its definitions."""

from __future__ import annotations

import math
import random
from fractions import Fraction

import numpy as np
import pytest

from spanproof.diagnosis.why.messages import make_template
from spanproof.diagnosis.why.scene import sum_over_ancestors
from spanproof.diagnosis.why.statistics import (
    beta_binomial_surprise,
    find_quantiles,
    fisher_surprise,
)


def test_fisher_s_test_is_the_hypergeometric_tail():
    draw = random.Random(1)
    for _ in range(200):
        n0, n1 = draw.randint(1, 40), draw.randint(1, 40)
        k0, k1 = draw.randint(0, n0), draw.randint(0, n1)
        ways = sum(math.comb(n1, k) * math.comb(n0, k0 + k1 - k) for k in range(k1, k0 + k1 + 1))
        expected = -math.log10(ways / math.comb(n0 + n1, k0 + k1)) if k1 * n0 > k0 * n1 else 0
        assert fisher_surprise(k0, n0, k1, n1) == pytest.approx(expected, abs=1e-9)


def test_the_beta_binomial_tail_is_that_of_an_urn():
    for red, blue, n in ((1, 9, 12), (2, 3, 7), (1, 99, 30)):
        chances = [Fraction(1)]  # Pólya's urn: by the number of red balls drawn
        for drawn in range(n):
            more = [p * (red + k) / (red + blue + drawn) for k, p in enumerate(chances)]
            same = [p - q for p, q in zip(chances, more, strict=True)]
            chances = [a + b for a, b in zip([*same, 0], [0, *more], strict=True)]
        for k in range(n * red // (red + blue) + 1, n + 1):
            surprise = beta_binomial_surprise(k, n, red / (red + blue), red + blue)
            assert surprise == pytest.approx(-math.log10(sum(chances[k:])))


def test_quantiles_are_the_nearest_ranks_of_each_group():
    draw = np.random.default_rng(1)
    group, values = draw.integers(0, 30, 200), draw.integers(0, 10**12, 200)
    sizes, (medians, highs) = find_quantiles(group, values, 32, (0.5, 0.9))
    for number in range(32):
        own = sorted(values[group == number]) or [0]
        ranks = [own[-(-tenths * len(own) // 10) - 1] for tenths in (5, 9)]
        assert [medians[number], highs[number]] == ranks
    assert sizes.tolist() == np.bincount(group, minlength=32).tolist()


def test_sums_over_ancestors():
    draw = random.Random(1)
    rows = draw.sample(range(300), 300)
    parent, values, expected = np.full(300, -1, np.int32), np.arange(300), {-1: 0}
    for nth, row in enumerate(rows):
        parent[row] = rows[nth - draw.randint(1, min(nth, 3))] if nth % 90 else -1
        expected[row] = expected[parent[row]] + row
    assert sum_over_ancestors(parent, values).tolist() == [expected[row] for row in range(300)]


@pytest.mark.parametrize(
    "line",
    [
        "cannot reserve seat 17 for user: ada",
        "2026-03-01 12:00:00,123 ERROR [worker-3] cannot reserve seat A4 for user=ben",
        '{"level": "error", "msg": "cannot reserve seat 9 for user \'cy\'"}',
    ],
)
def test_a_template_has_no_prefix_and_no_values(line):
    assert make_template(line) == "cannot reserve seat * for user"
