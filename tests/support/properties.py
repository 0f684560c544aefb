"""How many examples a property gets: a few fixed ones, or with `--random` many new ones.

A test names the larger number. These functions are called after `configure`, also at import.
"""

from __future__ import annotations

import os
import secrets

import pytest
from hypothesis import HealthCheck, core, settings
from hypothesis.internal.conjecture import providers

SEED = "SPANPROOF_SEED"
_SEEDS_APART = 55_440  # a multiple of 1 to 12, since tests choose their variants by `seed % n`


def configure(patch: pytest.MonkeyPatch, *, is_random: bool) -> None:
    """Every run draws the same examples, unless it is random; none is timed."""
    if is_random:  # the variable reaches the workers of pytest-xdist, and repeats a run
        patch.setenv(SEED, os.environ.get(SEED) or str(1 + secrets.randbelow(10_000)))
        patch.setattr(core, "global_force_seed", int(os.environ[SEED]))  # as --hypothesis-seed does
    else:
        patch.delenv(SEED, raising=False)
    settings.register_profile(
        "ours",
        max_examples=count_examples(100),
        derandomize=not is_random,
        database=None,
        deadline=None,
        print_blob=True,
        suppress_health_check=[HealthCheck.too_slow],
    )
    settings.load_profile("ours")
    # Hypothesis also draws literals of whichever modules are loaded, and that depends on the
    # tests that a worker ran before. No setting turns it off.
    patch.setattr(providers, "_get_local_constants", providers.Constants)


def count_examples(many: int) -> int:
    """Few are a twentieth, but at least three."""
    return many if SEED in os.environ else min(many, max(3, many // 20))


def examples(many: int) -> settings:
    """The decorator for a property whose examples Hypothesis draws."""
    return settings(max_examples=count_examples(many))


def draw_seeds(many: int) -> range:
    """The seeds for a property that makes its own examples. Without `--random`, they begin at 0."""
    first = int(os.environ.get(SEED, "0")) * _SEEDS_APART
    return range(first, first + count_examples(many))
