"""Runs all tests on a division of the telemetry, and chooses among several divisions."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from spanproof.diagnosis.why import behaviour
from spanproof.diagnosis.why.backlogs import find_backlogs
from spanproof.diagnosis.why.blame import rank_causes
from spanproof.diagnosis.why.changes import BEFORE, DURING, Change
from spanproof.diagnosis.why.error_logs import find_new_errors, has_baseline
from spanproof.diagnosis.why.failures import find_failures
from spanproof.diagnosis.why.headline import write_time_of_day
from spanproof.diagnosis.why.moment import N_BINS, propose_intervals, sharpen_start
from spanproof.diagnosis.why.resources import find_saturation
from spanproof.diagnosis.why.shifts import find_worse_request, locate_shift
from spanproof.diagnosis.why.telemetry import EARLIEST, LATEST, Division, Interval, Telemetry
from spanproof.diagnosis.why.timing import find_time_changes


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

    def divide(interval: Interval) -> Division:
        return telemetry.divide_by_time((EARLIEST, interval[0]), interval, N_BINS)

    starts = np.sort(telemetry.start_ns[telemetry.scene.root >= 0])
    second_half = int(starts[starts.size // 2]) if starts.size else EARLIEST, LATEST
    intervals = list(dict.fromkeys([*propose_intervals(telemetry), second_half]))
    divisions = [*map(divide, intervals)]
    division, changes = choose_division(telemetry, divisions)
    if not _score_division(division, changes):
        note = "no moment stands out, so the two halves of the recording are compared"
        halves = divide(second_half)
        return replace(halves, moment_ns=None, notes=(note,)), find_changes(telemetry, halves)
    start, end = next(i for i, each in zip(intervals, divisions, strict=True) if each is division)
    first = rank_causes(division.split, changes)[0].main
    sharper = divide((sharpen_start(telemetry, first, (start, end)), end))
    found = find_changes(telemetry, sharper) if sharper.moment_ns != start else []
    if _score_division(sharper, found):
        division, changes = sharper, found
    if end < LATEST:
        note = f"it seems to end around {write_time_of_day(end)}, so later requests are left out"
        division = replace(division, notes=(note,))
    return replace(division, is_estimate=True), changes
