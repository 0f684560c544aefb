"""A division of the telemetry → its causes → a `Diagnosis`."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from spanproof.diagnosis.why import behaviour, figures, headline
from spanproof.diagnosis.why.blame import Cause, rank_causes
from spanproof.diagnosis.why.changes import BEFORE, DURING, Change
from spanproof.diagnosis.why.failures import find_failures
from spanproof.diagnosis.why.findings import NewFinding, place_findings
from spanproof.diagnosis.why.mix import find_mix_change
from spanproof.diagnosis.why.model import Diagnosis, Kind, OperationRow, Period, Symptom
from spanproof.diagnosis.why.moment import N_BINS, propose_intervals, sharpen_start
from spanproof.diagnosis.why.resources import find_saturation
from spanproof.diagnosis.why.suspects import describe_cause, find_symptom, name_place
from spanproof.diagnosis.why.telemetry import EARLIEST, LATEST, Division, Telemetry
from spanproof.diagnosis.why.timing import find_time_changes
from spanproof.findings.durations import plural

SUSPECTS_MAX: Final = 3
REQUESTS_MIN: Final = 10
_HARM_SHARE_MIN: Final = 0.02  # of the first suspect's, for another to be listed
_SLOWER_MIN: Final = 1.5  # for a request that is slower although no place is


def find_changes(telemetry: Telemetry, division: Division) -> list[Change]:
    split, messages, usage = division.split, telemetry.messages, telemetry.usage
    changes = [*find_saturation(split, usage, division.of_point[usage.point])]
    if split.requests(BEFORE).size and split.requests(DURING).size:
        deviations = [*behaviour.find_deviating(split, messages)]
        changes += [*find_time_changes(split), *find_failures(split), *deviations]
        changes += behaviour.find_bad_answers(split, deviations)
        changes += behaviour.find_new_messages(split, messages, division.of_message)
    return changes


def choose_division(
    telemetry: Telemetry, divisions: Sequence[Division]
) -> tuple[Division, list[Change]]:
    """The one whose first cause did most harm, with its changes; without any cause, the first."""
    changes = [find_changes(telemetry, division) for division in divisions]
    if len(divisions) == 1:
        return divisions[0], changes[0]
    causes = [rank_causes(d.split, found) for d, found in zip(divisions, changes, strict=True)]
    best = int(np.argmax([each[0].harm if each else 0 for each in causes]))
    return divisions[best], changes[best]


def find_moment(telemetry: Telemetry) -> tuple[Division, list[Change]]:
    """The division at the start of the incident. Without one, into two halves."""
    divisions = [
        telemetry.divide_by_time((EARLIEST, low), (low, high), N_BINS)
        for low, high in propose_intervals(telemetry)
    ]
    division, changes = choose_division(telemetry, divisions) if divisions else (None, [])
    if division is None or not changes:
        starts = np.sort(telemetry.start_ns[telemetry.scene.root >= 0])
        middle = int(starts[starts.size // 2]) if starts.size else EARLIEST
        halves = telemetry.divide_by_time((EARLIEST, middle), (middle, LATEST), N_BINS)
        note = "no moment stands out, so the two halves of the recording are shown"
        if changes := find_changes(telemetry, halves):
            return halves, changes
        return replace(halves, moment_ns=None, notes=(note,)), []
    starts = telemetry.start_ns[division.split.requests(DURING)]
    interval = int(starts.min()), int(starts.max()) + 1
    if interval[1] > telemetry.start_ns[telemetry.scene.root >= 0].max():
        interval = interval[0], LATEST
    start = sharpen_start(telemetry, rank_causes(division.split, changes)[0].changes[0], interval)
    sharper = telemetry.divide_by_time((EARLIEST, start), (start, interval[1]), N_BINS)
    if found := find_changes(telemetry, sharper):
        division, changes = sharper, found
    if interval[1] < LATEST:
        note = f"it seems to end at {headline.write_time_of_day(interval[1])}; later requests are left out"
        division = replace(division, notes=(note,))
    return division, changes


def diagnose(
    telemetry: Telemetry,
    division: Division,
    changes: list[Change],
    findings: Sequence[NewFinding] = (),
    notes: Sequence[str] = (),
) -> Diagnosis:
    split, scene = division.split, telemetry.scene
    causes = rank_causes(split, [*changes, *place_findings(split, findings, changes)])
    causes = [c for c in causes if c.harm >= _HARM_SHARE_MIN * causes[0].harm][:SUSPECTS_MAX]
    suspects = [describe_cause(split, cause) for cause in causes]
    if len(suspects) < SUSPECTS_MAX and (mix := find_mix_change(split)):
        suspects.append(mix)
    before, during = (_describe_period(telemetry, division, side) for side in (BEFORE, DURING))
    operations, n_operations = figures.tabulate_operations(split)
    worse = -1 if causes else _find_worse_request(division, operations)
    symptom = _find_symptom(division, causes, worse)
    when = ""
    if division.by_attribute:
        when = f" with {during.name}"
    elif division.moment_ns is not None:
        when = f" at {headline.write_time_of_day(division.moment_ns)}"
    changed = bool(suspects) or worse >= 0
    too_few = "" if changed else _explain_too_few(division, before, during)
    if causes:
        lead = next((c for c in causes[0].changes if c.kind is Kind.RESOURCE), causes[0].changes[0])
        first = headline.state_cause(symptom, suspects[0], name_place(split, lead), when)
    elif symptom and worse >= 0:
        what = headline.describe_failures(symptom) or headline.describe_latency(symptom)
        first = f"{what}{when}; no single place explains it"
    elif suspects:
        first = headline.state_cause(None, suspects[0], "", when)
    else:
        first = (
            f"too few requests to say: {too_few}"
            if too_few
            else headline.state_no_change(before, during)
        )
    omitted = _list_omissions(telemetry, (before, during), operations)
    if n_operations > len(operations):
        omitted.append(f"the table has {len(operations):,} of {n_operations:,} operations")
    return Diagnosis(
        changed=changed,
        too_few=too_few,
        headline=first,
        before=before,
        during=during,
        moment_ns=division.moment_ns,
        symptom=symptom,
        suspects=tuple(suspects),
        operations=tuple(operations),
        links=tuple(figures.list_links(split)),
        frames=tuple(figures.list_frames(split)) if len(scene) else (),
        notes=(*division.notes, *notes, *omitted),
    )


def _find_worse_request(division: Division, operations: list[OperationRow]) -> int:
    """A kind of request that clearly became slower or fails more often, or −1."""
    scene = division.split.scene
    kinds = np.unique(scene.request[division.split.requests(DURING)]).tolist()
    numbers = {(scene.service_name(kind), scene.operations[kind]): kind for kind in kinds}
    for row in operations:
        is_slow = (row.during.p50_ns or 0) >= _SLOWER_MIN * (row.before.p50_ns or 0)
        if row[:2] in numbers and (
            row.change == "more errors" or (row.change == "slower" and is_slow)
        ):
            return int(numbers[row[:2]])
    return -1


def _find_symptom(division: Division, causes: list[Cause], worse: int) -> Symptom | None:
    split = division.split
    request = find_symptom(split, causes[0]) if causes else worse
    if request < 0 and (during := split.requests(DURING)).size:
        request = int(np.bincount(split.scene.request[during]).argmax())
    return figures.describe_requests(split, request) if request >= 0 else None


def _describe_period(telemetry: Telemetry, division: Division, side: int) -> Period:
    scene, requests = telemetry.scene, division.split.requests(side)
    starts = telemetry.start_ns[requests]
    return Period(
        name=division.names[side],
        start_ns=int(starts.min()) if starts.size else None,
        end_ns=int(starts.max()) if starts.size else None,
        requests=requests.size,
        failed=int(scene.request_failed[requests].sum()),
        spans=int(np.count_nonzero(division.split.side == side)),
        logs=int(np.count_nonzero(division.of_message == side)),
        metric_points=int(np.count_nonzero(division.of_point == side)),
    )


def _explain_too_few(division: Division, before: Period, during: Period) -> str:
    for period in (during, before):
        if period.requests < REQUESTS_MIN:
            where = period.name if division.by_attribute else f"the period '{period.name}'"
            return f"{where} has {plural(period.requests, 'request')}, and at least {REQUESTS_MIN} are needed"
    split, n = division.split, len(division.split.scene.operations)
    n0, n1 = (
        np.bincount(split.scene.request[split.requests(s)], minlength=n) for s in (BEFORE, DURING)
    )
    n_comparable = int(n1[n0 >= 3].sum())
    if 2 * n_comparable < during.requests:
        return (
            f"only {n_comparable:,} of {plural(during.requests, 'request')} are of a kind "
            "that the baseline has too"
        )
    return ""


def _list_omissions(
    telemetry: Telemetry,
    periods: tuple[Period, Period],
    operations: list[OperationRow],
) -> list[str]:
    """What was not compared."""
    notes, scene = [], telemetry.scene
    for signal, counts in (
        ("logs", [each.logs for each in periods]),
        ("metrics", [each.metric_points for each in periods]),
    ):
        if any(counts) and not all(counts):
            notes.append(f"{signal} were not compared, because only one period has them")
    if any(p.metric_points for p in periods) and not telemetry.usage.point.size:
        notes.append("no metric gives the use of a resource as a share of its limit")
    new = [row for row in operations if row.change == "new"]
    if new and periods[0].requests:
        examples = f"{new[0].service} · {new[0].operation}"
        notes.append(
            f"{plural(len(new), 'operation')} without a baseline could not be timed, such as {examples}"
        )
    if n_rare := sum(row.change == "too few" for row in operations):
        notes.append(
            f"{plural(n_rare, 'operation')} had fewer than {figures.CALLS_MIN} calls in a period, "
            "where only a large change shows"
        )
    if n_untimed := int(np.count_nonzero(~scene.is_timed)):
        notes.append(f"skipped {plural(n_untimed, 'span')} without a trace id, a start or an end")
    return notes
