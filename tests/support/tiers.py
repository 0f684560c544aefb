"""How much of each test a run includes.

    SAMPLE     one to three cases of each ordinary test, with few random examples: `./run test`
    ORDINARY   all ordinary cases, with a fifth of their examples: tests that you name or filter
    THOROUGH   all cases and examples, the slow ones too: `--thorough`

A case is ordinary unless it is marked `long`, or `@pytest.mark.thorough` leaves it out. Of a
parametrised test, `thorough(every=4)` keeps every fourth case ordinary, and `thorough("a", "b")`
all cases but those with these ids. CI raises some tests to THOROUGH (`ci_plan.py`).
"""

from __future__ import annotations

import zlib
from collections import defaultdict
from collections.abc import Iterable
from enum import Enum
from typing import TypeVar

import pytest
from tests.support.ci_plan import N_SLICES

T = TypeVar("T")
_CASES_FOR_ONE_MORE = (1, 30, 100)  # a sample has one case for each of these that a test reaches


class Tier(Enum):
    """The value divides the number of random examples that a test asks for."""

    SAMPLE = 25
    ORDINARY = 5
    THOROUGH = 1

    def reduce(self, n_examples: int) -> int:
        least = 4 if self is Tier.SAMPLE else 10
        return max(n_examples // self.value, min(n_examples, least))


TIER = pytest.StashKey[Tier]()
running = Tier.THOROUGH  # that of the running test; `conftest.py` sets it


def thin_out(cases: Iterable[T]) -> list[T]:
    """For a test that loops over its cases: in a sample, return only a few, evenly spread."""
    cases = list(cases)
    return _spread(cases, running.reduce(len(cases))) if running is Tier.SAMPLE else cases


def _spread(cases: list[T], n: int) -> list[T]:
    return [cases[k * len(cases) // n] for k in range(n)]


def choose_tier(config: pytest.Config) -> Tier:
    """Return the tier of the whole run."""
    option = config.option
    if option.thorough:
        return Tier.THOROUGH
    is_filtered = option.keyword or option.markexpr != "not long" or getattr(option, "lf", False)
    names_tests = bool(option.file_or_dir)
    return Tier.ORDINARY if names_tests or is_filtered or option.rewrite else Tier.SAMPLE


def assign_tiers(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Give each case its tier, and deselect those that their tier leaves out."""
    usual, tests = choose_tier(config), defaultdict(list)
    for item in items:
        if item.get_closest_marker("long"):
            item.stash[TIER] = Tier.THOROUGH
        else:
            tests[item.nodeid.partition("[")[0]].append(item)
    named = {argument.rpartition("::")[2] for argument in config.args if "::" in argument}
    raised = tuple(f"{path}{end}" for path in config.option.thorough_in for end in ("/", "::"))
    for cases in tests.values():
        included = set(_choose_cases(cases, usual, config))
        for case in cases:
            in_slice = zlib.crc32(case.nodeid.encode()) % N_SLICES == config.option.slice
            if case.nodeid.startswith(raised) or in_slice:
                case.stash[TIER] = Tier.THOROUGH
            elif case in included or named & {case.name, case.originalname}:
                case.stash[TIER] = Tier.ORDINARY if config.option.sample_kernels else usual
    config.hook.pytest_deselected(items=[item for item in items if TIER not in item.stash])
    items[:] = [item for item in items if TIER in item.stash]


def _choose_cases(cases: list[pytest.Item], tier: Tier, config: pytest.Config) -> list[pytest.Item]:
    """Return those cases of one test function that belong to the tier."""
    if config.option.sample_kernels:
        mark = cases[0].get_closest_marker("thorough")
        return cases[:: mark.kwargs.get("every", 1)] if mark else cases
    if tier is Tier.THOROUGH or config.option.rewrite:  # which must reach every page
        return cases
    ordinary = [case for nth, case in enumerate(cases) if _is_ordinary(case, nth)]
    if tier is Tier.ORDINARY:
        return ordinary
    if marked := [case for case in ordinary if case.get_closest_marker("every_case")]:
        return marked
    # A case that this machine skips must not stand for those that it can run.
    ordinary = [case for case in ordinary if not _is_skipped(case)] or ordinary
    return _spread(ordinary, sum(len(ordinary) >= least for least in _CASES_FOR_ONE_MORE))


def _is_ordinary(case: pytest.Item, nth: int) -> bool:
    if not (mark := case.get_closest_marker("thorough")):
        return True
    if mark.args:
        return case.callspec.id not in mark.args
    return "every" in mark.kwargs and nth % mark.kwargs["every"] == 0


def _is_skipped(case: pytest.Item) -> bool:
    conditions = (mark.args[0] for mark in case.iter_markers("skipif"))
    return bool(case.get_closest_marker("skip")) or any(conditions)


def describe_left_out(config: pytest.Config) -> list[str]:
    """Return a line for each kind of test that this run left out, with the way to run it."""
    tier, lines = choose_tier(config), []
    if tier is Tier.SAMPLE:
        lines.append("Left out: most cases of each test. ./run test FOLDER runs those of a folder.")
    if tier is not Tier.THOROUGH:
        lines.append("Left out: the slow tests. ./run test --thorough runs them.")
    if "not long" in config.option.markexpr:
        lines.append("Left out: the stress tests. ./run test -m long runs them.")
    if config.option.thorough_in:
        lines.append(f"Run with all cases, slow ones too: {' '.join(config.option.thorough_in)}")
    return lines
