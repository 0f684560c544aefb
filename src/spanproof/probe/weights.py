"""How much of the program's own time the samples of a stack stand for.

On an idle machine, that is the time between them. On a busy one it is the processor time of the
process, unless that stood still: then the sampled line sleeps in a call.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import groupby
from typing import Final, NamedTuple

from .sampler import PERIOD_S
from .scheduler import Usage

BLOCKED_NS: Final = 10**8

_PERIOD_NS: Final = int(PERIOD_S * 10**9)
_STILL_SHARE: Final = 0.0125  # of a period: the processor time of the sampler itself is less
_LATE_NS: Final = 3 * _PERIOD_NS
_ROUND_TRIP_NS: Final = 10**8  # which another thread may wait for its turn before it answers


class Step(NamedTuple):
    """The time up to a sample, and how much of it the process ran."""

    elapsed: int
    running: int
    waits_for_others: bool = False  # the sampled line waits for a thread or a child

    @property
    def is_still(self) -> bool:
        return self.running < _STILL_SHARE * min(self.elapsed, _PERIOD_NS)


def weigh_step(step: Step, usage: Usage) -> int:
    if not usage.is_busy:
        return step.elapsed
    return min(step.elapsed, _PERIOD_NS if step.is_still else step.running)


def measure_unclear(usage: Usage, steps: Sequence[Step], *, counts_other_threads: bool) -> int:
    """Return how much of a thread's time asleep may be the machine's, given these samples."""
    if not usage.is_busy:
        # The sampler was late although nothing ran: the process or its virtual machine was
        # stopped, or C code slept with the GIL.
        stopped = sum(s.elapsed - s.running for s in steps if s.elapsed - s.running > _LATE_NS)
        return max(min(stopped, usage.elapsed - usage.running) - usage.waiting, 0)
    of_threads = max(sum(step.running for step in steps) - usage.running, 0)
    # The load does not show how small a share the process gets, as under a quota.
    do_threads_work = of_threads >= 2 * _STILL_SHARE * usage.asleep
    if not (usage.is_helped or do_threads_work):
        return 0
    proven = 0
    for is_asleep, run in groupby(steps, lambda step: step.is_still and not step.waits_for_others):
        # One still step may be a wait for a processor. A sleep also fills a part of two others.
        if is_asleep and len(own := [*run]) > 1:
            proven += sum(min(step.elapsed, _LATE_NS) for step in own) + _PERIOD_NS
    if counts_other_threads:
        proven += of_threads
    return usage.measure_for_helpers(proven)


def measure_block(usage: Usage, unclear: int, excused: int) -> tuple[int, int]:
    """Return for how long a step blocked its loop, or 0, and how much of that is in doubt.

    `excused` is the time of imports, of the debugger and of `--races`.
    """
    most = usage.elapsed - usage.waiting - excused
    if most - unclear >= BLOCKED_NS:
        return most - unclear, 0
    # The threads that it slept for have waited for a processor about as long as it has.
    likely = most - min(unclear, usage.waiting + _ROUND_TRIP_NS)
    return (most, min(unclear, most)) if likely >= BLOCKED_NS else (0, 0)
