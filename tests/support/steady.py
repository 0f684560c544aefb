"""What makes tests say the same every time: seeded examples, and timers that ignore load."""

from __future__ import annotations

import asyncio
import os
import secrets
import selectors

import pytest
from hypothesis import HealthCheck, core, settings
from hypothesis.internal.conjecture import providers
from tests.support.tiers import TIER, Tier

INTERPRETED = os.environ.get("SPANPROOF_KERNELS") == "python"  # tests draw fewer examples then
SEED = "SPANPROOF_SEED"
_SEEDS_APART = 55_440  # a multiple of 1 to 12, since tests choose their variants by `seed % n`


def examples(patch: pytest.MonkeyPatch, *, random: bool) -> None:
    """Tests draw the same examples in every run, or those of a new seed; none is timed."""
    if random:  # the variable reaches the workers of pytest-xdist, and repeats a run
        patch.setenv(SEED, os.environ.get(SEED) or str(1 + secrets.randbelow(10_000)))
        patch.setattr(core, "global_force_seed", int(os.environ[SEED]))  # as --hypothesis-seed does
    else:
        patch.delenv(SEED, raising=False)
    settings.register_profile(
        "ours",
        derandomize=not random,
        database=None,
        deadline=None,
        print_blob=True,
        suppress_health_check=[HealthCheck.too_slow],
    )
    settings.load_profile("ours")
    # Hypothesis also draws literals of whichever modules are loaded, and that depends on the
    # tests that a worker ran before. No setting turns it off.
    patch.setattr(providers, "_get_local_constants", providers.Constants)


def draw_seeds(n: int) -> range:
    """Return `range(n)`, or new seeds with `--random`, for a law that holds for every seed."""
    first = int(os.environ.get(SEED, "0")) * _SEEDS_APART
    return range(first, first + n)


def reduce_examples(patch: pytest.MonkeyPatch, item: pytest.Item) -> None:
    """Let a property-based test draw only as many examples as its tier allows."""
    test = getattr(item, "function", None)
    if asked := getattr(test, "_hypothesis_internal_use_settings", None):
        tier = Tier.ORDINARY if INTERPRETED else item.stash[TIER]
        fewer = settings(asked, max_examples=tier.reduce(asked.max_examples))
        patch.setattr(test, "_hypothesis_internal_use_settings", fewer)


class _Waiting(selectors.DefaultSelector):
    """Counts the waits that ran out, and a microsecond for every other turn."""

    now_s = 0.0

    def select(self, timeout=None):
        ready = super().select(timeout)
        self.now_s += timeout if timeout and not ready else 1e-6
        return ready


class PatientLoop(asyncio.SelectorEventLoop):
    """Its clock stands still while tasks run: a timer never overtakes one that is merely slow."""

    def __init__(self) -> None:
        self._waiting = _Waiting()
        super().__init__(self._waiting)

    def time(self) -> float:
        return self._waiting.now_s
