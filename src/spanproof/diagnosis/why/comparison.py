"""Runs all tests on a division of the telemetry, and chooses among several divisions."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Final, NamedTuple

import numpy as np

from spanproof.diagnosis.why import behaviour
from spanproof.diagnosis.why.backlogs import find_backlogs
from spanproof.diagnosis.why.blame import rank_causes
from spanproof.diagnosis.why.caches import find_cache_misses
from spanproof.diagnosis.why.changes import DURING, Change
from spanproof.diagnosis.why.error_logs import find_new_errors, has_baseline
from spanproof.diagnosis.why.failures import find_failures
from spanproof.diagnosis.why.holders import find_holders
from spanproof.diagnosis.why.locks import find_locks
from spanproof.diagnosis.why.moment import N_INTERVALS, propose_intervals, sharpen_start
from spanproof.diagnosis.why.rates import Rates, discount_sampling
from spanproof.diagnosis.why.resources import find_saturation
from spanproof.diagnosis.why.shifts import find_general_worsening, find_worsening, locate_shift
from spanproof.diagnosis.why.statuses import find_refusals
from spanproof.diagnosis.why.storms import find_storms
from spanproof.diagnosis.why.surges import find_floods, find_surge
from spanproof.diagnosis.why.suspects import state_change
from spanproof.diagnosis.why.systems import find_slow_systems
from spanproof.diagnosis.why.telemetry import EARLIEST, LATEST, Division, Interval, Telemetry
from spanproof.diagnosis.why.timing import find_time_changes
from spanproof.findings.durations import time_of_day

# Every system has hiccups, and a search finds them. An episode below both limits is only a note.
_BRIEF_NS: Final = 10 * 10**9
_BRIEF_SHARE: Final = 0.15  # of the recording's requests


class _Trial(NamedTuple):
    interval: Interval
    division: Division
    changes: list[Change]
    score: float


def find_changes(telemetry: Telemetry, division: Division) -> list[Change]:
    """Return what changed at each place, and what explains those changes. `blame` ranks them."""
    split, usage = division.split, telemetry.usage
    changes = [*find_saturation(split, usage, division.of_point[usage.point])]
    if not all(split.n_requests):
        return changes
    rates = Rates(split)
    changes += discount_sampling(rates, _measure_changes(telemetry, division))
    notes = [change for change in changes if change.is_note]
    changes = [change for change in changes if not change.is_note]
    # The order matters: statements that are put down to an unseen lock make no slow system.
    for explain in (find_locks, find_slow_systems, find_cache_misses, find_holders):
        changes = [*explain(split, changes)]
    storms, floods = [*find_storms(split, changes)], [*find_floods(split, changes)]
    changes += storms + floods
    # The vaguest explanations come last: more traffic, or a small shift in many spans.
    worsening = None if changes else find_worsening(rates)
    if not floods and (surge := find_surge(rates, changes, is_slower=worsening is not None)):
        changes.append(surge)
    elif worsening and not worsening.text and (shift := locate_shift(split, worsening.request)):
        changes.append(shift)
    return changes + notes


def _measure_changes(telemetry: Telemetry, division: Division) -> list[Change]:
    """What each place does itself."""
    split, messages = division.split, telemetry.messages
    with_logs = has_baseline(messages, division.of_message)
    failures = [*find_failures(split)]
    refusals = [*find_refusals(split, failures)]
    intact = behaviour.find_intact(split, refusals)
    deviations = [*behaviour.find_deviating(split, messages, intact, with_logs=with_logs)]
    return [
        *find_time_changes(split),
        *find_backlogs(split),
        *failures,
        *refusals,
        *deviations,
        *behaviour.find_bad_answers(split, deviations),
        *(find_new_errors(split, messages, division.of_message) if with_logs else ()),
    ]


def choose_division(
    telemetry: Telemetry, divisions: Sequence[Division]
) -> tuple[Division, list[Change]]:
    """Return the division in which a cause stands out most, or else the first, and its changes."""
    changes = [find_changes(telemetry, division) for division in divisions]
    scores = [*map(_score_division, divisions, changes)] if len(divisions) > 1 else [0]
    best = int(np.argmax(scores))
    return divisions[best], changes[best]


def _score_division(division: Division, changes: list[Change]) -> float:
    """The harm, scaled like a z statistic: harmless requests in the period lower it."""
    causes, n_requests = rank_causes(division.split, changes), division.split.requests(DURING).size
    return causes[0].harm / max(n_requests, 1) ** 0.5 if causes else 0.0


def find_moment(telemetry: Telemetry) -> tuple[Division, list[Change]]:
    """The division at the start of the incident. Without one, into two halves."""
    starts = np.sort(telemetry.start_ns[telemetry.scene.root >= 0])
    second_half = int(starts[starts.size // 2]) if starts.size else EARLIEST, LATEST
    intervals = dict.fromkeys([*propose_intervals(telemetry), second_half])
    trials = [_try_interval(telemetry, interval) for interval in intervals]
    notes = ["no moment stands out, so the two halves of the recording are compared"]
    for trial in sorted((each for each in trials if each.score), key=lambda each: -each.score):
        main = rank_causes(trial.division.split, trial.changes)[0].main
        end = trial.interval[1]
        sharper = _try_interval(telemetry, (sharpen_start(telemetry, main, trial.interval), end))
        best = sharper if sharper.score else trial
        if not _is_brief(telemetry, best.division):
            return _compare_at(telemetry, best.interval)
        when = time_of_day(best.interval[0])
        what = state_change(best.division.split, main, main.text)
        if len(notes) == 1:  # only the strongest brief episode is mentioned
            notes.append(f"for a few seconds around {when}, at {what}")
    if interval := _find_general_interval(telemetry, trials):
        return _compare_at(telemetry, interval)
    halves = trials[list(intervals).index(second_half)]
    harmless = [] if halves.score else halves.changes
    return replace(halves.division, moment_ns=None, notes=tuple(notes)), harmless


def _is_brief(telemetry: Telemetry, division: Division) -> bool:
    own = telemetry.start_ns[division.split.requests(DURING)]
    n_requests = (telemetry.scene.root >= 0).sum()
    return bool(own.size and np.ptp(own) < _BRIEF_NS and own.size < _BRIEF_SHARE * n_requests)


def _compare_at(telemetry: Telemetry, interval: Interval) -> tuple[Division, list[Change]]:
    """The interval has paid for the search, so its places are tested as if it had been given."""
    (start, end), notes = interval, []
    if end < LATEST:
        notes.append(f"it seems to end around {time_of_day(end)}, so later requests are left out")
    division = telemetry.divide_by_time((EARLIEST, start), interval)
    changes = find_changes(telemetry, division)
    return replace(division, is_estimate=True, notes=tuple(notes)), changes


def _find_general_interval(telemetry: Telemetry, trials: list[_Trial]) -> Interval | None:
    """Return the interval in which requests as a whole got worse most surely, if any did."""
    surprises = {
        trial.interval: worsening.surprise
        for trial in trials
        if all(trial.division.split.n_requests) and not _is_brief(telemetry, trial.division)
        if (worsening := find_general_worsening(Rates(trial.division.split)))
    }
    return max(surprises, key=surprises.__getitem__, default=None)


def _try_interval(telemetry: Telemetry, interval: Interval) -> _Trial:
    division = telemetry.divide_by_time((EARLIEST, interval[0]), interval, N_INTERVALS)
    changes = find_changes(telemetry, division)
    return _Trial(interval, division, changes, _score_division(division, changes))
