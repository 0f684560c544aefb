"""Runs all tests on a division of the telemetry, and chooses among several divisions."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Final, NamedTuple

import numpy as np

from spanproof.diagnosis.why import behaviour
from spanproof.diagnosis.why.backlogs import find_backlogs
from spanproof.diagnosis.why.blame import rank_causes
from spanproof.diagnosis.why.changes import BEFORE, DURING, Change
from spanproof.diagnosis.why.error_logs import find_new_errors, has_baseline
from spanproof.diagnosis.why.failures import find_failures
from spanproof.diagnosis.why.headline import write_time_of_day
from spanproof.diagnosis.why.moment import N_INTERVALS, propose_intervals, sharpen_start
from spanproof.diagnosis.why.resources import find_saturation
from spanproof.diagnosis.why.shifts import find_worse_request, locate_shift
from spanproof.diagnosis.why.suspects import name_place
from spanproof.diagnosis.why.telemetry import EARLIEST, LATEST, Division, Interval, Telemetry
from spanproof.diagnosis.why.timing import find_time_changes

# Every system has hiccups, and a search finds them. An episode below both limits is only a note.
_BRIEF_NS: Final = 10 * 10**9
_BRIEF_SHARE: Final = 0.15  # of the recording's requests


class _Trial(NamedTuple):
    interval: Interval
    division: Division
    changes: list[Change]
    score: float


def find_changes(telemetry: Telemetry, division: Division) -> list[Change]:
    split, messages, usage = division.split, telemetry.messages, telemetry.usage
    changes = [*find_saturation(split, usage, division.of_point[usage.point])]
    if split.requests(BEFORE).size and split.requests(DURING).size:
        with_logs = has_baseline(messages, division.of_message)
        deviations = [*behaviour.find_deviating(split, messages, with_logs=with_logs)]
        changes += [*find_time_changes(split), *find_backlogs(split), *find_failures(split)]
        changes += [*deviations, *behaviour.find_bad_answers(split, deviations)]
        changes += find_new_errors(split, messages, division.of_message) if with_logs else ()
        if all(each.is_note for each in changes) and (request := find_worse_request(split)) >= 0:
            changes += filter(None, [locate_shift(split, request)])
    return changes


def choose_division(
    telemetry: Telemetry, divisions: Sequence[Division]
) -> tuple[Division, list[Change]]:
    """The one in which a cause stands out most, with its changes; without any, the first."""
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
        own = telemetry.start_ns[best.division.split.requests(DURING)]
        if own.size and np.ptp(own) < _BRIEF_NS and own.size < _BRIEF_SHARE * starts.size:
            place, when = name_place(best.division.split, main), write_time_of_day(int(own.min()))
            notes[1:] = notes[1:] or [f"for a few seconds around {when}, at {place} {main.text}"]
            continue
        ended = f"it seems to end around {write_time_of_day(end)}, so later requests are left out"
        notes = [ended] if end < LATEST else []
        return replace(best.division, is_estimate=True, notes=tuple(notes)), best.changes
    halves = trials[list(intervals).index(second_half)]
    harmless = [] if halves.score else halves.changes
    return replace(halves.division, moment_ns=None, notes=tuple(notes)), harmless


def _try_interval(telemetry: Telemetry, interval: Interval) -> _Trial:
    division = telemetry.divide_by_time((EARLIEST, interval[0]), interval, N_INTERVALS)
    changes = find_changes(telemetry, division)
    return _Trial(interval, division, changes, _score_division(division, changes))
