"""Silences: periods in which calls succeed without the SERVER span that they used to have.

    with a SERVER span      ╹╹╹╹╹╹╹╹╹╹╹                  ╹╹╹╹╹╹╹
    without one                        ╹╹╹╹╹╹╹╹╹╹╹╹╹╹╹╹╹╹

All calls are those of one service to one peer, and only the caller's clock orders them.
"""

from __future__ import annotations

from collections.abc import Iterator
from math import lgamma, log
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.vocabulary.thresholds import MS

ANSWERED_MIN: Final = 5
EXPORT_NS: Final = 10_000 * MS  # SDKs export every 5 s by default (OTEL_BSP_SCHEDULE_DELAY)
_AROUND: Final = 10  # calls on either side, of which half must have a SERVER span
_CHANCE_MAX: Final = 1e-5
_FASTER: Final = 5  # times, from which a cache or a proxy answers instead of the service


class Calls(NamedTuple):
    """By call, in the order of their starts. `server_ns` is its SERVER span's duration, or 0."""

    start_ns: Int64
    duration_ns: Int64
    is_answered: Mask
    server_ns: Int64


def find_silences(calls: Calls, n_min: int) -> Iterator[range]:
    """Yield the places of each run of at least so many calls that is a silence."""
    answered = np.flatnonzero(calls.is_answered)
    stops = np.append(answered[1:], calls.start_ns.size)
    for at in np.flatnonzero(stops - answered > n_min).tolist():
        if is_silence(calls, run := range(answered[at] + 1, stops[at])):
            yield run


def is_silence(calls: Calls, run: range) -> bool:
    """Whether nothing but missing spans explains this run of calls without a SERVER span."""
    around = slice(max(run.start - _AROUND, 0), run.start)
    before, after = calls.is_answered[around], calls.is_answered[run.stop :][:_AROUND]
    # A sampler that keeps few spans, or that was turned down, leaves long runs too.
    was_usual = before.sum() >= ANSWERED_MIN
    is_usual_again = 2 * after.sum() >= after.size
    if not (was_usual and is_usual_again):
        return False
    # A span is exported only after its end, and a server may go on after its answer.
    overhang_ns = max(int((calls.server_ns - calls.duration_ns).max()), 0)
    is_long = calls.start_ns[run.stop - 1] - calls.start_ns[run.start] >= EXPORT_NS + overhang_ns
    usual_ns = np.median(calls.duration_ns[around][before])
    is_cached = _FASTER * np.median(calls.duration_ns[run.start : run.stop]) < usual_ns
    is_chance = may_be_chance(len(run), int(calls.is_answered.sum()), calls.start_ns.size)
    return bool(is_long and not is_cached and not is_chance)


def may_be_chance(n_in_run: int, n_answered: int, n_calls: int) -> bool:
    """Whether a sampler that keeps the spans of so many calls at random may leave such a run.

    A run can begin at the first call or after any answered one. At each of those places, its chance
    is that of drawing only unanswered calls, without replacement.
    """
    n_unanswered = n_calls - n_answered
    log_chance = lgamma(n_unanswered + 1) - lgamma(n_unanswered - n_in_run + 1)
    log_chance -= lgamma(n_calls + 1) - lgamma(n_calls - n_in_run + 1)
    return log_chance + log(n_answered + 1) > log(_CHANCE_MAX)
